import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { waitFor } from '../harness/wait.ts';
import { isOk } from './history.ts';
import {
  checkHistory,
  checkProgress,
  describeFinding,
  startSqlLoad,
  type History,
} from './index.ts';
import { endpointsOn } from './testing/stock.ts';

const OPTIONS = { seed: 1, now: () => performance.now(), speed: 4 };

test('one stock server', async (t) => {
  await using server = await startPlainServer({ series: 'any' });
  const endpoints = await endpointsOn(server, 3);
  const load = await startSqlLoad({ ...OPTIONS, endpoints });
  t.after(() => load.stop());
  function assertNoFinding(history: History): void {
    assert.deepEqual(checkHistory(history).map(describeFinding), []);
  }

  await t.test('gives no finding for any type of operation', async () => {
    const missing = new Set([
      'read',
      'write',
      'update',
      'delete',
      'lists',
      'transfer',
      'audit',
      'row lock',
      'named lock',
      'insert',
      'scan',
      'replica read',
      'truncate',
    ]);
    async function runRound(): Promise<boolean> {
      await sleep(2500);
      const history = await load.endRound();
      load.startRound(load.profile === 'steady' ? 'truncating' : 'steady');
      assertNoFinding(history);
      assert.deepEqual(checkProgress(history, { faults: [], statuses: [] }), []);
      for (const { type } of history.operations.filter(isOk)) missing.delete(type);
      return missing.size === 0;
    }
    await waitFor('every type to succeed', runRound, {
      timeoutMs: 60_000,
      failOnError: true,
      why: () => [...missing].join(', '),
    });
  });

  await t.test('gives no finding when it crashes and restarts', async () => {
    await sleep(1000);
    await server.process.kill('SIGKILL');
    await server.start();
    await sleep(1500);
    const history = await load.endRound();
    assertNoFinding(history);
    assert.ok(history.operations.some(({ outcome }) => outcome === 'unknown'));
  });

  await t.test('gives findings when its rows are changed behind the clients', async () => {
    const { round } = await load.endRound();
    load.startRound();
    const inserts = `shop.consistency_inserts WHERE round > ${round}`;
    await waitFor(
      'inserts',
      async () => (await server.sql(`SELECT 1 FROM ${inserts}`)).length > 20,
    );
    await server.sql(`DELETE FROM ${inserts} ORDER BY value LIMIT 1;
      INSERT shop.consistency_accounts VALUES (${round + 1}00, 1) ON DUPLICATE KEY UPDATE balance = balance + 1`);
    const kinds = checkHistory(await load.endRound()).map(({ kind }) => kind);
    assert.deepEqual(kinds, ['lost write', 'wrong total']);
  });

  // A stock server loses the event that runs when it crashes, so these clients start afterward.
  await t.test('gives a finding for DDL, XA and events only if one is repeated', async () => {
    await load.stop();
    await server.sql('SET GLOBAL event_scheduler = ON');
    const options = { ...OPTIONS, isExtended: true, endpoints: endpoints.slice(0, 2) };
    const extended = await startSqlLoad(options);
    t.after(() => extended.stop());
    const repeatOne = async (table: string): Promise<void> => {
      const rows = async (): Promise<boolean> => (await server.sql(`TABLE ${table}`)).length > 0;
      await waitFor(`a row in ${table}`, rows);
      await server.sql(`UPDATE ${table} SET balance = 2 ORDER BY id LIMIT 1`);
    };
    await repeatOne('shop.consistency_xa');
    await repeatOne('shop.consistency_events_0');
    const history = await extended.endRound();
    assert.deepEqual(
      checkHistory(history)
        .map(({ kind, operations }) => `${kind}: ${operations[0]?.type}`)
        .sort(),
      ['duplicated write: event', 'duplicated write: xa prepare'],
    );
    assert.ok(history.operations.some((one) => one.type === 'generated DDL' && isOk(one)));
  });
});
