import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import {
  type PlainServer,
  skipWithout,
  startPlainServer,
} from '../../../testing/harness/stock-server.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { CURSOR } from '../cursor.ts';
import { runningStatements } from '../process-list.ts';
import { MigrationSession } from '../session.ts';
import { beginUnderLock } from '../snapshot/begin.ts';
import { MIGRATION } from '../state.ts';
import { dropCopiedDatabases } from './databases.ts';
import { migration } from './testing/pair.ts';
import { Writer } from './writer.ts';

const [source, cluster] = await Promise.all([
  startPlainServer(),
  startPlainServer({ options: ['--server-id=2', '--sql-generate-invisible-primary-key=ON'] }),
]);
after(() => Promise.all([source[Symbol.asyncDispose](), cluster[Symbol.asyncDispose]()]));

const EVERYTHING = readFileSync(new URL('testing/everything.sql', import.meta.url), 'utf8');
const TWINS = `CREATE TABLE a (x INT, y INT); CREATE TABLE b LIKE a;
  CREATE TABLE p (x INT, y INT) PARTITION BY HASH (x);
  INSERT INTO a VALUES (1, 2); INSERT INTO b VALUES (3, 4); INSERT INTO p VALUES (5, 6)`;
const SWAP = 'RENAME TABLE a TO c, b TO a, c TO b';
const HAS_DATABASE = "SHOW DATABASES LIKE 'shop'";
const HAS_ROWS = 'SELECT 1 FROM shop.big LIMIT 1';
const BIG = `CREATE TABLE big (v LONGBLOB); INSERT INTO big VALUES (REPEAT('x', 1100000));
  ${'INSERT INTO big SELECT * FROM big;'.repeat(3)}`;

function untilWaiting(statement: string): Promise<void> {
  const waiting = `SELECT 1 FROM information_schema.processlist
    WHERE state LIKE '%metadata lock' AND info LIKE '${statement}%'`;
  return waitFor(`${statement} to wait`, async () => (await source.sql(waiting)).length > 0);
}

async function copiesEverything(origin: PlainServer): Promise<void> {
  await using run = await migration(origin, cluster, EVERYTHING);
  await run.copy();
  assert.deepEqual(await run.differences(), []);
  // Also compare with CHECKSUM TABLE, because the copy and holdfast's verification read values with
  // the same code, and could share a bug.
  const checksums = 'USE shop; CHECKSUM TABLE numbers, times, `té?xt ``表`, shapes, parts, aux';
  assert.deepEqual((await cluster.sql(checksums))[1], (await origin.sql(checksums))[1]);
  await cluster.sql('INSERT INTO shop.numbers () VALUES (); INSERT INTO shop.aux VALUES (4)');
  const facts = await cluster.sql(`SELECT (SELECT MAX(id) FROM shop.numbers) AS id,
    (SELECT MAX(a) FROM shop.aux) AS triggered, v->>'$.price' AS price, JSON_TYPE(v->'$.a.b.c') AS type,
    (SELECT GROUP_CONCAT(status) FROM information_schema.events) AS events FROM shop.docs WHERE id = 1`);
  assert.deepEqual(facts, [
    { id: 900, triggered: 50, price: '1.50', type: 'DATE', events: 'DISABLED,DISABLED' },
  ]);
}

test('copies every column type and kind of object', () => copiesEverything(source));

test('keeps a nullable column without a default', async () => {
  const seed = `CREATE TABLE a (id SERIAL, \`é\`\`,\` INT COMMENT 'DEFAULT', t TIMESTAMP NULL, j JSON,
      kept INT, b TEXT, g POINT, v VECTOR(2), n INT AS (kept), KEY (kept, t));
    ALTER TABLE a ALTER \`é\`\`,\` DROP DEFAULT, ALTER t DROP DEFAULT, ALTER j DROP DEFAULT`;
  await using run = await migration(source, cluster, seed);
  await run.copy();
  const show = 'SHOW CREATE TABLE shop.a';
  assert.deepEqual(await cluster.sql(show), await source.sql(show));
  await assert.rejects(cluster.sql('INSERT INTO shop.a () VALUES ()'), { errno: 1364 });
  await cluster.sql('INSERT INTO shop.a (`é``,`, t, j) VALUES (1, NULL, NULL)');
});

