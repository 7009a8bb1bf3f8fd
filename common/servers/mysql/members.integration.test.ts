import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { openReplication, value, untilCommitHangs } from '../../../testing/harness/replication.ts';
import { type TestMember, startMembers, testPrograms } from '../../../testing/harness/servers.ts';
import { USERS } from '../../names.ts';
import { run } from '../../system/run.ts';
import { supervisorClient } from './client.ts';
import { makeData } from './initialize.ts';

const LIMIT = { timeout: 120_000 };
const cluster = await startMembers({ count: 2, settings: { members: 3 } });
const [primary, replica] = cluster.members as readonly [TestMember, TestMember];
after(() => cluster.stop());

/** Resets the members to a primary and its replica, whatever state the previous test left. */
beforeEach(async () => {
  for (const member of cluster.members) {
    if (member.pid === 0) await member.start();
    await member.run('STOP REPLICA', 'RESET REPLICA ALL');
  }
  await openReplication(cluster.members);
  await primary.run(
    'DROP TABLE IF EXISTS holdfast.note',
    'CREATE TABLE holdfast.note (id INT PRIMARY KEY, text VARCHAR(100))',
  );
  // Wait for the table to replicate, because a test may stop the applier before reading it.
  await replica.run(`DO WAIT_FOR_EXECUTED_GTID_SET('${await executed(primary)}', 10)`);
}, LIMIT);

async function ask<T>(member: TestMember, query: string): Promise<T> {
  using connection = await member.connect('operator');
  return await value<T>(connection, query);
}

const notes = (member: TestMember): Promise<string | null> =>
  ask(member, 'SELECT GROUP_CONCAT(text ORDER BY id) FROM holdfast.note');

/** Starts a commit that hangs waiting for a semi-sync acknowledgment. */
async function hangCommit(account: 'migration' | 'operator' = 'migration') {
  await replica.run('STOP REPLICA IO_THREAD');
  const port = account === 'operator' ? 'admin' : 'normal';
  const client = await primary.connect(account, { port });
  const outcome = client.query("INSERT INTO holdfast.note VALUES (1, 'unacknowledged')").then(
    () => 'OK',
    () => 'closed without a response',
  );
  using observer = await primary.connect('operator');
  await untilCommitHangs(observer);
  return { outcome };
}

/** The connection ID of the session that ran the latest CLONE. */
let cloner = 0;

/** Clones the primary onto the replica. Resolves when the CLONE statement returns. */
async function clone(): Promise<void> {
  using connection = await replica.connect('operator');
  await connection.query('STOP REPLICA');
  const allow = 'SET GLOBAL clone_valid_donor_list = ?, GLOBAL super_read_only = OFF';
  await connection.query(allow, [`${primary.host}:${primary.port}`]);
  cloner = await value<number>(connection, 'SELECT CONNECTION_ID()');
  const { host, port } = primary;
  const from = [USERS.replication, host, port, cluster.passwords.replication];
  await connection.query('CLONE INSTANCE FROM ?@?:? IDENTIFIED BY ?', from);
}

const cloneMark = (name: string): boolean => existsSync(join(replica.dataDir, '#clone', name));

/**
 * Starts a CLONE that pauses once it has removed the replica's old data and GTIDs, so that it
 * cannot finish before the test interrupts it. The next restart resets the delay.
 * @returns a promise for the end of the CLONE statement
 */
async function halfClone(): Promise<{ cloned: Promise<unknown> }> {
  await replica.run('SET GLOBAL clone_delay_after_data_drop = 3600');
  const cloned = clone().catch(() => undefined);
  const table = join(replica.dataDir, 'holdfast', 'note.ibd');
  await waitFor(
    'CLONE to remove the old data',
    async () => !existsSync(table) && (await executed(replica)) === '',
  );
  assert.ok(cloneMark('#status_error'));
  return { cloned };
}

const copiesOfData = (): readonly string[] =>
  readdirSync(replica.directory.root).filter((name) => /^(?:data|partial)/.test(name));
const isFirstStart = (): boolean => existsSync(join(replica.dataDir, 'first-start.pid'));
const uuid = (member: TestMember): Promise<string> => ask(member, 'SELECT @@server_uuid');
const executed = (member: TestMember): Promise<string> =>
  ask(member, 'SELECT @@global.gtid_executed');
