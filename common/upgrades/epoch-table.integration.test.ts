import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { startLoad } from '../../operator/testing/load.ts';
import {
  cluster,
  nothingLost,
  operator,
  replaceOperator,
} from '../../operator/testing/shared-cluster.ts';
import { epochOf, primaryOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { EPOCH_TABLE, USERS } from '../names.ts';
import { OLD_EPOCH_TABLE } from './epoch-table.ts';

const LIMIT = { timeout: 120_000 };

async function run(
  account: 'operator' | 'service',
  sql: string,
  name = primaryOf(operator) ?? '',
): Promise<readonly RowDataPacket[]> {
  using connection = await cluster.member(name).connect(account, { port: 'normal' });
  return (await connection.query<RowDataPacket[]>(sql))[0];
}

/** Restores the epoch table and the privileges of 0.1.0, and restarts the whole cluster. */
async function makeOld(): Promise<void> {
  const name = primaryOf(operator) ?? '';
  await operator.stop();
  const scope = 'ON holdfast_operator.* FROM';
  for (const sql of [
    `RENAME TABLE ${EPOCH_TABLE} TO ${OLD_EPOCH_TABLE}`,
    'DROP DATABASE holdfast_operator',
    `REVOKE SELECT ${scope} ${USERS.service}, ${USERS.migration}`,
    `REVOKE ALL ${scope} ${USERS.operator}`,
    `REVOKE GRANT OPTION ON *.* FROM ${USERS.operator}`,
    `REVOKE GRANT OPTION ${scope} ${USERS.operator}`,
  ])
    await run('operator', sql, name);
  const executed = (await run('operator', 'SELECT @@gtid_executed AS gtids', name))[0]?.['gtids'];
  for (const member of cluster.members)
    await run('operator', `DO WAIT_FOR_EXECUTED_GTID_SET('${String(executed)}')`, member.name);
  await Promise.all(cluster.members.map((member) => member.kill('SIGKILL')));
  replaceOperator();
  await waitUntilHealthy(operator);
}

test(
  "a start on the data of 0.1.0 moves the epoch row out of the service's reach",
  LIMIT,
  async () => {
    const before = epochOf(operator) ?? Infinity;
    await makeOld();
    assert.ok((epochOf(operator) ?? 0) > before);
    const load = startLoad(cluster, 2);
    await load.more();
    await nothingLost(load);
    assert.deepEqual(
      operator.loop.observe().members.map(({ status }) => status?.hasOldTable),
      [false, false, false],
    );
    for (const table of [EPOCH_TABLE, OLD_EPOCH_TABLE]) {
      const [row] = await run('service', `SELECT member FROM ${table}`);
      assert.equal(row?.['member'], primaryOf(operator));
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
