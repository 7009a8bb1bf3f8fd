import assert from 'node:assert/strict';
import { rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { link } from '../../data/migrate/apply/testing/link.ts';
import { rowCases } from '../../data/migrate/apply/testing/row-cases.ts';
import { untilApplied } from '../../data/migrate/apply/wait-for-position.ts';
import { CURSOR, VERIFY_LOCK } from '../../data/migrate/cursor.ts';
import type { FilePosition } from '../../data/migrate/position.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';

const member = await startPlainServer({ options: ['--loose-innodb-native-foreign-keys=ON'] });
after(() => member[Symbol.asyncDispose]());

const insert = (...ids: number[]): string =>
  ids.map((id) => `INSERT INTO app.t VALUES (${id}, 0)`).join(';');

for (const [series, gtids] of [
  ['8.0', true],
  ['8.4', false],
] as const)
  test(
    `a migration replicates in both directions between a member and a MySQL ${series} server ${gtids ? 'with' : 'without'} GTIDs`,
    { skip: skipWithout(series) },
    async (t) => {
      await using source = await startPlainServer({ series, gtids });
      await t.test('replicates row changes from the older MySQL server to a member', (t) =>
        rowCases(t, source, member),
      );
      await t.test('replicates row changes from a member to the older MySQL server', (t) =>
        rowCases(t, member, source),
      );
    },
  );

test('if the source server has no GTIDs, a migration replicates by binary log file and offset', async (t) => {
  await using source = await startPlainServer({ gtids: false });
  async function crash(damage: (data: string) => Promise<void>): Promise<void> {
    await source.process.kill('SIGKILL');
    await damage(join(source.directory, 'data'));
    await source.start();
  }

  await t.test(
    'replication pauses exactly at the binary log position given as stopAt',
    async () => {
      using pair = await link(source, member);
      const position = await pair.position();
      await source.sql(`${insert(1)}; FLUSH BINARY LOGS`);
      const stopAt = await pair.position();
      await source.sql(insert(2));
      await pair.session.query(`DO GET_LOCK(${VERIFY_LOCK}, 10)`);
      await CURSOR.reset(pair.session, { position, stopAt });
      const { lags } = pair.start();
      await untilApplied(pair.session, stopAt, pair.signal);
      await waitFor('the lag to grow', () => lags.filter((lag) => lag > 0).length > 2);
      assert.equal(await pair.ids(), '1');
    },
  );

  await t.test('replication resumes after the source crashes or shuts down', async () => {
    using pair = await link(source, member);
    for (const [id, signal] of (['SIGKILL', 'SIGTERM'] as const).entries()) {
      const follower = pair.start();
      await source.sql(insert(id));
      await follower.caughtUp();
      await source.process.kill(signal);
      await assert.rejects(follower.ended, /Unavailable/);
      await source.start();
    }
    await pair.apply(insert(2));
    assert.equal(await pair.ids(), '0,1,2');
  });

  await t.test(
    'replication stops when the source has lost the tail of its binary log',
    async () => {
      using pair = await link(source, member);
      const { file, offset } = (await pair.position()) as FilePosition;
      await pair.apply(insert(1));
      await crash((data) => truncate(join(data, file), offset));
      await assert.rejects(pair.apply(insert(2)), /Broken: .*position > file size/);
    },
  );

  await t.test("replication stops when the source's server UUID has changed", async () => {
    using pair = await link(source, member);
    await crash((data) => rm(join(data, 'auto.cnf')));
    await source.sql(insert(1));
    await assert.rejects(pair.start().ended, /Broken: .*another server_uuid/);
    assert.equal(await pair.ids(), undefined);
  });

  await t.test('replication stops when the required binary logs were purged', async () => {
    using pair = await link(source, member);
    await source.sql(`${insert(1)}; FLUSH BINARY LOGS`);
    const { file } = (await pair.position()) as FilePosition;
    await assert.rejects(pair.apply(`PURGE BINARY LOGS TO '${file}'`), /Broken: .*purged/);
  });

  await t.test(
    "replication stops if the source's binary log was reset, even if the new log has an event at the saved offset",
    async () => {
      using pair = await link(source, member, 'RESET BINARY LOGS AND GTIDS');
      await pair.apply(insert(1));
      // Sleep before the reset, so that the new binary log gets a different timestamp. Timestamps
      // have a resolution of one second.
      const reset = `DO SLEEP(1); RESET BINARY LOGS AND GTIDS; ${insert(2, 3)}`;
      await assert.rejects(pair.apply(reset), /Broken: .*was reset/);
    },
  );
});