const relayLogs = (member: TestMember): readonly string[] =>
  readdirSync(member.dataDir).filter((name) => name.startsWith('relay'));

test(
  'sigterm-ok: on a plain SIGTERM, mysqld returns OK for a commit that no replica acknowledged',
  LIMIT,
  async () => {
    const { outcome } = await hangCommit();
    const ended = primary.kill('SIGTERM');
    assert.equal(await outcome, 'OK');
    assert.equal(await notes(replica), null);
    await ended;
  },
);

test(
  'sigterm-ok: a graceful stop does not return OK for a commit that no replica acknowledged',
  LIMIT,
  async () => {
    const { outcome } = await hangCommit();
    assert.equal(await primary.stop(), 'ended');
    assert.equal(await outcome, 'closed without a response');
    await primary.start();
    assert.equal(await notes(primary), 'unacknowledged');
  },
);

test(
  "sigterm-ok: during a graceful stop, a client on mysqld's admin port gets no OK for a commit that no replica acknowledged",
  LIMIT,
  async () => {
    const { outcome } = await hangCommit('operator');
    assert.equal(await primary.stop(), 'ended');
    assert.equal(await outcome, 'closed without a response');
  },
);

test('the close_clients script kills the remaining sessions even if one KILL fails because its session has already ended', async () => {
  const client = `${supervisorClient((await testPrograms()).mysql)} --port=${primary.adminPort}`;
  const env = {
    MYSQL_PWD: cluster.passwords.supervisor,
    MYSQL_REPLICATION_USER: USERS.replication,
  };
  /** Runs close_clients with an extra KILL of a nonexistent session before the real ones. */
  const closeWith = (call: string) =>
    run(
      [
        'sh',
        '-c',
        `query() { s=$1; shift; [ $# -eq 0 ] || s="KILL 999999; $s"; ${client} ${call}; }; . "$1"; close_clients`,
        'sh',
        join(import.meta.dirname, 'close-clients.sh'),
      ],
      { env },
    );
  using session = await primary.connect('operator');

  // Pass --force before -e. In that order, the mysql client ignores --force and stops at the KILL
  // of the nonexistent session, so close_clients must report a failure.
  await assert.rejects(closeWith('"$@" -e "$s"'));
  await session.query('DO 1');

  await closeWith('-e "$s" "$@"');
  await assert.rejects(session.query('DO 1'));
});

test(
  'a frozen mysqld is killed on stop, and can start again even if another process now has its old PID',
  LIMIT,
  async () => {
    await primary.freeze();
    assert.equal(await primary.stop(), 'refused');
    const lock = `${primary.directory.socket}.lock`;
    writeFileSync(lock, `${process.pid}\n`, { flag: 'r+' });
    await primary.start();
    assert.equal(await ask<number>(primary, 'SELECT @@offline_mode'), 1);
  },
);

test(
  'recovered-away: writes that a replica acknowledged but did not apply survive kill -9',
  LIMIT,
  async () => {
    await replica.run('STOP REPLICA SQL_THREAD');
    await primary.run("INSERT INTO holdfast.note VALUES (1, 'acknowledged')");
    await Promise.all([replica.kill('SIGKILL'), primary.kill('SIGKILL')]);
    await replica.start();
    assert.equal(await notes(replica), null);
    await replica.run('START REPLICA SQL_THREAD');
    await waitFor('the relay log', async () => (await notes(replica)) === 'acknowledged');
  },
);

test(
  'a member gets a new server_uuid after a CLONE, and keeps its old binlogs',
  LIMIT,
  async () => {
    const before = await uuid(replica);
    await replica.run('STOP REPLICA', 'SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF');
    await replica.run("INSERT INTO holdfast.note VALUES (9, 'an errant transaction')");
    assert.notDeepEqual(relayLogs(replica), []);
    await replica.stop();
    await replica.start();
    await clone();
    assert.deepEqual(await replica.ended, [16, null]);
    await replica.start();

    assert.deepEqual(relayLogs(replica), [], 'those of the old data are gone');
    assert.equal(replica.prepared.reseeded, true);
    assert.notEqual(await uuid(replica), before);
    assert.equal(await executed(replica), await executed(primary));
    const kept = readdirSync(join(replica.directory.binlogsKept, before)).map((name) =>
      readFileSync(join(replica.directory.binlogsKept, before, name), 'latin1'),
    );
    assert.ok(kept.some((content) => content.includes('an errant transaction')));
    assert.match(replica.prepared.events.join(), /retains binary logs .*files: \d/);

    const after = await uuid(replica);
    await replica.stop();
    await replica.start();
    assert.equal(replica.prepared.reseeded, false);
    assert.equal(await uuid(replica), after);
  },
);

