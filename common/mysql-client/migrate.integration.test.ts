import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { promote } from '../../testing/harness/promote.ts';
import { openReplication } from '../../testing/harness/replication.ts';
import { type TestMember, startMembers } from '../../testing/harness/servers.ts';
import { DATABASE as database } from '../names.ts';
import type { Migration } from './index.ts';
import { applyMigrations, clientOf } from './testing/client.ts';

const LIMIT = { timeout: 60_000 };
const create = (table: string): string =>
  `CREATE TABLE IF NOT EXISTS ${table} (id INT NOT NULL PRIMARY KEY)`;
const MIGRATIONS: readonly Migration[] = [
  { name: 'one', statements: [create('one'), 'ALTER TABLE one ADD COLUMN two INT NULL'] },
  { name: 'upgrade', after: 'an older version', statements: ['CREATE TABLE a mistake'] },
];
const NAMES = ['mysql-client-2', 'one'];
const { members, stop } = await startMembers({ count: 3 });
after(stop);
const [first, second, third] = members as readonly [TestMember, TestMember, TestMember];

/** Runs the migrations with a new client, as a separate process would. */
async function run(migrations = MIGRATIONS): Promise<void> {
  const db = clientOf(members);
  try {
    await applyMigrations(db, ...migrations);
  } finally {
    await db.close();
  }
}

async function history(member: TestMember): Promise<readonly string[]> {
  using connection = await member.connect('operator', { database });
  const sql = 'SELECT name FROM migration ORDER BY name';
  const [rows] = await connection.query<RowDataPacket[]>(sql);
  return rows.map(({ name }) => String(name));
}

test('schema migrations through two failovers', async (t) => {
  await t.test(
    'concurrent clients apply each migration once, as soon as there is a primary',
    LIMIT,
    async () => {
      const all = Promise.all([run(), run(), run()]);
      await openReplication(members);
      await all;
      assert.deepEqual(await history(first), NAMES);
      await run();
      assert.deepEqual(await history(first), NAMES);
      // Simulate a failover after the migration's last statement but before it was recorded.
      await first.run(`DELETE FROM ${database}.migration WHERE name = 'one'`);
      await run();
      assert.deepEqual(await history(first), NAMES);
      const mistake = [
        { name: 'three', statements: ['ALTER TABLE oen ADD COLUMN three INT NULL'] },
      ];
      await assert.rejects(run(mistake), {
        code: 'HOLDFAST_MIGRATION_FAILED',
        message: /^The migration three failed: .*oen' doesn't/,
      });
    },
  );

  await t.test('schema migrations resume on the new primary after a failover', LIMIT, async () => {
    const replicas = await Promise.all([second, third].map((member) => member.connect('operator')));
    const statements = Array.from({ length: 20 }, (_, index) => create(`two_${index}`));
    const migrated = run([...MIGRATIONS, { name: 'two', statements }]);
    // With no replica to acknowledge commits, the migration hangs at about its third statement.
    await Promise.all(replicas.map((replica) => replica.query('STOP REPLICA IO_THREAD')));
    await first.kill('SIGKILL');
    await promote(second, [third], 2);
    await migrated;
    for (const replica of replicas) replica.destroy();
    assert.deepEqual(await history(second), [...NAMES, 'two']);
  });

  await t.test(
    'a schema migration that is stuck on a frozen primary completes on the newly promoted primary',
    LIMIT,
    async () => {
      await first.start();
      await promote(second, [first, third], 3);
      using blocker = await second.connect('operator', { database });
      await blocker.query('LOCK TABLES one WRITE');
      const slow = { name: 'wait', statements: ['ALTER TABLE one ADD COLUMN slow INT NULL'] };
      const migrated = run([...MIGRATIONS, slow]);
      await waitFor('the statement to wait', async () => {
        const [rows] = await blocker.query<RowDataPacket[]>('SHOW PROCESSLIST');
        return rows.some(({ Info }) => String(Info).startsWith('ALTER TABLE one'));
      });
      await second.freeze();
      await promote(third, [first], 4);
      await migrated;
      assert.deepEqual(await history(third), [...NAMES, 'two', 'wait']);
      await second.kill('SIGKILL');
    },
  );
});
