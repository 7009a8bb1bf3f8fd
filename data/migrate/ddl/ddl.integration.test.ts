import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { CHECKSUM, EVENT } from '../../../common/binlog/format.ts';
import { parseQueryEvent } from '../../../common/binlog/query-event.ts';
import { typeOf } from '../../../common/binlog/stream-events.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import {
  type PlainServer,
  skipWithout,
  startPlainServer,
} from '../../../testing/harness/stock-server.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { CURSOR } from '../cursor.ts';
import { currentPosition } from '../position.ts';
import type { Direction } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { loggedSince } from '../stream/logged-events.ts';
import { recheck } from '../verify/recheck.ts';
import { applyDdl } from './apply.ts';
import { classify } from './classify.ts';
import { APPLIED, STOPPED } from './testing/cases.ts';
import { contentOf } from './testing/content.ts';
import { catchUp, followFromNow } from './testing/following.ts';

/** Two servers with the same empty databases. */
async function pairOf({ signal }: TestContext, origin: PlainServer, destination: PlainServer) {
  const databases = ['app', 'shop'];
  const empty = (name: string) => `DROP DATABASE IF EXISTS ${name}; CREATE DATABASE ${name};`;
  const requireKeys = (value: string) =>
    `SET GLOBAL sql_generate_invisible_primary_key = ${value}, GLOBAL sql_require_primary_key = ${value}`;
  await origin.sql([...databases, 'other'].map(empty).join('') + requireKeys('OFF'));
  await destination.sql(`${databases.map(empty).join('')} DROP DATABASE IF EXISTS other;
    CREATE USER IF NOT EXISTS follower; GRANT ALL ON *.* TO follower; ${requireKeys('ON')}`);
  const direction: Direction = {
    origin: origin.as('source'),
    destination: destination.as('cluster', { user: 'follower' }),
    databases,
  };
  await followFromNow(direction, signal);
  return {
    direction,
    async run(sql: string): Promise<void> {
      await origin.sql(`USE app; ${sql}`);
      await catchUp(direction, signal);
    },
    async assertEqual(): Promise<void> {
      using from = await origin.connect();
      using to = await destination.connect();
      for (const name of databases)
        assert.deepEqual(await contentOf(to, name), await contentOf(from, name));
      assert.deepEqual(
        await destination.sql(
          "SELECT event_name FROM information_schema.events WHERE status != 'DISABLED'",
        ),
        [],
      );
    },
  };
}

async function runCases(parent: TestContext, origin: PlainServer, destination: PlainServer) {
  for (const [name, sql] of Object.entries(APPLIED))
    await parent.test(`both servers are equal after replicating DDL with ${name}`, async (t) => {
      const pair = await pairOf(t, origin, destination);
      await pair.run(sql);
      await pair.assertEqual();
    });
  for (const [sql, message] of STOPPED)
    await parent.test(
      `replication stops with an error at the unsupported statement ${sql.split('; ').at(-1)}`,
      async (t) => {
        const pair = await pairOf(t, origin, destination);
        await assert.rejects(pair.run(sql), { name: 'Broken', message });
        await origin.sql('DROP DATABASE shop; SET foreign_key_checks = 0; DROP DATABASE other');
      },
    );
  await interruptions(parent, origin, destination);
}

/**
 * DDL statements that must be applied exactly once. Repeating the RENAME would silently swap the
 * tables back, and the CREATE … SELECT also has row events in its transaction.
 */
const NOT_IDEMPOTENT = ['RENAME TABLE a TO c, b TO a, c TO b', 'CREATE TABLE c SELECT * FROM a'];

