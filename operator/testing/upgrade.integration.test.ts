import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { EPOCH_TABLE, OLD_EPOCH_TABLE, USERS } from '../../common/names.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  cluster,
  nothingLost,
  operator,
  replaceOperator,
} from '../../testing/fixtures/operator/shared-cluster.ts';
import { epochOf, primaryOf, switchTo, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { startLoad } from './load.ts';

// Tests a rolling update from version 0.1.0. That version kept the epoch row, which records the
// current primary, in the API's database instead of the operator's. See mysql/epoch-row.ts.

const LIMIT = { timeout: 120_000 };

async function run(
  account: 'operator' | 'service',
  sql: string,
  name = primaryOf(operator) ?? '',
): Promise<readonly RowDataPacket[]> {
  using connection = await cluster.member(name).connect(account, { port: 'normal' });
  return (await connection.query<RowDataPacket[]>(sql))[0];
}

/** Restores the epoch table and the account privileges of version 0.1.0. */
async function makeOld(): Promise<void> {
  const scope = 'ON holdfast_operator.* FROM';
  for (const sql of [
    `RENAME TABLE ${EPOCH_TABLE} TO ${OLD_EPOCH_TABLE}`,
    'DROP DATABASE holdfast_operator',
    `REVOKE SELECT ${scope} ${USERS.service}, ${USERS.migration}`,
    `REVOKE ALL ${scope} ${USERS.operator}`,
    `REVOKE GRANT OPTION ON *.* FROM ${USERS.operator}`,
    `REVOKE GRANT OPTION ${scope} ${USERS.operator}`,
  ])
    await run('operator', sql);
  // Open sessions keep their global privileges, so restart the operator once every member has
  // applied the REVOKE.
  const executed = (await run('operator', 'SELECT @@gtid_executed AS gtids'))[0]?.['gtids'];
  for (const { name } of cluster.members)
    await run('operator', `DO WAIT_FOR_EXECUTED_GTID_SET('${String(executed)}')`, name);
  await operator.stop();
  replaceOperator();
  await waitUntilHealthy(operator);
}

const placeOn = (name: string): string | undefined => {
  const { status } = operator.loop.observe().members.find((one) => one.name === name) ?? {};
  return status?.row && (status.hasOldTable ? 'old' : 'new');
};

/** The statement with which a 0.1.0 operator writes the epoch row. */
const OLD_WRITE = `INSERT INTO holdfast.epoch (id, epoch, member, server_uuid, promoted_at)
  VALUES (1, 100, 'mysql-0', @@global.server_uuid, NOW(6)) AS new
  ON DUPLICATE KEY UPDATE
    member = IF(new.epoch > epoch.epoch, new.member, epoch.member),
    server_uuid = IF(new.epoch > epoch.epoch, new.server_uuid, epoch.server_uuid),
    promoted_at = IF(new.epoch > epoch.epoch, new.promoted_at, epoch.promoted_at),
    epoch = GREATEST(new.epoch, epoch.epoch)`;

test('the epoch table of release 0.1.0', async (t) => {
  await t.test(
    "an upgrade from 0.1.0 moves the epoch (failover counter) to the operator's database, and clients of both releases lose no write",
    LIMIT,
    async () => {
      await makeOld();
      const loads = [startLoad(cluster, 2, OLD_EPOCH_TABLE)];
      await loads[0]?.more();

      // mysql-1 has not been restarted since the upgrade, so the operator lacks the privileges there
      // to move the epoch row.
      await switchTo(operator, 'mysql-1');
      assert.equal(placeOn('mysql-1'), 'old');

      await cluster.member('mysql-0').kill('SIGKILL');
      await switchTo(operator, 'mysql-0');
      assert.deepEqual(['mysql-0', 'mysql-1', 'mysql-2'].map(placeOn), ['new', 'new', 'new']);
      loads.push(startLoad(cluster, 2));

      // A 0.1.0 operator must still be able to write the epoch row.
      await run('operator', OLD_WRITE);
      await waitFor('its epoch to be seen', () => epochOf(operator) === 100, STRICT);

      // Promote a member that has not been restarted since the upgrade. The operator's privileges on
      // the new epoch table must have reached that member through replication.
      await switchTo(operator, 'mysql-2');
      assert.equal(placeOn('mysql-2'), 'new');
      await Promise.all(loads.map((load) => load.more()));
      for (const load of loads) await nothingLost(load);
    },
  );

  await t.test(
    "the API's MySQL account cannot change the epoch (failover counter) under either the current table name or that of release 0.1.0",
    LIMIT,
    async () => {
      for (const table of [EPOCH_TABLE, OLD_EPOCH_TABLE]) {
        assert.equal(
          (await run('service', `SELECT member FROM ${table}`))[0]?.['member'],
          'mysql-2',
        );
        for (const sql of [
          `UPDATE ${table} SET epoch = 1000`,
          `DELETE FROM ${table}`,
          `DROP TABLE ${table}`,
          `REPLACE INTO ${table} VALUES (1, 1000, 'mysql-0', UUID(), NOW())`,
        ])
          await assert.rejects(run('service', sql), /denied|lack rights/, sql);
      }
    },
  );
});
