import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { requireRunning, requireStatus } from '../../platform/local/commands/running.ts';
import { localHomes } from '../../platform/local/databases/adapter.ts';
import { createOnShard } from '../../platform/maintenance/databases/placement.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { value } from './queries.ts';
import { startWriters } from './writers.ts';

const WAIT_MS = 120_000;
const DENIED = { code: 'ER_ACCESS_DENIED_ERROR' };
const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'];
const DECLARED = 'databases={blog: , shop: {shard: 1}}';
const DUMP =
  'CREATE TABLE imported (id INT PRIMARY KEY);\nINSERT INTO imported VALUES (7);\nCREATE VIEW v AS SELECT 1;\n';

/** A database-only installation, with ports for two shards. */
async function startStack(t: TestContext, ...settings: readonly string[]) {
  const first = await TestStack.create({ maxShards: 2 });
  t.after(first.discard);
  const { output: holdfast, logIn: connect } = await first.start(
    ...set('databaseOnly=true', ...settings),
  );
  const loginOf = (name: string) => first.loginOf(name);
  const refusal = async (...args: readonly string[]): Promise<string> => {
    const { code, stderr } = await first.run(...args);
    assert.notEqual(code, 0);
    return stderr;
  };
  return { first, second: first.shard(1), holdfast, refusal, loginOf, connect };
}

/**
 * Starts an installation with the database `blog` on shard 0, and adds a shard with the database
 * `shop`.
 */
async function startInstallation(t: TestContext) {
  const stack = await startStack(t, 'databases=[blog]');
  const { holdfast, loginOf } = stack;
  await holdfast('scale', 'shards=2');
  await holdfast('reload', '--set', 'mysql.shards=2', '--set', DECLARED);
  const [blog, shop] = await Promise.all([loginOf('blog'), loginOf('shop')]);
  return { ...stack, blog, shop };
}

type Installation = Awaited<ReturnType<typeof startInstallation>>;

const shardOf = async (
  { first }: Pick<Installation, 'first'>,
  connection: Connection,
): Promise<number> => {
  const offset = Number(await value(connection, 'SELECT @@port')) - first.config.basePort;
  return offset < 100 ? 0 : Math.floor(offset / 100) - 1;
};

const named = (database: string): string => `SHOW DATABASES LIKE '${database}'`;

async function routesByAccount(it: Installation): Promise<void> {
  const { first, second, blog, shop, connect } = it;
  assert.equal(blog.port, shop.port);
  assert.deepEqual([await first.query(named('shop')), await second.query(named('blog'))], [[], []]);
  const { readPort: port = 0 } = (await requireStatus(first.dataDir)).gateway ?? {};
  const logins = [blog, shop, { ...blog, port }, { ...shop, port }];
  const shards = logins.map(async (login) => shardOf(it, await connect(login)));
  assert.deepEqual(await Promise.all(shards), [0, 1, 0, 1]);

  const changing = await connect(blog);
  await changing.changeUser(shop);
  assert.equal(await shardOf(it, changing), 1);
  await (await connect(shop)).query(`KILL ${changing.threadId}`);
  await assert.rejects(changing.query('DO 0'));
  const kill = `KILL ${(await connect(shop)).threadId}`;
  await assert.rejects((await connect(blog)).query(kill), { code: 'ER_NO_SUCH_THREAD' });

  await assert.rejects(connect({ ...shop, password: String(blog.password) }), DENIED);
  await assert.rejects(connect({ ...shop, user: 'nobody' }), DENIED);
  assert.match(await it.holdfast('database', 'list'), /^blog +0 +blog@%\nshop +1 +shop@%$/m);
}

async function refusesTwoAccounts({ first, second, shop, connect }: Installation): Promise<void> {
  const twin = { ...shop, user: 'twin', password: 'twin', database: '' };
  await second.query("CREATE USER twin IDENTIFIED BY 'twin'");
  await connect(twin);
  await first.query("CREATE USER twin IDENTIFIED BY 'twin'");
  const isRefused = () =>
    connect(twin).then(
      () => false,
      (error: { code: string }) => error.code === DENIED.code,
    );
  await waitFor('a refusal', isRefused, WAIT_MS, 500);
}