async function interruptions(parent: TestContext, origin: PlainServer, destination: PlainServer) {
  /**
   * Waits until one of the migration's connections matches an SQL condition on the process list,
   * and returns the connection ID.
   */
  async function running(condition: string) {
    const read = () =>
      destination.sql<{ ID: number }>(
        `SELECT ID FROM information_schema.processlist WHERE user = 'follower' AND ${condition}`,
      );
    await waitFor(condition, async () => (await read()).length > 0);
    return (await read())[0]?.ID;
  }
  for (const sql of NOT_IDEMPOTENT)
    await parent.test(
      `applies DDL exactly once if the first attempt is killed before the commit and the second after the commit: ${sql}`,
      async (t) => {
        const pair = await pairOf(t, origin, destination);
        await pair.run('CREATE TABLE a SELECT 1 AS n; CREATE TABLE b SELECT 2 AS n');
        using ddlLock = await destination.connect();
        using cursorLock = await destination.connect();
        await ddlLock.query('LOCK INSTANCE FOR BACKUP');
        const isBlocked = "state = 'Waiting for backup lock'";
        const first = assert.rejects(pair.run(sql), { name: 'Unavailable' });
        const killed = await running(isBlocked);
        await destination.sql(`KILL ${killed}`);
        await first;

        const second = assert.rejects(catchUp(pair.direction, t.signal), { name: 'Unavailable' });
        await running(`${isBlocked} AND id != ${killed}`);
        await cursorLock.query('BEGIN; SELECT * FROM holdfast_follow.applied FOR UPDATE');
        await ddlLock.query('UNLOCK INSTANCE');
        await destination.sql(
          `KILL ${await running("info LIKE 'UPDATE holdfast_follow.applied%'")}`,
        );
        await second;
        await cursorLock.query('ROLLBACK; FLUSH BINARY LOGS');

        await catchUp(pair.direction, t.signal);
        await pair.assertEqual();
        const [{ executed = '' } = {}] = await destination.sql<{ executed?: string }>(
          'SELECT @@gtid_executed AS executed',
        );
        assert.doesNotMatch(executed, /:[a-z_]/);
      },
    );
}

/** Makes InnoDB enforce foreign keys itself, as it does on holdfast's members. */
const options = ['--loose-innodb-native-foreign-keys=ON'];
let current: PlainServer;
before(async () => {
  current = await startPlainServer({ options });
});
after(() => current[Symbol.asyncDispose]());

test('applies DDL from MySQL 9.7 to 9.7', async (t) => {
  await using origin = await startPlainServer({ options });
  await runCases(t, origin, current);
});

test('applying DDL leaves the session variables unchanged, and matches database names case-insensitively if the source uses lower_case_table_names', async ({
  signal,
}) => {
  using session = await MigrationSession.open(current.as('cluster'), signal);
  await CURSOR.reset(session, { position: await currentPosition(session) });
  const cursor = (await CURSOR.read(session)) ?? assert.fail();
  await current.sql(`SET NAMES latin1, sql_mode = ANSI, foreign_key_checks = 0, timestamp = 1,
    auto_increment_increment = 3; DROP TABLE IF EXISTS "App".missing`);
  const events = await Array.fromAsync(loggedSince(session.server, cursor.value.position, signal));
  const event = events.findLast((one) => typeOf(one) === EVENT.query) ?? assert.fail();
  const query = parseQueryEvent(event.subarray(0, -CHECKSUM));
  const ddl = classify(query, { databases: ['app'], version: 90_700, lowerCaseNames: true });
  assert.equal(ddl.kind, 'ddl');

  const read = () =>
    session.query(`SHOW SESSION VARIABLES
    WHERE variable_name NOT REGEXP '^(timestamp|statement_id|gtid_executed|warning_count)$'`);
  const variables = await read();
  await applyDdl(session, ddl, { cursor, transaction: '1', origin: session.server, signal });
  assert.deepEqual(await read(), variables);
  assert.equal(await session.value('SELECT @@timestamp > 1'), '1');
});

for (const series of ['8.0', '8.4'] as const)
  slowTest(
    `replicates DDL in both directions between MySQL ${series} and 9.7`,
    { skip: skipWithout(series) },
    async (t) => {
      await using old = await startPlainServer({ series, gtids: series === '8.4' });
      await t.test('replicates DDL from the older MySQL version to 9.7', (t) =>
        runCases(t, old, current),
      );
      await t.test('replicates DDL from MySQL 9.7 back to the older version', (t) =>
        runCases(t, current, old),
      );
      const pair = await pairOf(t, old, current);
      await pair.run('CREATE PROCEDURE p() DO MD5(1)');
      await assert.rejects(recheck(pair.direction, t.signal), /app.p calls MD5\(\)/);
      await pair.run("DROP PROCEDURE p; CREATE PROCEDURE p() DO MD5(CONCAT(1)), SHA1('a')");
      await recheck(pair.direction, t.signal);
    },
  );
