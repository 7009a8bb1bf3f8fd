import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConnectionOptions } from 'mysql2/promise';
import { CACHE_DIR } from '../../common/paths.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { runProgram } from '../../drills/kubernetes/kubectl.ts';
import { findMysql } from '../../platform/local/programs/programs.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { connectThrough, gatewayOf } from '../../testing/harness/gateway.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { run } from './queries.ts';
import { startWriters } from './writers.ts';

const WAIT_MS = 60_000;
const SLOW = { timeout: 600_000 };
const directory = temporaryDirectory('holdfast-');
const stack = await TestStack.create({ maxShards: 2 });
const { output: holdfast, status } = stack;
let shop: ConnectionOptions;
let graceSeconds = 0;

const logOf = (name: string) => readFileSync(pathsIn(stack.dataDir).log(name), 'utf8');
const gateways = async () => (await status()).processes.filter(({ kind }) => kind === 'gateway');
const pids = async () => (await gateways()).map(({ pid }) => pid);

const connect = (options?: ConnectionOptions) => stack.logIn({ ...shop, ...options });
const connectTo = (index: number, options?: ConnectionOptions) =>
  connectThrough(index, () => connect(options));
const connectToBoth = (options?: ConnectionOptions) =>
  Promise.all([0, 1].map((index) => connectTo(index, options)));

/** Asserts that writers, readers and idle clients of both gateways do not notice a change. */
async function unnoticed(table: string, change: () => Promise<unknown>): Promise<void> {
  const running = await pids();
  const { readPort: port = 0 } = (await status()).gateway ?? {};
  const idle = [...(await connectToBoth()), ...(await connectToBoth({ port }))];
  const stopWriters = await startWriters(connect, table);
  const changed = new AbortController();
  const reads = (await connectToBoth({ port })).map(async (reader) => {
    while (!changed.signal.aborted) {
      // UUID() makes this transaction impossible to replay, so any interruption fails the test.
      await run(reader, 'BEGIN', 'SELECT UUID()');
      await sleep(20);
      await run(reader, 'SELECT 1', 'COMMIT');
    }
  });
  await Promise.all([change().finally(() => changed.abort()), ...reads]);
  await stopWriters();
  for (const connection of idle) await connection.query('SELECT 1');
  assert.deepEqual(await pids(), running);
}

/**
 * Sends SIGTERM to gateway 0.
 * @returns a function that waits until its replacement is running
 */
async function terminate(): Promise<() => Promise<void>> {
  const [old] = await pids();
  const { length } = logOf('gateway-0');
  stack.signal('gateway-0', 'SIGTERM');
  const hasBegun = async () => logOf('gateway-0').includes('is draining', length);
  await waitFor('the grace period', hasBegun, WAIT_MS);
  const isReplaced = async () =>
    (await gateways()).every(({ pid, state }) => pid !== old && state === 'running');
  return () => waitFor('a new gateway', isReplaced, WAIT_MS, 200);
}

async function setGracePeriod(seconds: number): Promise<void> {
  if (seconds !== graceSeconds) await holdfast('reload', ...set(`gateway.graceSeconds=${seconds}`));
  graceSeconds = seconds;
}

before(async () => {
  await stack.start(...set('databaseOnly=true', 'databases=[shop]', 'gateway.graceSeconds=0'));
  shop = await stack.loginOf('shop');
  await stack.primary();
});

afterEach(() => stack.disconnect());
after(stack.discard);

test("the mysql client logs in to a newly started gateway, and can verify the gateway's certificate", async () => {
  const { mysql } = await findMysql({ cacheDir: CACHE_DIR, report: () => {} });
  const login = [
    '--no-defaults',
    '--protocol=tcp',
    `-P${shop.port}`,
    '-ushop',
    `-p${shop.password}`,
  ];
  const client = (...options: string[]) =>
    runProgram([...mysql.command, ...login, ...options, '-NBe', 'SELECT CURRENT_USER()']);
  assert.equal(await client('-h127.0.0.1'), 'shop@%\n');
  const verify = ['--ssl-mode=VERIFY_IDENTITY', `--ssl-ca=${(await status()).gateway?.caFile}`];
  for (const host of ['127.0.0.1', 'localhost'])
    assert.equal(await client(`-h${host}`, ...verify), 'shop@%\n');
});