test(
  'crash recovery after a CLONE does not bring back InnoDB pages from before the CLONE',
  LIMIT,
  async () => {
    const fill = (text: string) =>
      replica.run(
        'SET GLOBAL super_read_only = OFF',
        'CREATE TABLE holdfast.page (id INT PRIMARY KEY, text VARCHAR(3000))',
        `INSERT INTO holdfast.page WITH RECURSIVE n (i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 1000)
        SELECT i, REPEAT('${text}', 1000) FROM n`,
      );
    // Create the table both before and after the CLONE, so that the two tables get the same
    // tablespace ID. The old table's pages have higher LSNs, so crash recovery could mistake them for
    // newer versions of the new table's pages.
    await fill('old');
    await replica.run('UPDATE holdfast.page SET text = UPPER(text)');
    await replica.run('FLUSH TABLES holdfast.page FOR EXPORT');
    await clone();
    await replica.ended;
    await replica.start();
    await fill('new');
    await replica.kill('SIGKILL');
    await replica.start();
    assert.equal(
      await ask(replica, "SELECT COUNT(*) FROM holdfast.page WHERE text LIKE 'new%'"),
      1000,
    );
  },
);

test(
  'reissued-gtid: a member killed right after a CLONE restarts with a new server_uuid',
  LIMIT,
  async () => {
    const before = await uuid(replica);
    const cloned = clone().catch(() => undefined);
    const isComplete = (): boolean => cloneMark('#status_fix') && !cloneMark('#status_error');
    await waitFor('CLONE to be complete', isComplete);
    await replica.kill('SIGKILL');
    await cloned;
    await replica.start();
    assert.notEqual(await uuid(replica), before);
    assert.equal(await executed(replica), await executed(primary));
  },
);

test(
  'half-cloned: a member discards cloned data at startup if CLONE left an error status file, even if CLONE also recorded success',
  LIMIT,
  async () => {
    const before = await uuid(replica);
    await clone();
    await replica.ended;
    writeFileSync(join(replica.dataDir, '#clone', '#status_error'), '');
    await replica.start();
    assert.match(replica.prepared.events.join(), /a CLONE was interrupted/);
    assert.notEqual(await uuid(replica), before);
    assert.equal(await executed(replica), '');
  },
);

test(
  'half-cloned: a member killed during its first start after a CLONE restarts empty',
  LIMIT,
  async () => {
    for (const delayMs of [0, 300]) {
      const before = await uuid(replica);
      await clone();
      await replica.ended;
      const starting = replica.start().catch(() => undefined);
      await waitFor('its first start', async () => replica.pid !== 0, 20_000, 1);
      assert.ok(isFirstStart());
      await sleep(delayMs);
      const wasFirst = isFirstStart();
      await replica.kill('SIGKILL');
      await starting;
      if (replica.pid === 0) await replica.start();
      if (wasFirst) assert.equal(await executed(replica), '', `killed after ${delayMs} ms`);
      assert.notEqual(await uuid(replica), before);
    }
    assert.deepEqual(copiesOfData(), ['data']);
  },
);

