import assert from 'node:assert/strict';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { contains, parseGtidSet } from '../../../common/gtid/set.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import {
  type Fingerprints,
  differences,
} from '../../../common/servers/mysql/fingerprints/fingerprints.ts';
import { makeData } from '../../../common/servers/mysql/initialize.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { isApplicationWork } from '../../../operator/diagnose/digests.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { openReplication, value } from '../../../testing/harness/replication.ts';
import { type TestMember, startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { Archive, UPLOADED } from '../binlogs/archive.ts';
import { Follower } from '../binlogs/follow.ts';
import { Stream } from '../binlogs/stream.ts';
import { snapshotOf } from '../members/inspect.ts';
import { startPrivateMysqld } from '../private-mysqld.ts';
import type { Copy } from '../repository/catalog.ts';
import { carryOut, findRestore } from '../restore/restore.ts';
import { repositoryIn } from '../testing/repository.ts';
import { makeCopy } from './copy.ts';

/* Tests backup verification on a primary and a replica that contain user databases. */

const LIMIT = { timeout: 400_000 };

const { mysqld, mysqlbinlog } = await testPrograms();
const { members, passwords, stop } = await startMembers({ count: 2 });
const [primary, replica] = members as readonly [TestMember, TestMember];
await openReplication(members);
const directory = temporaryDirectory('holdfast-verification-');
const access = { ...passwords, encryption: undefined, caFile: '' };

async function asRoot(member: TestMember, sql: string): Promise<void> {
  using root = await member.connectAsRoot();
  await root.query(`SET ROLE ALL; ${sql}`);
}

async function replicated(sql: string): Promise<void> {
  await asRoot(primary, sql);
  using operator = await primary.connect('operator');
  const executed = await value<string>(operator, 'SELECT @@global.gtid_executed');
  await asRoot(replica, `DO WAIT_FOR_EXECUTED_GTID_SET('${executed}')`);
}

const ODD = '`a.b ``?``; é`';
await replicated(`CREATE DATABASE ${ODD}; USE ${ODD};
  CREATE TABLE ${ODD} (id INT PRIMARY KEY AUTO_INCREMENT, doc JSON, secret INT INVISIBLE,
    KEY ((CAST(doc->'$.a' AS UNSIGNED ARRAY))));
  INSERT INTO ${ODD} (doc, secret) VALUES ('{"a": [1, 2]}', 1);
  BEGIN; INSERT INTO ${ODD} (doc) VALUES (NULL); ROLLBACK;
  SET gtid_next = 'AUTOMATIC:early';
  CREATE DATABASE shop; USE shop;
  CREATE TABLE orders (total INT); INSERT INTO orders VALUES (1);
  CREATE VIEW totals AS SELECT SUM(total) AS total FROM orders;
  CREATE PROCEDURE clear(IN above INT) DELETE FROM orders WHERE total > above;
  CREATE TRIGGER doubled BEFORE INSERT ON orders FOR EACH ROW SET NEW.total = NEW.total * 2;
  CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO CALL clear(100);
  CREATE ROLE reader; GRANT SELECT (total) ON shop.orders TO reader;
  CREATE USER 'o''neil' IDENTIFIED BY 'one', app IDENTIFIED BY 'two'; GRANT reader TO app;
  GRANT EXECUTE ON PROCEDURE shop.clear TO app`);

const archive = Archive.open(join(directory, 'archive'), mysqld.version);
const follower = new Follower({ archive, members, access, mysqlbinlog, say: () => undefined });
const repository = repositoryIn(directory);
await repository.create();
await waitFor('both members', () => follower.poll().then(() => follower.isWhole));
let polling = setInterval(() => archive.poll(), 200);
after(async () => {
  clearInterval(polling);
  await follower.stop();
  await stop();
});

const backUp = (signal: AbortSignal, report = (_text: string): void => {}): Promise<Copy> =>
  makeCopy({
    mysqld,
    access,
    archive,
    follower,
    repository,
    directory: join(directory, 'copy'),
    report,
    signal,
  });

const fingerprintsOf = async (member: TestMember, signal: AbortSignal): Promise<Fingerprints> =>
  (await snapshotOf({ member, access, signal })).fingerprints;

/** Changes the replica outside of replication. */
const diverge = (sql: string): Promise<void> =>
  asRoot(
    replica,
    `SET GLOBAL super_read_only = OFF; SET sql_log_bin = 0; USE shop; ${sql};
  SET GLOBAL super_read_only = ON`,
  );

test(
  'a primary and its replica have the same checksums for all tables, schema objects and accounts',
  LIMIT,
  async ({ signal }) => {
    const ofPrimary = await fingerprintsOf(primary, signal);
    assert.deepEqual(differences(ofPrimary, await fingerprintsOf(replica, signal)), []);
    assert.deepEqual(
      [...ofPrimary.keys()].filter((what) => !/`mysql|`holdfast/.test(what)).sort(),
      [
        'account `app`@`%`',
        "account `o'neil`@`%`",
        'account `reader`@`%`',
        'database `a.b ``?``; é`',
        'database `shop`',
        'event `shop`.`nightly`',
        'routine `shop`.`clear`',
        'table `a.b ``?``; é`.`a.b ``?``; é`',
        'table `shop`.`orders`',
        'trigger `shop`.`doubled`',
        'view `shop`.`totals`',
      ],
    );
  },
);

test("a backup's checksums do not count as an application's statements", LIMIT, async (t) => {
  await asRoot(replica, 'TRUNCATE performance_schema.events_statements_summary_by_digest');
  await fingerprintsOf(replica, t.signal);
  using operator = await replica.connect('operator');
  const [rows] = await operator.query(`SELECT SCHEMA_NAME AS \`database\`, DIGEST_TEXT AS statement
    FROM performance_schema.events_statements_summary_by_digest WHERE DIGEST_TEXT LIKE '%orders%'`);
  assert.notDeepEqual(rows, []);
  assert.deepEqual(rows.filter(isApplicationWork), []);
});

test(
  'a backup of all databases passes verification even if the live data changes after the backup was taken',
  LIMIT,
  async (t) => {
    let changed: Promise<void> | undefined;
    await backUp(t.signal, (text) => {
      if (!text.startsWith('restoring')) return;
      changed = replicated(`INSERT INTO shop.orders VALUES (2); CREATE USER late IDENTIFIED BY 'x';
      SET gtid_next = 'AUTOMATIC:early'; INSERT INTO shop.orders VALUES (3);
      SET gtid_next = 'AUTOMATIC:late'; INSERT INTO shop.orders VALUES (4);
      GRANT SELECT ON shop.orders TO late; CREATE TABLE shop.late (name VARCHAR(10));
      INSERT INTO shop.late VALUES ('a'), ('a'); DELETE FROM shop.late LIMIT 1;
      SET sql_generate_invisible_primary_key = ON; CREATE TABLE shop.keyed (name VARCHAR(10));
      INSERT INTO shop.keyed VALUES ('a'), ('a'); DELETE FROM shop.keyed WHERE my_row_id = 1;
      CREATE EVENT shop.late ON SCHEDULE EVERY 1 HOUR DO DO 1`);
    });
    await (changed ?? assert.fail('the backup was not restored'));
    // The stream must not resend transactions that precede the start of the archive.
    const archived = archive.catalog.sections.flatMap(({ files }) => files.map((one) => one.gtids));
    assert.match(archived.join(' '), /:early:13:late:1-9$/);
  },
);

test(
  "verification and restores replay each binlog with the members' settings at that time",
  LIMIT,
  async ({ signal }) => {
    const configure = async (digits: number): Promise<void> => {
      const set = `SET GLOBAL div_precision_increment = ${digits}`;
      await asRoot(primary, set);
      await asRoot(
        replica,
        `${set}; STOP REPLICA SQL_THREAD FOR CHANNEL ''; START REPLICA SQL_THREAD FOR CHANNEL ''`,
      );
      await follower.poll();
    };
    const divide = async (table: string, expected: string): Promise<void> => {
      await replicated(`CREATE TABLE shop.${table} (n INT PRIMARY KEY,
        third VARCHAR(20) AS (CONCAT(n / 3)) STORED, CHECK (third = '${expected}'));
        INSERT INTO shop.${table} (n) VALUES (1)`);
      using operator = await primary.connect('operator');
      const executed = parseGtidSet(await value<string>(operator, 'SELECT @@global.gtid_executed'));
      await waitFor('the archive', async () => contains(archive.covered, executed));
    };
    await configure(6);
    let changed: Promise<void> | undefined;
    const copy = await backUp(signal, (text) => {
      if (text.startsWith('restoring')) changed = divide('six', '0.333333');
    });
    await changed;
    await configure(2);
    await divide('two', '0.33');
    archive.setCopies([copy]);
    archive.save();
    const { cluster } = archive.catalog;
    await repository.upload(
      { cluster, kind: 'binlogs', names: UPLOADED, directory: archive.directory },
      signal,
    );
    await carryOut(await findRestore(repository, 'newest', undefined), {
      member: { name: 'mysql-0', directory: memberDirectory(join(directory, 'restored')) },
      mysqld,
      passwords,
      signal,
      report: () => undefined,
      inspect: async ({ query }) => {
        const rows = await query('TABLE shop.six UNION ALL TABLE shop.two');
        assert.deepEqual(
          rows.map(({ third }) => String(third)),
          ['0.333333', '0.33'],
        );
      },
    });
  },
);

slowTest(
  'if checksumming a table blocks replicated DDL, backup verification aborts that checksum, and repeats it for that table only',
  LIMIT,
  async (t) => {
    // The checksum reads the type of each value in a document, which is slow.
    await replicated(`CREATE DATABASE slow; USE slow;
    CREATE TABLE large (id INT PRIMARY KEY, digest JSON);
    INSERT INTO large WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < 999)
      SELECT id, CONCAT('[', REPEAT('1,', 20000), '1]') FROM n`);
    using watcher = await replica.connect('operator');
    const isChecksumming = async (): Promise<boolean> =>
      (await value<number>(
        watcher,
        "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO LIKE 'SELECT /*+%large%'",
      )) > 0;
    const reported: string[] = [];
    const backup = backUp(t.signal, (text) => reported.push(text));
    await waitFor('the checksum', isChecksumming, 300_000, 100);
    const before = reported.length;
    await asRoot(primary, 'ALTER TABLE slow.large DROP digest');
    await waitFor('the checksum to give way', async () => !(await isChecksumming()));
    await backup;
    const again = reported.slice(before).filter((text) => text.startsWith('computing'));
    // Exactly one checksum must be computed again. This shows that the first attempt was aborted
    // instead of making the DDL wait.
    assert.equal(again.length, 1, again.join('; '));
    await replicated('DROP DATABASE slow');
  },
);

slowTest(
  'the temporary mysqld for backups has its tmpdir next to its data directory',
  LIMIT,
  async ({ signal }) => {
    const own = memberDirectory(join(directory, 'sorting'));
    await makeData(own.data, { mysqld, signal });
    const server = await startPrivateMysqld({ mysqld, directory: own, signal });
    const [row] = await server.query('SELECT COALESCE(@@innodb_tmpdir, @@tmpdir) AS path');
    await server.kill();
    assert.equal(row?.['path'], join(own.root, 'private-mysqld.tmp'));
  },
);

slowTest(
  'the binlog download detects a full disk and stops by itself, even while no downloaded file is being parsed',
  LIMIT,
  async (t) => {
    let isFull = false;
    const stream = new Stream({
      mysqlbinlog,
      member: primary,
      access,
      without: new Map(),
      prefix: join(directory, 'unparsed-'),
      isDiskFull: () => isFull,
    });
    t.after(() => stream.stop());
    const hasWritten = async (): Promise<boolean> =>
      readdirSync(directory).some((name) => name.startsWith('unparsed-'));
    await waitFor('a binlog', hasWritten);
    assert.equal(stream.ending, undefined);
    isFull = true;
    await waitFor('the end of the stream', async () => stream.ending !== undefined);
  },
);

slowTest(
  'the backup process stops streaming binlogs when a downloaded binlog file is corrupt',
  LIMIT,
  async () => {
    const dumps =
      "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND LIKE 'Binlog%'";
    using watcher = await replica.connect('operator');
    await waitFor('the stream', async () => (await value(watcher, dumps)) === 1);
    const damaged = `${archive.nextPrefix('mysql-1')}binlog.000001`;
    clearInterval(polling);
    writeFileSync(damaged, Buffer.alloc(500));
    await assert.rejects(follower.poll(), /is corrupt at offset 4/);
    // Keep logging statements, because the replica detects a disconnected binlog client only when it
    // sends an event.
    await waitFor('the end of the stream', async () => {
      await replicated('DROP TABLE IF EXISTS shop.nothing');
      return (await value(watcher, dumps)) === 0;
    });
    rmSync(damaged);
    polling = setInterval(() => archive.poll(), 200);
    await follower.poll();
  },
);

test(
  'backup verification fails if the restored backup differs from the live data, and names the objects that differ',
  LIMIT,
  async (t) => {
    const backup = backUp(t.signal, (text) => {
      if (!text.startsWith('restoring')) return;
      void diverge(`UPDATE ${ODD}.${ODD} SET secret = 2; ALTER TABLE orders ADD INDEX (total);
      ALTER VIEW totals AS SELECT 0 AS total; ALTER PROCEDURE clear SQL SECURITY INVOKER;
      DROP TRIGGER doubled; ALTER EVENT nightly DO DO 1; CREATE DATABASE extra;
      ALTER USER 'o''neil' IDENTIFIED BY 'other'; REVOKE reader FROM app;
      REVOKE SELECT (total) ON orders FROM reader`);
    });
    await assert.rejects(backup, {
      message:
        'Backup verification failed: the restored backup differs from the live data in account `app`@`%`, ' +
        "account `o'neil`@`%`, account `reader`@`%`, database `extra`, event `shop`.`nightly`, " +
        'routine `shop`.`clear`, table `a.b ``?``; é`.`a.b ``?``; é`, table `shop`.`orders`, ' +
        'trigger `shop`.`doubled`, view `shop`.`totals`. The backup is discarded and ' +
        'retried.',
    });
  },
);

test(
  'a backup is refused if a MyISAM table has rows, even if those rows exist only on the primary',
  LIMIT,
  async (t) => {
    // Simulate a stored MyISAM table, whose rows the replica lost in a re-seed.
    await primary.stop();
    const old = await startPrivateMysqld({
      mysqld,
      directory: primary.directory,
      signal: t.signal,
    });
    await old.query('CREATE TABLE shop.legacy (id INT PRIMARY KEY) ENGINE=MyISAM');
    await old.query('INSERT INTO shop.legacy VALUES (1)');
    await old.query("ALTER USER 'root'@'localhost' IDENTIFIED BY ?", [passwords.root]);
    await old.stop();
    await primary.start();
    await asRoot(primary, 'SET GLOBAL offline_mode = OFF, GLOBAL read_only = OFF');
    await waitFor('both members', () => follower.poll().then(() => follower.isWhole), 60_000, 200);
    await assert.rejects(backUp(t.signal), {
      message:
        'Cannot back up `shop`.`legacy` (MyISAM) on mysql-0: full backups include only ' +
        'InnoDB tables. Convert each table with ALTER TABLE … ENGINE=InnoDB. The backup is ' +
        'retried automatically.',
    });
  },
);