for (const series of ['8.0', '8.4'] as const) {
  slowTest(
    `copies every column type and kind of object from MySQL ${series}`,
    { skip: skipWithout(series) },
    async () => {
      await using origin = await startPlainServer({ series, gtids: false });
      await copiesEverything(origin);
    },
  );
}

slowTest('copies a value that exceeds max_allowed_packet once it is escaped', {}, async () => {
  const seed = `CREATE TABLE a (v LONGBLOB, j JSON);
    INSERT INTO a VALUES (CONCAT(0xff, REPEAT('''', 34e6)), JSON_ARRAY(REPEAT('表', 2e6)))`;
  await using run = await migration(source, cluster, seed);
  await run.copy();
  assert.deepEqual(await run.differences(), []);
});

async function snapshotsBesideEmoji(origin: PlainServer): Promise<void> {
  await using run = await migration(origin, cluster, TWINS);
  using reader = await MigrationSession.open(run.direction.origin, run.signal);
  using sleeper = await MigrationSession.open(run.direction.origin, run.signal);
  const sleeping = sleeper.query("DO SLEEP(300), '🙂'").catch(() => undefined);
  const asleep = () => runningStatements(reader, ({ state }) => state === 'User sleep');
  await waitFor('the statement', async () => (await asleep()).length === 1);
  assert.notEqual(await beginUnderLock(reader, ['shop'], 'READ', run.signal), undefined);
  await Promise.all([reader.query(`KILL ${sleeper.connection.threadId}`), sleeping]);
}

test('takes a snapshot while a running statement contains an emoji', () =>
  snapshotsBesideEmoji(source));

slowTest(
  'lists the sessions of a source without the Performance Schema',
  {},
  async ({ signal }) => {
    await using origin = await startPlainServer({ config: 'performance_schema = OFF' });
    await snapshotsBesideEmoji(origin);
    await origin.sql('SET GLOBAL performance_schema_show_processlist = ON');
    using session = await MigrationSession.open(origin.as('source'), signal);
    assert.equal(
      (await runningStatements(session, ({ command }) => command === 'Query')).length,
      1,
    );
  },
);

test('copies and follows tables that only innodb_strict_mode = OFF allows', async () => {
  const columns = Array.from({ length: 210 }, (_, at) => `c${at} VARCHAR(10)`);
  const wide = (name: string): string => `SET innodb_strict_mode = OFF;
    CREATE TABLE shop.${name} (${columns.join()}); INSERT INTO shop.${name} (c1) VALUES ('x')`;
  await using run = await migration(source, cluster, wide('a'));
  await run.copy();
  await source.sql(`${wide('b')}; ALTER TABLE shop.a ADD z INT, FORCE; TRUNCATE shop.b`);
  assert.deepEqual(await run.differences(), []);
});

test('the copy fails when inserting a row causes a warning', async () => {
  const seed = `CREATE TABLE a (x INT, y TINYINT AS (x) STORED); INSERT IGNORE INTO a (x) VALUES (999)`;
  await using run = await migration(source, cluster, seed);
  await assert.rejects(run.copy(), /Broken: Cannot copy a row of `shop`.`a` exactly. Out of range/);
});

for (const ddl of [
  SWAP,
  'TRUNCATE a',
  'DROP TABLE a',
  'ALTER TABLE a RENAME COLUMN x TO y, RENAME COLUMN y TO x',
  'ALTER TABLE a DROP y, ALGORITHM = INSTANT; ALTER TABLE a ADD y INT, ALGORITHM = INSTANT',
  'ALTER TABLE p EXCHANGE PARTITION p0 WITH TABLE a',
]) {
  test(`restarts the copy after concurrent DDL: ${ddl}`, async () => {
    await using run = await migration(source, cluster, TWINS);
    const copying = run.copyAround(HAS_DATABASE, () => source.sql(`USE shop; ${ddl}`));
    await assert.rejects(copying, /starts again, because DDL changed `shop`.`a`/);
    await run.copy();
    assert.deepEqual(await run.differences(), []);
  });
}

test('the copy does not restart when the source creates an index or a table meanwhile', async () => {
  await using run = await migration(source, cluster, TWINS);
  const ddl = 'USE shop; CREATE INDEX i ON a (x, y); CREATE TABLE c LIKE a; UPDATE a SET x = 9';
  await run.copyAround(HAS_DATABASE, () => source.sql(ddl));
  assert.deepEqual(await cluster.sql('TABLE shop.a'), [{ x: 1, y: 2 }]);
  assert.deepEqual(await run.differences(), []);
});

