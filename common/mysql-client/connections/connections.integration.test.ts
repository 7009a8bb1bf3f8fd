import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { pipeline } from 'node:stream';
import { after, beforeEach, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { openReplication, value } from '../../../testing/harness/replication.ts';
import { type TestMember, startMembers } from '../../../testing/harness/servers.ts';
import type { Endpoint } from '../../mysql/members.ts';
import { USERS } from '../../names.ts';
import { startMachine } from '../testing/remote-machine.ts';
import { askStatus, waitForPromotion } from '../topology/status.ts';
import { Pool, type PoolOptions, type Results } from './connections.ts';

const LIMIT = { timeout: 30_000 };
const cluster = await startMembers({ count: 1 });
const [member] = cluster.members as readonly [TestMember];
const login = { user: USERS.service, password: cluster.passwords.service };
let pool: Pool;

await openReplication(cluster.members);
beforeEach(() => open({ size: 2 }));
after(async () => {
  pool.close();
  await cluster.stop();
});

function open(options: PoolOptions, selectMs = 0, at: Endpoint = member): void {
  (pool as Pool | undefined)?.close();
  const { host, port } = at;
  pool = new Pool({ member: { name: member.name, host, port }, selectMs, ...login }, options);
}
const run = (sql: string, deadlineMs = 2000, signal?: AbortSignal): Promise<Results> =>
  pool.run(sql, [], { deadlineMs, ...(signal && { signal }) });
async function id(): Promise<unknown> {
  const { sets } = await run('SELECT CONNECTION_ID() AS id');
  return sets[0]?.[0]?.['id'];
}

test('a multi-statement packet returns one result set per SELECT', LIMIT, async () => {
  const sql = 'SELECT ? AS a; DO 0; SELECT ? AS b UNION ALL SELECT ?';
  const { sets } = await pool.run(sql, ["it's", 1, null], { deadlineMs: 2000 });
  assert.deepEqual(sets, [[{ a: "it's" }], [{ b: 1 }, { b: null }]]);
  assert.deepEqual((await run('SELECT 1 AS a WHERE FALSE')).sets, [[]]);
});

test(
  'waitForPromotion() waits until the member records a new promotion, and returns at once if one is already recorded',
  LIMIT,
  async () => {
    const status = await askStatus(pool, 2000);
    assert.ok(status);
    await waitForPromotion(pool, status, { waitMs: 10, deadlineMs: 20_000 });
    const limits = { waitMs: 60_000, deadlineMs: 20_000 };
    const waiting = waitForPromotion(pool, status, limits);
    const waiters = "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'DO IF(@epoch%'";
    await waitFor('the wait', async () => (await run(waiters)).sets[0]?.length === 1);
    using sql = await member.connect('operator');
    await sql.query('UPDATE holdfast_operator.epoch SET epoch = epoch + 1');
    await waiting;
    await waitForPromotion(pool, status, limits);
  },
);

test('connections use autocommit even if it is globally off', LIMIT, async () => {
  using sql = await member.connect('operator');
  await sql.query('SET GLOBAL autocommit = OFF');
  try {
    assert.deepEqual((await run('SELECT @@autocommit AS a')).sets, [[{ a: 1 }]]);
  } finally {
    await sql.query('SET GLOBAL autocommit = ON');
  }
});

test('reuses a connection, except after an error', LIMIT, async () => {
  const first = await id();
  assert.equal(await id(), first);
  await assert.rejects(run("START TRANSACTION; SIGNAL SQLSTATE '45000'"), { errno: 1644 });
  assert.notEqual(await id(), first);
});

test('a hanging statement times out, and its connection is closed', LIMIT, async () => {
  await assert.rejects(run('SELECT SLEEP(10)', 150), {
    name: 'DeadlineError',
    message: /mysql-0 did not complete within 150 ms; its outcome is unknown/,
  });
  assert.deepEqual((await run('SELECT 1 AS a')).sets, [[{ a: 1 }]]);
});

test('the server aborts a SELECT that exceeds selectMs', LIMIT, async () => {
  open({ size: 1 }, 100);
  const all = 'information_schema.collations';
  const long = `SELECT COUNT(*) FROM ${all} a, ${all} b, ${all} c, ${all} d`;
  await assert.rejects(run(long, 5000), { errno: 3024 });
});

test("an aborted statement ends at once with the signal's reason", LIMIT, async () => {
  const gone = new AbortController();
  const pending = run('SELECT SLEEP(10)', 5000, gone.signal);
  setTimeout(() => gone.abort(new Error('gone')), 50);
  await assert.rejects(pending, /gone/);
  const before = AbortSignal.abort(new Error('gone before'));
  await assert.rejects(run('SELECT 1', 1000, before), /gone before/);
});

test('a call that finds no free connection waits for one within its deadline', LIMIT, async () => {
  open({ size: 1 });
  const busy = run('SELECT SLEEP(0.4)');
  await assert.rejects(run('SELECT 1', 100), { name: 'DeadlineError' });
  const order: number[] = [];
  await Promise.all(
    [1, 2, 3, 4].map(async (turn) => {
      await run('SELECT 1');
      order.push(turn);
    }),
  );
  await busy;
  assert.deepEqual(order, [1, 2, 3, 4]);
});

test('statements to a frozen member time out, on open and on new connections', LIMIT, async () => {
  await run('SELECT 1');
  await member.freeze();
  try {
    await assert.rejects(run('SELECT 1', 200), { name: 'DeadlineError' });
    await assert.rejects(run('SELECT 1', 200), { name: 'DeadlineError' });
  } finally {
    await member.thaw();
  }
  await waitFor('a response again', async () => (await run('SELECT 1')).sets.length === 1);
});

test(
  'if a caller aborts during the login, the next caller reuses the connection',
  LIMIT,
  async (t) => {
    const gone = new AbortController();
    let logins = 0;
    const relay = createServer((client) => {
      logins += 1;
      // Abort the caller in the middle of the login, as soon as the driver has responded to the
      // server's greeting.
      client.once('data', () => gone.abort(new Error('gone')));
      pipeline(client, connect(member.port, member.host), client, () => undefined);
    }).listen(0, '127.0.0.1');
    t.after(() => relay.close());
    await once(relay, 'listening');
    open({ size: 1 }, 0, { host: '127.0.0.1', port: (relay.address() as AddressInfo).port });
    await assert.rejects(run('DO 0', 20_000, gone.signal), /gone/);
    await run('DO 0', 20_000);
    assert.equal(logins, 1);
  },
);

test('does not reuse an idle connection that the server has closed', LIMIT, async () => {
  let lost = 0;
  open({ size: 2, onLost: () => (lost += 1) });
  const first = await id();
  using operator = await member.connect('operator');
  const isThere = 'SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID = ?';
  assert.equal(await value(operator, isThere, [first]), 1);
  await operator.query(`KILL ${String(first)}`);
  await waitFor('the loss to be told', () => lost === 1);
  assert.notEqual(await id(), first);
});

/**
 * Names the missing prerequisite for creating a network namespace, if any. Any other setup error
 * fails the test.
 */
function missingPrerequisite(): string | undefined {
  if (process.platform !== 'linux') return 'needs Linux network namespaces';
  if (process.getuid?.() !== 0) return 'needs root';
  const absent = ['ip', 'nsenter', 'unshare'].find((name) => spawnSync(name, ['-V']).error);
  if (absent !== undefined) return `needs the program ${absent}`;
  const env = { ...process.env, LC_ALL: 'C' };
  const addLink = ['--net', 'ip', 'link', 'add', 'probe', 'type', 'veth'];
  const { stderr } = spawnSync('unshare', addLink, { encoding: 'utf8', env });
  if (/Operation not permitted/.test(stderr)) return 'needs CAP_SYS_ADMIN and CAP_NET_ADMIN';
  return /Unknown device type|not supported/.test(stderr) ? 'needs veth in the kernel' : undefined;
}

const NAMESPACES = { ...LIMIT, skip: missingPrerequisite() };

// If a dead connection stayed in the pool, a later statement would hang on that connection.
test('closes idle connections to a machine that has lost power', NAMESPACES, async (t) => {
  const machine = await startMachine(member.port);
  t.after(machine.end);
  let lost = 0;
  open({ size: 3, onLost: () => (lost += 1) }, 0, machine);
  await Promise.all([1, 2, 3].map(() => run('SELECT SLEEP(0.1)', 5000)));
  machine.vanish();
  await waitFor('all three to be given up', () => lost === 3, 20_000);
});