async function imports(it: Installation): Promise<void> {
  const { first, holdfast, refusal, connect } = it;
  const file = join(temporaryDirectory('holdfast-'), 'dump.sql');
  writeFileSync(file, DUMP);
  assert.match(await holdfast('import', file, '--database', 'shop'), /into shop on shard 1: 1 row/);
  assert.equal(await value(await connect(it.shop), 'SELECT id FROM imported'), 7);
  await (await connect(it.shop)).query('ALTER VIEW v AS SELECT 2');
  const toFirst = await refusal('import', file, '--database', 'shop', '--shard', '0');
  assert.match(toFirst, /Cannot import into shard 0: shop is on shard 1/);
  assert.deepEqual(await first.query(named('shop')), []);

  await holdfast('import', file, '--database', 'wiki', '--shard', '1');
  const wiki = await connect({ uri: await holdfast('database', 'create', 'wiki') });
  assert.deepEqual([await shardOf(it, wiki), await value(wiki, 'SELECT id FROM imported')], [1, 7]);
}

async function placesAccounts(it: Installation): Promise<void> {
  const { holdfast, refusal, connect } = it;
  const reader = ['account', 'create', 'reports', '--role', 'read-only', '--databases'];
  assert.match(await refusal(...reader, 'shop', 'blog'), /blog: that database is on shard 0/);
  assert.match(await refusal('database', 'create', 'shop', '--also', 'blog'), /is on shard 0/);
  const reports = await connect({ uri: await holdfast(...reader, 'shop') });
  assert.equal(await value(reports, 'SELECT id FROM imported'), 7);
  await holdfast('account', 'create', 'ops', '--role', 'admin', '--shard', '1');
  assert.match(
    await holdfast('account', 'list'),
    /^ops@% +1 +admin +\*\nreports@% +1 +read-only +shop$/m,
  );
}

async function refusesMove(it: Installation): Promise<void> {
  const { first, holdfast, refusal, connect } = it;
  await (await connect(it.shop)).query('CREATE TABLE kept (id INT PRIMARY KEY) SELECT 7 AS id');
  const read = async (login = it.shop) => value(await connect(login), 'SELECT id FROM kept');
  const moved = await refusal('reload', '--set', 'databases=[blog, shop]');
  assert.match(moved, /shop on shard 0: it exists on shard 1.*Declare it with shard: 1/s);
  assert.equal(await read(), 7);
  assert.match(await refusal('database', 'create', 'news', '--user', 'shop'), /exists on shard 1/);
  assert.deepEqual([await first.query(named('shop')), await first.query(named('news'))], [[], []]);

  await holdfast('reload', '--set', 'databases=[blog]');
  assert.equal(await read({ uri: await holdfast('database', 'rotate', 'shop') }), 7);
  assert.equal(await read(await it.loginOf('shop')), 7);
}

async function survivesFailover(it: Installation): Promise<void> {
  const { second, connect, holdfast } = it;
  // Hold a named lock and an open transaction on shard 0. If the switchover or failover of shard 1
  // disturbed this session, the lock would be lost and the check below would fail.
  const bystander = await connect(it.blog);
  await bystander.query("DO GET_LOCK('own', 0)");
  await bystander.query('BEGIN');
  const stop = await startWriters(() => connect(it.shop), 'written');
  await holdfast('switchover', '--shard', '1');
  const killed = await second.primary();
  second.signal(killed, 'SIGKILL');
  await waitFor('a failover', async () => (await second.primary()) !== killed, WAIT_MS);
  await sleep(500);
  await stop();
  assert.equal(await value(bystander, "SELECT IS_USED_LOCK('own') = CONNECTION_ID()"), 1);
  assert.match(
    await holdfast('logs', 'operator', '--shard', '1'),
    /The gateways hold new transactions/,
  );
  await bystander.end();
}

