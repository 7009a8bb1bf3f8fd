import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { afterEach, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { takeDown, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { untilState } from '../../testing/harness/replication.ts';
import { errantPromiserOf } from '../mysql/status/status.ts';
import { suspendEviction } from '../testing/eviction.ts';
import { cluster, operator } from '../testing/shared-cluster.ts';
import { clientOf } from '../testing/status.ts';
import type { MemberView, OperatorView } from '../view.ts';

const client = await clientOf(operator);
let primary = await waitUntilHealthy(operator);
let replicas: readonly string[] = [];
const connections: Connection[] = [];

async function kept(opening: Promise<Connection>, ...statements: string[]): Promise<Connection> {
  const connection = await opening;
  connections.push(connection);
  for (const statement of statements) await connection.query(statement);
  return connection;
}
const root = (member: string, ...statements: string[]): Promise<Connection> =>
  kept(cluster.member(member).connectAsRoot(), 'SET ROLE ALL', 'USE holdfast', ...statements);
const app = (...statements: string[]): Promise<Connection> =>
  kept(
    cluster.member(primary).connect('migration', { port: 'normal', database: 'holdfast' }),
    ...statements,
  );
const inBackground = (connection: Connection, sql: string): Promise<unknown> =>
  connection.query(sql).catch(() => undefined);

const memberIn = ({ members }: OperatorView, name: string): MemberView =>
  members.find((member) => member.name === name) ?? assert.fail(`no ${name}`);

/** Waits until the status reports exactly one blocker, with this kind and session. */
const blockedBy = (kind: string, session: number | null): Promise<OperatorView> =>
  client.statusWhen(`a blocker ${kind} ${session}`, (status) => {
    const { blockers = [] } = memberIn(status, primary);
    return (
      status.situation === 'blocked' &&
      blockers.length === 1 &&
      blockers[0]?.kind === kind &&
      blockers[0].session === session
    );
  });

async function healthy(): Promise<void> {
  const status = await client.statusWhen('healthy', ({ situation }) => situation === 'healthy');
  primary = status.primary ?? '';
  replicas = status.members.map(({ name }) => name).filter((name) => name !== primary);
}

before(async () => {
  await app(
    'CREATE TABLE note (id INT PRIMARY KEY, text VARCHAR(50))',
    'CREATE TABLE bulk (id INT PRIMARY KEY)',
    "INSERT INTO note VALUES (1, '')",
  );
  await healthy();
});
afterEach(async () => {
  for (const connection of connections.splice(0)) connection.destroy();
  await client.order('/resume');
  await healthy();
});

test('the status names the session that holds the global read lock, and suggests a command that kills that session', async () => {
  const { threadId: session } = await root(primary, 'FLUSH TABLES WITH READ LOCK');
  const { decision } = await blockedBy('global-read-lock', session);
  assert.match(
    decision?.reason ?? '',
    new RegExp(
      `^writes on ${primary} are blocked: session ` +
        `${session} \\(root@localhost, idle for \\d+ s\\) holds the global read lock`,
    ),
  );
  assert.match(decision?.remedy ?? '', new RegExp(`npx holdfast kill ${primary} ${session} `));
  assert.match(await client.metrics(), /^holdfast_operator_writes_blocked 1$/m);
  assert.equal((await client.order('/kill', { member: primary, session })).ok, true);
  await app("UPDATE note SET text = 'free'");
  await healthy();
  assert.match(await client.metrics(), /^holdfast_operator_writes_blocked 0$/m);
});

test('the operator refuses to kill a session if it is internal to the cluster, or if its ID is unknown or malformed', async () => {
  const own = await kept(cluster.member(primary).connect('operator'));
  const refusal = async (member: unknown, session: unknown): Promise<string> =>
    (await client.order('/kill', { member, session })).text;
  assert.match(await refusal(primary, own.threadId), /is an internal session of the cluster/);
  assert.match(await refusal(primary, 999_999), /does not exist/);
  assert.match(await refusal(primary, '1 OR 1'), /must be a connection ID/);
  assert.match(
    await refusal('mysql-9', 1),
    /Unknown member. The members are mysql-0, mysql-1, mysql-2/,
  );
  await own.query('SELECT 1');
});

test('the status names the holder of LOCK TABLES, and masks control characters in the table name', async () => {
  const table = '`a\u001b[2Jb`';
  const { threadId } = await app(
    `CREATE TABLE ${table} (id INT PRIMARY KEY)`,
    `LOCK TABLES ${table} READ`,
  );
  const { decision } = await blockedBy('table-lock', threadId);
  assert.match(decision?.reason ?? '', /holds a table lock on holdfast\.a\?\[2Jb$/);
});

test('when sessions queue for a metadata lock, the status names the idle transaction that holds the lock as the blocker', async () => {
  const idle = await app('BEGIN', 'SELECT * FROM note');
  const altered = inBackground(await app(), 'ALTER TABLE note ADD COLUMN extra INT');
  await blockedBy('metadata-lock', idle.threadId);
  const written = inBackground(await app(), "UPDATE note SET text = 'queued'");
  await client.statusWhen('two waiting sessions', ({ decision }) =>
    /in a transaction for \d+ s\) holds a metadata lock on holdfast\.note, with 2 sessions waiting$/.test(
      decision?.reason ?? '',
    ),
  );
  await idle.query('COMMIT');
  await Promise.all([altered, written]);
});

test("the status reports a long query that blocks a FLUSH, without showing the query's text", async () => {
  const slow = await app();
  void inBackground(slow, "SELECT 'hunter2', SLEEP(60) FROM note");
  await untilState(await app(), 'User sleep');
  const flushed = inBackground(await root(primary), 'FLUSH LOCAL TABLES WITH READ LOCK');
  const status = await blockedBy('metadata-lock', slow.threadId);
  assert.match(status.decision?.reason ?? '', /running SELECT for \d+ s/);
  assert.doesNotMatch(JSON.stringify(status), /hunter2/);
  await client.order('/kill', { member: primary, session: slow.threadId });
  await flushed;
});

test('the status reports the session that holds a row lock, even after the statement waiting for the lock has timed out', async () => {
  const holder = await app('BEGIN', "UPDATE note SET text = 'held'");
  const writer = await app('SET innodb_lock_wait_timeout = 60');
  const written = inBackground(writer, "UPDATE note SET text = 'late'");
  await blockedBy('row-lock', holder.threadId);
  await app(`KILL QUERY ${writer.threadId}`);
  await written;
  const { situation, decision } = await client.statusWhen(
    'no waiter',
    (status) => (memberIn(status, primary).blockers?.[0]?.waiting ?? 0) === 0,
  );
  assert.equal(situation, 'blocked');
  assert.match(decision?.reason ?? '', /holds row locks in holdfast\.note$/);
});

test('finds the holder of a row lock although the waiting statement has an emoji', async () => {
  const holder = await app('BEGIN', "UPDATE note SET text = 'held'");
  const writer = await app('SET innodb_lock_wait_timeout = 60');
  const written = inBackground(writer, "UPDATE note SET text = '😀'");
  await blockedBy('row-lock', holder.threadId);
  await holder.query('ROLLBACK');
  await written;
});

test('a frozen replica gets an event, and another when it responds again', async () => {
  const replica = cluster.member(replicas[0] ?? '');
  const recorded = (wanted: string) =>
    client.statusWhen(wanted, ({ events }) =>
      events.some(({ code, member }) => code === wanted && member === replica.name),
    );
  await replica.freeze();
  try {
    await recorded('MEMBER_UNRESPONSIVE');
  } finally {
    await replica.thaw();
  }
  await recorded('MEMBER_RESPONDS');
});

test('an open transaction, a slow query and a wait in GET_LOCK are not reported as blocking writes', async () => {
  await app('BEGIN', "UPDATE note SET text = 'open'", "SELECT GET_LOCK('job', 0)");
  const waited = inBackground(await app(), "SELECT GET_LOCK('job', 3)");
  await app('SELECT SLEEP(3) FROM note');
  assert.deepEqual(memberIn(await client.status(), primary).blockers, []);
  await waited;
});

test('reports that max_connections is reached, and which account has the most connections', async () => {
  const admin = await root(primary, 'SET GLOBAL max_connections = 30');
  try {
    const first = await app();
    await sleep(1100);
    await assert.rejects(
      async () => {
        for (;;) await app();
      },
      { errno: 1040 },
    );
    const { decision } = await blockedBy('connections', first.threadId);
    assert.match(
      decision?.reason ?? '',
      /max_connections \(30\) is reached.*holdfast_migration@127\.0\.0\.1 has \d+ connections/,
    );
  } finally {
    await admin.query('SET GLOBAL max_connections = 300');
  }
});

test('the status reports blocked writes when the primary has transaction_read_only = ON', async () => {
  const admin = await root(primary, 'SET GLOBAL transaction_read_only = ON');
  await blockedBy('read-only', null);
  await admin.query('SET GLOBAL transaction_read_only = OFF');
});

test('the status reports blocked writes after ALTER DATABASE sets READ ONLY = 1', async () => {
  const admin = await app('ALTER DATABASE holdfast READ ONLY = 1');
  await blockedBy('read-only', null);
  await admin.query('ALTER DATABASE holdfast READ ONLY = 0');
});

test('reports a blocking prepared XA transaction, which has no session', async () => {
  const owner = await app(
    "XA START 'x'",
    "UPDATE note SET text = 'xa'",
    "XA END 'x'",
    "XA PREPARE 'x'",
  );
  const altered = inBackground(await app(), "ALTER TABLE note COMMENT 'later'");
  const { decision } = await blockedBy('metadata-lock', null);
  await owner.query("XA COMMIT 'x'");
  assert.match(decision?.remedy ?? '', /XA RECOVER/);
  await altered;
});

test("the status reports a member's full disk", async (t) => {
  const admin = await root(primary, 'CREATE DATABASE cramped');
  const directory = join(cluster.member(primary).dataDir, 'cramped');
  const isMounted =
    spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=256k', 'tmpfs', directory]).status === 0;
  try {
    if (!isMounted) return t.skip('needs the privilege to mount a tmpfs');
    await admin.query('CREATE TABLE cramped.t (id INT PRIMARY KEY, b LONGBLOB)');
    await assert.rejects(admin.query("INSERT INTO cramped.t VALUES (1, REPEAT('x', 1e6))"), {
      errno: 1114,
    });
    assert.match(
      (await blockedBy('disk', null)).decision?.remedy ?? '',
      /^Free space on the volume/,
    );
  } finally {
    await admin.query('DROP TABLE IF EXISTS cramped.t');
    if (isMounted) spawnSync('umount', ['--lazy', directory]);
    await admin.query('DROP DATABASE cramped');
  }
});

test('while the operator is paused, the status reports a commit that no replica acknowledges', async () => {
  await client.order('/pause');
  for (const replica of replicas) await root(replica, "STOP REPLICA IO_THREAD FOR CHANNEL ''");
  const writer = await app();
  const written = inBackground(writer, "UPDATE note SET text = 'hangs'");
  const { decision } = await blockedBy('commit', writer.threadId);
  assert.match(
    decision?.reason ?? '',
    /commits wait for a replica's acknowledgment.*the operator is paused$/,
  );
  assert.match(decision?.remedy ?? '', /npx holdfast resume/);
  for (const replica of replicas) await root(replica, "START REPLICA IO_THREAD FOR CHANNEL ''");
  await written;
});

test('the status shows the sync latency and the group size of each replica', async () => {
  const writer = await app();
  // Keep writing, because syncs before the operator's first poll are not measured.
  using _writes = setInterval(
    () => void inBackground(writer, 'UPDATE note SET text = UUID()'),
    100,
  );
  const status = await client.statusWhen('measured syncs', (now) =>
    replicas.every((name) => {
      const sync = memberIn(now, name).relayLogSync;
      return sync?.usesProxy === true && (sync.latencyMs ?? 0) > 0 && (sync.groupSize ?? 0) > 0;
    }),
  );
  assert.equal(memberIn(status, primary).relayLogSync, null);
});

test('a replica with a stopped receiver thread shows no lag until the primary commits a transaction', async () => {
  const [replica = ''] = replicas;
  await client.order('/pause');
  await root(replica, "STOP REPLICA IO_THREAD FOR CHANNEL ''");
  const silent = await client.statusWhen(
    'silence',
    (status) => (memberIn(status, replica).heardSeconds ?? 0) > 1,
  );
  assert.equal(memberIn(silent, replica).lagSeconds, 0);
  await app("UPDATE note SET text = 'unreceived'");
  await client.statusWhen('lag', (status) => (memberIn(status, replica).lagSeconds ?? 0) > 1);
});

test('the status shows the lag of a replica whose applier is blocked, and names the blocking session', async (t) => {
  suspendEviction(t);
  const [replica = '', other = ''] = replicas;
  const { threadId: session } = await root(replica, 'LOCK TABLES note READ');
  await app('ALTER TABLE note ADD INDEX by_text (text)');
  const status = await client.statusWhen(
    'lag',
    (now) => (memberIn(now, replica).lagSeconds ?? 0) >= 5,
  );
  const { applying, blockers } = memberIn(status, replica);
  assert.equal(status.situation, 'degraded');
  assert.deepEqual([applying?.statement, applying?.tables], ['ALTER TABLE', ['holdfast.note']]);
  assert.deepEqual(
    blockers?.map((one) => [one.kind, one.session]),
    [['table-lock', session]],
  );
  assert.equal(memberIn(status, other).lagSeconds, 0);
  assert.match(
    await client.metrics(),
    new RegExp(
      `^holdfast_operator_replication_lag_seconds{member="${replica}"} ([5-9]|\\d\\d)`,
      'm',
    ),
  );
  assert.equal((await client.order('/kill', { member: replica, session })).ok, true);
  await healthy();
});

test('while the operator is paused, the status reports that the primary has read_only = ON', async () => {
  await client.order('/pause');
  const admin = await root(primary, 'SET GLOBAL read_only = ON');
  const { situation } = await client.statusWhen(
    'the cause',
    ({ decision }) =>
      decision?.reason?.endsWith(`read_only is ON on ${primary}; the operator is paused`) === true,
  );
  assert.notEqual(situation, 'healthy');
  await admin.query('SET GLOBAL read_only = OFF');
});

test('the status and metrics show that a member is marked as having errant transactions', async () => {
  const [errant = ''] = replicas;
  // Pause the operator, so that it does not repair the member that this test marks as errant.
  await client.order('/pause');
  const { serverUuid } = memberIn(await client.status(), errant);
  await root(
    errant,
    `CHANGE REPLICATION SOURCE TO SOURCE_USER = '${errantPromiserOf(serverUuid ?? '')}' FOR CHANNEL 'epoch'`,
  );
  await client.statusWhen('the mark', (status) => memberIn(status, errant).markedErrant === true);
  assert.match(
    await client.metrics(),
    new RegExp(`^holdfast_operator_errant{member="${errant}"} 1$`, 'm'),
  );
});

test('if the primary fails while the replicas are applying a transaction, the status reports how many rows each replica has applied', async () => {
  // Lock `note` on both replicas, so that their appliers block at the UPDATE below, after inserting
  // 900 rows. Use the operator's account, because a failover does not kill that account's sessions.
  for (const replica of replicas) {
    await kept(cluster.member(replica).connect('operator'), 'LOCK TABLES holdfast.note READ');
  }
  await app(
    'BEGIN',
    `INSERT INTO bulk WITH RECURSIVE n (i) AS
    (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 900) SELECT i FROM n`,
    "UPDATE note SET text = 'last'",
    'COMMIT',
  );
  await takeDown(cluster, cluster.member(primary));
  const progress = (replica: string): RegExp =>
    new RegExp(
      `${replica} [^;]*has been applying ` +
        '[\\da-f-]{36}:\\d+ for \\d+ s \\(row changes on holdfast\\.bulk, holdfast\\.note, ' +
        '900 rows so far\\), with 1 transaction left',
    );
  await client.statusWhen(
    'their progress',
    (status) =>
      status.primary === null &&
      replicas.every((replica) => progress(replica).test(status.decision?.reason ?? '')),
  );
  for (const connection of connections.splice(0)) connection.destroy();
  cluster.down.clear();
});