test('releases the metadata locks of tables that have been copied', async () => {
  await using run = await migration(source, cluster, `${TWINS}; ${BIG} ANALYZE TABLE big`);
  await run.copyAround(HAS_ROWS, () => source.sql('SET lock_wait_timeout = 5; TRUNCATE shop.a'));
  assert.deepEqual(await run.differences(), []);
});

slowTest(
  'aborts the copy if application queries are queued behind an ALTER TABLE that the copy is blocking',
  {},
  async () => {
    await using run = await migration(source, cluster, BIG);
    const copying = run.copyAround(HAS_ROWS, async () => {
      const altering = source.sql('ALTER TABLE shop.big ADD z INT');
      await untilWaiting('ALTER');
      await Promise.all([altering, source.sql(HAS_ROWS)]);
    });
    await assert.rejects(copying, /Stopped reading `shop`.`big`/);
  },
);

test('does not insert a batch of rows twice when its connection is killed during the commit', async () => {
  await using run = await migration(source, cluster, BIG);
  await run.copyAround(HAS_ROWS, async () => {
    await cluster.sql('SET GLOBAL binlog_group_commit_sync_delay = 1000000');
    await run.session.query('DO RELEASE_ALL_LOCKS()');
    await waitFor('a commit', async () => {
      const owned = await run.session.value('SELECT @@global.gtid_owned');
      return Boolean(await run.session.query(`KILL ${owned?.split('#')[1]}`));
    });
    await cluster.sql('SET GLOBAL binlog_group_commit_sync_delay = 0');
  });
  assert.deepEqual(await cluster.sql('SELECT COUNT(*) AS n FROM shop.big'), [{ n: 8 }]);
});

test('a running copy stops writing once the migration is canceled', async () => {
  await using run = await migration(source, cluster, TWINS);
  const copying = run.copyAround(HAS_DATABASE, () => MIGRATION.reset(run.session, undefined));
  await assert.rejects(copying, /no longer copying/);
  assert.equal(await CURSOR.read(run.session), undefined);
});

test('after a new process has taken over and finished the copy, the old process cannot drop the copied databases', async () => {
  await using run = await migration(source, cluster, TWINS);
  using stale = new Writer(run.direction.destination, 'first', run.signal);
  await stale.claim();
  await run.copy();
  await cluster.sql('UPDATE shop.a SET x = 7');
  await assert.rejects(
    stale.change((session) => dropCopiedDatabases(session, 'first')),
    /taken over/,
  );
  await run.copy();
  assert.deepEqual(await cluster.sql('TABLE shop.a'), [{ x: 7, y: 2 }]);
});

test('the copy fails instead of dropping a database of the same name that already exists on the cluster', async () => {
  await using run = await migration(source, cluster, TWINS);
  await cluster.sql('CREATE DATABASE shop');
  await assert.rejects(run.copy(), /has a database of that name/);
  await dropCopiedDatabases(run.session, 'first');
  assert.equal((await cluster.sql(HAS_DATABASE)).length, 1);
});

test('verification lists the tables and objects that differ', async () => {
  await using run = await migration(
    source,
    cluster,
    `${TWINS};
    CREATE TABLE blank (v TEXT) SELECT '' AS v;
    CREATE TABLE cased SELECT 'a' AS v;
    CREATE TABLE doubled SELECT 1 AS v UNION ALL SELECT 1;
    CREATE TABLE rounded (v FLOAT) SELECT 16777215 AS v;
    CREATE TABLE shifted SELECT 'a,' AS v, ',,' AS w;
    CREATE TABLE typed SELECT JSON_ARRAY(1.5) AS v; UPDATE shifted SET w = 'b';
    CREATE VIEW v AS SELECT x FROM a WHERE y > 1; CREATE PROCEDURE r() DO 1`,
  );
  await run.copy();
  await cluster.sql(`USE shop; UPDATE blank SET v = NULL; UPDATE cased SET v = 'A';
    UPDATE doubled SET v = 2; UPDATE rounded SET v = 16777214; UPDATE shifted SET v = 'a', w = ',b';
    DELETE FROM typed; INSERT INTO typed VALUES ('[1.5]');
    CREATE INDEX i ON a (x); ALTER TABLE b ALTER x SET DEFAULT 1;
    ALTER VIEW v AS SELECT x FROM a WHERE y > 2; DROP PROCEDURE r`);
  assert.deepEqual((await run.differences()).toSorted(), [
    'columns of table `shop`.`b`',
    'indexes of table `shop`.`a`',
    'routine `shop`.`r`',
    'rows of table `shop`.`blank`',
    'rows of table `shop`.`cased`',
    'rows of table `shop`.`doubled`',
    'rows of table `shop`.`rounded`',
    'rows of table `shop`.`shifted`',
    'rows of table `shop`.`typed`',
    'view `shop`.`v`',
  ]);
});