test(
  'half-cloned: mysqld accepts no connections during its first start after a CLONE',
  LIMIT,
  async () => {
    await primary.run("INSERT INTO holdfast.note VALUES (1, 'copied')");
    // Set the donor's replication source to the unreachable host that a failover uses to detach
    // replicas. CLONE copies that setting, and the cloned member must still start.
    const source = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'fenced.invalid'";
    await primary.run(source, `${source} FOR CHANNEL 'epoch'`);
    await clone();
    await replica.ended;
    const serving = replica.start();
    await waitFor('its first start', isFirstStart);
    const responses: string[] = [];
    while (isFirstStart()) {
      const which = responses.length % 2 === 0 ? 'admin' : 'normal';
      responses.push(
        await replica.connect('operator', { port: which }).then(
          (connection) => (connection.destroy(), `${which} port answers`),
          (error: unknown) => (error as NodeJS.ErrnoException).code ?? '',
        ),
      );
      await sleep(5);
    }
    await serving;
    // Ignore the last attempt, which may have reached the restarted server.
    assert.deepEqual([...new Set(responses.slice(0, -1))], ['ECONNREFUSED']);
    assert.ok(responses.length > 10, `${responses.length} answers`);
    assert.equal(await notes(replica), 'copied');
    const log = join(replica.directory.root, '..', `${replica.name}.log`);
    assert.doesNotMatch(readFileSync(log, 'utf8'), /\[ERROR\] .*(?:relay log|connection metadata)/);
  },
);

test('a member killed during a CLONE starts empty, with a new server_uuid', LIMIT, async () => {
  const before = await uuid(replica);
  const { cloned } = await halfClone();
  await replica.kill('SIGKILL');
  await cloned;
  await replica.start();
  assert.notEqual(await uuid(replica), before);
  assert.equal(await executed(replica), '');
  assert.deepEqual(copiesOfData(), ['data']);
  await clone();
  await replica.ended;
  await replica.start();
  assert.equal(await executed(replica), await executed(primary));
});

test(
  'reissued-gtid: a member gets a new server_uuid even after a failed CLONE',
  LIMIT,
  async () => {
    // Restart the replica so that its binlogs are hard-linked into binlogs-kept, which happens at
    // startup.
    await replica.stop();
    await replica.start();
    const before = await uuid(replica);
    const { cloned } = await halfClone();
    await primary.kill('SIGKILL');
    await replica.run(`KILL ${cloner}`);
    await cloned;
    await waitFor('its failure', () => !cloneMark('#status_error'));
    await replica.kill('SIGKILL');
    await replica.start();
    assert.equal(replica.prepared.reseeded, true);
    assert.notEqual(await uuid(replica), before);
  },
);

test(
  'a member opens all tables with foreign keys at startup, so that InnoDB loads the constraints',
  LIMIT,
  async () => {
    using root = await primary.connectAsRoot();
    await root.query(`CREATE DATABASE shop; USE shop; SET foreign_key_checks = 0;
    CREATE TABLE parent (id INT PRIMARY KEY);
    CREATE TABLE \`it's \`\`é\` (id INT, FOREIGN KEY (id) REFERENCES parent (id));
    CREATE TABLE orphan (id INT, FOREIGN KEY (id) REFERENCES missing (id),
      FOREIGN KEY (id) REFERENCES nowhere.missing (id))`);
    await primary.stop();
    await primary.start();
    using operator = await primary.connect('operator');
    const [open] = await operator.query<RowDataPacket[]>('SHOW OPEN TABLES FROM shop');
    assert.deepEqual(open.map((row) => String(row['Table'])).sort(), [
      "it's `é",
      'orphan',
      'parent',
    ]);
  },
);

test("a failed initialization reports mysqld's reason and a remedy", async () => {
  const { mysqld } = await testPrograms();
  const directory = temporaryDirectory('holdfast-initialize-');
  const env = { ...mysqld.env, TMPDIR: join(directory, 'missing') };
  await assert.rejects(makeData(join(directory, 'data'), { mysqld: { ...mysqld, env } }), {
    name: 'Problem',
    code: 'START_FAILED',
    message: /^Initializing a MySQL data directory failed: .*\/missing.*\nCheck that /,
  });
});

test(
  'a member refuses to start on a data directory from another MySQL release series',
  LIMIT,
  async () => {
    await replica.kill('SIGKILL');
    const file = join(replica.dataDir, 'mysql_upgrade_history');
    const history = readFileSync(file, 'utf8');
    writeFileSync(file, history.replaceAll(/"version":"\d+\.\d+/g, '"version":"8.3'));
    const message = /holds data of MySQL 8\.3\..*--data.*npx holdfast reset/;
    await assert.rejects(replica.start(), { name: 'Problem', message });
    writeFileSync(file, history);
  },
);