test('`holdfast reload` installs a new TLS certificate in the running gateways, but rejects a certificate without a private key', async () => {
  const authority = await makeAuthority();
  const { certificate, key } = await makeCertificate(authority, { names: ['localhost'], days: 1 });
  const ssl = { ca: authority.certificate, verifyIdentity: false };
  const file = join(directory, 'own.pem');
  const reload = ['reload', ...set(`gateway.tls.certificate=${file}`, 'gateway.graceSeconds=3600')];
  writeFileSync(file, certificate);
  assert.match((await stack.run(...reload)).stderr, /no valid PEM private key/);
  await assert.rejects(connect({ ssl }), { code: 'HANDSHAKE_SSL_ERROR' });
  writeFileSync(file, certificate + key);
  await unnoticed('reloaded', () => holdfast(...reload));
  graceSeconds = 3600;
  await connectToBoth({ ssl });
  assert.equal((await status()).gateway?.caFile, undefined);
});

test('a gateway logs a warning and keeps its previous settings when a new setting is invalid', async () => {
  const file = join(stack.dataDir, 'gateway-0/GATEWAY_HOLD_SECONDS');
  const connection = await connectTo(0);
  writeFileSync(file, 'long');
  const hasWarned = async () => /GATEWAY_HOLD_SECONDS.*stay in effect/.test(logOf('gateway-0'));
  await waitFor('a warning', hasWarned, WAIT_MS);
  await connection.query('SELECT 1');
  writeFileSync(file, '45');
});

test('the command `holdfast passwords change` updates the running gateways without affecting clients', () =>
  unnoticed('rotated', async () => {
    await holdfast('passwords', 'change');
    // The switchover makes the gateways log in again, now that the old password is refused.
    await holdfast('switchover');
  }));

test('a gateway that is shutting down serves its clients through a failover, until the last client disconnects', async () => {
  await setGracePeriod(3600);
  const idle = await connectTo(0);
  const open = await connectTo(0);
  await open.query('CREATE TABLE graced (id INT PRIMARY KEY)');
  await open.query('BEGIN');
  await open.query('INSERT INTO graced VALUES (1)');
  const untilReplaced = await terminate();
  for (let count = 0; count < 10; count += 1) assert.equal(gatewayOf(await connect()), 1);
  stack.signal(await stack.primary(), 'SIGKILL');
  await open.query('COMMIT');
  assert.deepEqual((await idle.query('SELECT id FROM graced'))[0], [{ id: 1 }]);
  await Promise.all([idle.end(), open.end()]);
  await untilReplaced();
});

slowTest(
  'a settings reload that restarts every member closes no client connection to the gateway',
  SLOW,
  async () => {
    await stack.primary();
    await unnoticed('rolled', () => holdfast('reload', ...set('mysql.config.max_connections=500')));
    await stack.assertEverywhere('SELECT @@max_connections', ['500']);
  },
);

slowTest(
  'running gateways serve a newly added shard, and keep serving it after a password rotation',
  SLOW,
  () =>
    unnoticed('grown', async () => {
      await holdfast('scale', 'shards=2');
      await holdfast('database', 'create', 'blog', '--shard', '1');
      const blogs = await connectToBoth(await stack.loginOf('blog'));
      await holdfast('passwords', 'change');
      await holdfast('--shard', '1', 'switchover');
      for (const blog of blogs) await blog.query('SHOW TABLES');
    }),
);

slowTest(
  "when a stopping gateway's grace period ends, idle connections close first and open transactions last",
  SLOW,
  async () => {
    await setGracePeriod(1);
    const idle = await connectTo(0);
    const busy = await connectTo(0);
    const open = await connectTo(0);
    await open.query('CREATE TABLE drained (id INT PRIMARY KEY)');
    await open.query('BEGIN');
    await open.query('INSERT INTO drained VALUES (1)');
    let isIdleClosed = false;
    let servedAfterIdle = 0;
    void once(idle, 'error').then(() => (isIdleClosed = true));
    const isBusyClosed = assert.rejects(async () => {
      for (;;) {
        const isAfterIdle = isIdleClosed;
        await busy.query('SELECT SLEEP(0.1)');
        if (isAfterIdle) servedAfterIdle += 1;
      }
    });
    const untilReplaced = await terminate();
    await isBusyClosed;
    assert.ok(servedAfterIdle > 0);
    await open.query('COMMIT');
    await untilReplaced();
  },
);

test('holdfast stop does not wait for a gateway that is already in its shutdown grace period', async () => {
  await setGracePeriod(3600);
  await connectToBoth();
  await terminate();
  await holdfast('stop');
  assert.doesNotMatch(logOf('supervisor'), /gateway-\d did not stop/);
});