async function servesWithoutShard0(it: Installation): Promise<void> {
  const { first, connect } = it;
  const pidsOf = (prefix: string) =>
    requireRunning(first.dataDir)
      .processes.filter(({ name }) => name.startsWith(prefix))
      .map(({ pid }) => pid);
  const frozen = pidsOf('mysql-');
  const gateways = pidsOf('gateway-');
  const before = await connect(it.shop);
  for (const member of MEMBERS) first.signal(member, 'SIGSTOP');
  let held: Promise<Connection>;
  try {
    assert.equal(await shardOf(it, before), 1);
    assert.equal(await shardOf(it, await connect(it.shop)), 1);
    // Restart the gateways, to test that they can start without ever reaching the frozen shard 0.
    for (const pid of gateways) process.kill(pid, 'SIGKILL');
    await waitFor(
      'a new gateway',
      async () => (await shardOf(it, await connect(it.shop))) === 1,
      WAIT_MS,
    );
    held = connect(it.blog);
    assert.equal(await Promise.race([held, sleep(500, 'held')]), 'held');
    assert.deepEqual(pidsOf('mysql-'), frozen);
  } finally {
    for (const member of MEMBERS) first.signal(member, 'SIGCONT');
  }
  assert.equal(await shardOf(it, await held), 0);
}

async function followsPasswords(it: Installation): Promise<void> {
  await Promise.all([it.first.primary(), it.second.primary()]);
  await it.holdfast('passwords', 'change');
  // Kill the gateway's own MySQL connections, so that the gateway must log in again with the new
  // password.
  const ids = "SELECT id FROM performance_schema.processlist WHERE user = 'holdfast_service'";
  for (const id of await it.second.query(ids))
    await it.second.query(`KILL ${id}`).catch(() => undefined);
  const ops = await it.connect({ uri: await it.holdfast('account', 'url', 'ops') });
  assert.equal(await shardOf(it, ops), 1);
  const uri = await it.holdfast('database', 'create', 'later', '--shard', '1');
  assert.equal(await shardOf(it, await it.connect({ uri })), 1);
}

slowTest(
  "a gateway routes sessions to two shards, and isolates each shard from the other's failures",
  { timeout: 900_000 },
  async (t) => {
    const it = await startInstallation(t);
    await t.test('routes each session to the shard of its account', () => routesByAccount(it));
    await t.test('the gateway refuses the login of an account that exists on both shards', () =>
      refusesTwoAccounts(it),
    );
    await t.test('holdfast import loads a dump into the shard that has the database', () =>
      imports(it),
    );
    await t.test('a new account is created on the shard that has its databases', () =>
      placesAccounts(it),
    );
    await t.test('a database stays on its shard when the configuration assigns it to another', () =>
      refusesMove(it),
    );
    await t.test('applies each write once when shard 1 fails over', () => survivesFailover(it));
    await t.test('the gateway starts and serves shard 1 while shard 0 is frozen', () =>
      servesWithoutShard0(it),
    );
    await t.test(
      "the gateway still serves shard 1 after holdfast's internal passwords are rotated",
      () => followsPasswords(it),
    );
  },
);

slowTest(
  'databases can be created on two shards without a gateway',
  { timeout: 600_000 },
  async (t) => {
    const it = await startStack(t, 'mysql.shards=2', 'gateway.replicas=0', DECLARED);
    await t.test(
      "without a gateway, a database's connection URL points to the primary of its shard",
      async () => {
        const connection = await it.connect(await it.loginOf('shop'));
        assert.deepEqual(
          [await shardOf(it, connection), await value(connection, 'SELECT @@read_only')],
          [1, 0],
        );
      },
    );
    await t.test('concurrent commands create a database on only one shard', async () => {
      const adapters = localHomes(it.first.dataDir);
      const wanted = { database: 'race', user: 'race', isDeclared: false };
      const results = await Promise.allSettled(
        [0, 1].map((shard) => createOnShard(adapters, shard, wanted)),
      );
      assert.deepEqual(results.map(({ status }) => status).toSorted(), ['fulfilled', 'rejected']);
      const found = [
        ...(await it.first.query(named('race'))),
        ...(await it.second.query(named('race'))),
      ];
      assert.deepEqual(found, ['race']);
    });
  },
);