test('verification compares a table again after concurrent DDL changes it', async () => {
  await using run = await migration(source, cluster, TWINS);
  await run.copy();
  const once = (ddl: string) => {
    let done: Promise<unknown> | undefined;
    return () => (done ??= source.sql(`USE shop; ${ddl}`));
  };
  assert.deepEqual(await run.differences(once(`${SWAP}; TRUNCATE p`)), []);
  await cluster.sql('UPDATE shop.a SET x = 0');
  assert.deepEqual(await run.differences(once('RENAME TABLE a TO c')), [
    'rows of table `shop`.`c`',
  ]);
});

test('verification reports no difference when the source swaps two tables with RENAME and the cluster has not applied that yet', async () => {
  await using run = await migration(source, cluster, `${TWINS}; ${BIG} ANALYZE TABLE big`);
  await run.copy();
  // Each progress report of the verification runs the next step. Step 1 pauses replication, and
  // swaps the small tables before they are compared. Step 2 resumes replication before the large
  // table is compared.
  const steps = [
    async () => {
      await run.session.query("DO GET_LOCK('holdfast.follow', 60)");
      await source.sql(`USE shop; ${SWAP}`);
    },
    () => run.session.query('DO RELEASE_ALL_LOCKS()'),
  ];
  assert.deepEqual(await run.differences(() => steps.shift()?.()), []);
});

test('does not deadlock with DDL that is waiting for a table locked by the copy', async () => {
  await using run = await migration(source, cluster, `${TWINS}; CREATE TABLE z LIKE a`);
  using blocker = await source.connect();
  const copying = run.copyAround(HAS_DATABASE, () => blocker.query('LOCK TABLES shop.z WRITE'));
  await untilWaiting('SELECT 1 FROM');
  const truncating = source.sql('SET lock_wait_timeout = 20; TRUNCATE shop.p');
  await untilWaiting('TRUNCATE');
  await Promise.all([blocker.query('UNLOCK TABLES'), truncating, copying]);
  assert.deepEqual(await cluster.sql('TABLE shop.p'), [{ x: 5, y: 6 }]);
});

test('an interrupted verification does not leave replication paused', async () => {
  await using run = await migration(source, cluster, TWINS);
  await run.copy();
  const { position } = (await CURSOR.read(run.session))?.value ?? assert.fail();
  await CURSOR.reset(run.session, { position, stopAt: position });
  await source.sql('DELETE FROM shop.a');
  assert.deepEqual(await run.differences(), []);
});

for (const gtids of [true, false]) {
  slowTest(
    `a snapshot taken during concurrent writes has exactly the changes before its binary log position, with GTIDs ${gtids ? 'on' : 'off'}`,
    {},
    async () => {
      await using origin = await startPlainServer({
        gtids,
        options: ['--binlog-group-commit-sync-delay=10000'],
      });
      await using run = await migration(origin, cluster, TWINS);
      // Cover both ways to take a snapshot: one writer leaves gaps between commits, which allow a
      // lock-free snapshot, while six writers leave none and force LOCK TABLES.
      for (const [writers, pause] of [
        [1, 0.01],
        [6, 0],
      ] as const) {
        const stop = new AbortController();
        const load = Array.from({ length: writers }, async (_, index) => {
          using session = await MigrationSession.open(run.direction.origin, run.signal);
          while (!stop.signal.aborted)
            await session.query(`INSERT INTO shop.a VALUES (1, SLEEP(${pause + index * 0.003}))`);
        });
        try {
          await run.copy();
          for (let round = 0; round < 4; round += 1) assert.deepEqual(await run.differences(), []);
        } finally {
          stop.abort();
          await Promise.all(load);
        }
      }
    },
  );
}
