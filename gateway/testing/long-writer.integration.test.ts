import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { commandsOf } from '../../operator/commands.ts';
import { primaryOf, textsOf } from '../../testing/harness/cluster.ts';
import { slowTest } from '../../testing/tiers.ts';
import { run } from './queries.ts';
import { bed } from './shared-bed.ts';
import { startWriters } from './writers.ts';

const DIGITS = `JSON_TABLE('[0,1,2,3,4,5,6,7,8,9]', '$[*]' COLUMNS (n INT PATH '$'))`;
const ENDLESS =
  'INSERT INTO copy (n) SELECT /*+ NO_BNL() */ d0.n FROM ' +
  Array.from({ length: 9 }, (_, index) => `${DIGITS} d${index}`).join(', ');

const switchover = async (body: object) =>
  await commandsOf(bed.operator.context, bed.operator.loop)[OPERATOR_API.switchover]?.(body);

/** Runs a change, and reports the slowest write of another client meanwhile. */
async function reportPause(t: TestContext, change: () => Promise<unknown>): Promise<void> {
  const client = await bed.connect();
  const changed = new AbortController();
  let longest = 0;
  const write = async (): Promise<void> => {
    while (!changed.signal.aborted) {
      const began = performance.now();
      await client.query('INSERT INTO other VALUES ()');
      longest = Math.max(longest, performance.now() - began);
    }
  };
  await Promise.all([write(), change().finally(() => changed.abort())]);
  t.diagnostic(`the slowest write of another client took ${Math.round(longest)} ms`);
}

slowTest(
  'a long writer that begins while the gateways drain cancels the switchover',
  { timeout: 170_000 },
  async (t) => {
    await bed.startGateway(0);
    const { name } = await bed.primary();
    const stopWriters = await startWriters(() => bed.connect(), 'unnoticed');
    const client = await run(
      await bed.connect(),
      'CREATE TABLE other (id INT AUTO_INCREMENT PRIMARY KEY)',
      'CREATE TABLE copy (id INT AUTO_INCREMENT PRIMARY KEY, n INT)',
      'BEGIN',
      // UUID() makes this transaction impossible to replay on the new primary.
      'SELECT UUID()',
      'INSERT INTO copy VALUES ()',
    );
    const writeLate = async (): Promise<void> => {
      await waitFor('the switchover', () => bed.operator.loop.isChanging, STRICT);
      client.query(ENDLESS).catch(() => undefined);
    };
    await reportPause(t, () =>
      Promise.all([assert.rejects(switchover({}), { code: 'LONG_WRITER' }), writeLate()]),
    );
    assert.match(textsOf(bed.operator), /canceled for a long writer on .* \(shop@.*running INSERT/);
    assert.equal(primaryOf(bed.operator), name);

    await reportPause(t, () => switchover({ force: 'yes' }));
    client.destroy();
    assert.notEqual((await bed.primary()).name, name);
    assert.match(textsOf(bed.operator), /rejoins after the rollback of session/);
    assert.doesNotMatch(textsOf(bed.operator), /being restarted/);
    await stopWriters();
  },
);
