import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { Connection, ConnectionOptions } from 'mysql2/promise';
import { until } from '../../common/async/wait.ts';
import { SETTINGS_VARIABLE } from '../../common/deployment/gateway-settings.ts';
import { USERS } from '../../common/names.ts';
import { run as runProgram } from '../../common/system/run.ts';
import { BinlogClient, CDC } from '../../gateway/testing/binlog-client.ts';
import { outcomeOf, run } from '../../gateway/testing/queries.ts';
import { openCursor, prepare, RawClient } from '../../gateway/testing/raw-client.ts';
import { requestCommand, responseIn } from '../../platform/kubernetes/status/sessions.ts';
import { localSessions } from '../../platform/local/sessions.ts';
import type { SessionsView, SessionView } from '../../platform/sessions/view.ts';
import { SHOP } from '../../testing/harness/gateway.ts';
import { skipWithout } from '../../testing/harness/stock-server.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import {
  hasOnlyClientsInSlowLog,
  listsCostlyStatements,
  namesDifferingVariable,
  runCostlyStatements,
} from './testing/diagnostics.ts';

const OPTIONS = { timeout: 170_000 };
const SCHEMA = [
  'CREATE DATABASE shop',
  ...['shop', 'changed', 'same', 'dropped'].flatMap((user) => [
    `CREATE USER ${user} IDENTIFIED BY '${SHOP.password}'`,
    `GRANT ALL ON shop.* TO ${user}`,
  ]),
  `CREATE USER lockable IDENTIFIED BY '${SHOP.password}' FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1`,
  'GRANT ALL ON shop.* TO lockable',
  'CREATE TABLE shop.stock (id INT PRIMARY KEY, n INT)',
  'INSERT INTO shop.stock VALUES (1, 0), (2, 0), (3, 0), (4, 0), (5, 0), (6, 0)',
  'CREATE TABLE shop.orders (id INT PRIMARY KEY)',
  'CREATE PROCEDURE shop.nothing() DO 1',
  "CREATE PROCEDURE shop.prepares() PREPARE kept FROM 'DO 1'",
];

interface Setup {
  readonly settings?: readonly string[];
  /** The shard that has the database. */
  readonly shard?: number;
  readonly env?: Readonly<Record<string, string>>;
}

async function start(t: TestContext, { settings = [], shard = 0, env = {} }: Setup = {}) {
  const stack = await TestStack.create({ maxShards: shard + 1, env });
  t.after(stack.discard);
  await stack.start(...set('databaseOnly=true', `mysql.shards=${shard + 1}`, ...settings));
  const members = shard === 0 ? stack : stack.shard(shard);
  for (const sql of SCHEMA) await members.query(sql);
  // Otherwise the operator may compare the new tables later, and be listed as waiting for a lock.
  await stack.output('verify');
  const { port, readPort } = (await stack.status()).gateway ?? assert.fail('No gateway');
  const connect = (options: ConnectionOptions = {}) => stack.logIn({ ...SHOP, port, ...options });
  return {
    stack,
    members,
    shard,
    port,
    readPort,
    connect,
    session: async (...statements: string[]) => run(await connect(), ...statements),
    direct: async (...statements: string[]) => {
      const primary = (await members.status()).processes.find(({ role }) => role === 'primary');
      return run(await connect({ port: primary?.port ?? 0 }), ...statements);
    },
    listUntil: (what: string, isMet: (view: SessionsView) => boolean) =>
      until({ what, timeoutMs: 60_000, everyMs: 200 }, async () => {
        const view = await localSessions(stack.dataDir);
        return isMet(view) ? view : null;
      }),
  };
}

type Bed = Awaited<ReturnType<typeof start>>;

const find = ({ sessions }: SessionsView, { threadId }: Connection): SessionView =>
  sessions.find(({ id, thread }) => (id ?? thread) === threadId) ?? assert.fail(`No ${threadId}`);

const OWN_USERS: ReadonlySet<unknown> = new Set([...Object.values(USERS), 'system user']);

/** Omits the cluster's own threads, which are listed whenever they wait for a lock or block another. */
const clientsIn = ({ sessions }: SessionsView): readonly SessionView[] =>
  sessions.filter(({ gateway, user }) => gateway !== null || !OWN_USERS.has(user));
const waiting = (view: SessionsView): number =>
  clientsIn(view).filter(({ waitsFor }) => waitsFor !== null).length;

async function showsBlockers(bed: Bed, t: TestContext): Promise<void> {
  const { stack, session, direct, shard } = bed;
  const rowHolder = await session('BEGIN', 'UPDATE stock SET n = 1 WHERE id = 1');
  const tableHolder = await direct('BEGIN', 'SELECT * FROM orders');
  const nameHolder = await session("DO GET_LOCK('job', 0)");
  const [rowWaiter, tableWaiter, nameWaiter] = [await session(), await session(), await direct()];
  const pending = [
    rowWaiter.execute('UPDATE stock SET n = ? WHERE id = 1', [2]),
    tableWaiter.query('ALTER TABLE orders ADD note TEXT'),
    nameWaiter.query("SELECT GET_LOCK('job', 600) AS password, 'hunter2'"),
  ].map(outcomeOf);
  await bed.listUntil('three waits', (view) => waiting(view) === 3);
  const reader = await session();
  pending.push(outcomeOf(reader.query('SELECT * FROM orders')));
  const view = await bed.listUntil('four waits', (now) => waiting(now) === 4);

  const of = (connection: Connection) => find(view, connection);
  assert.deepEqual(
    [rowWaiter, tableWaiter, reader, nameWaiter].map((one) => of(one).waitsFor),
    [
      { lock: 'row', object: 'shop.stock', holders: [of(rowHolder).thread] },
      { lock: 'metadata', object: 'shop.orders', holders: [tableHolder.threadId] },
      { lock: 'metadata', object: 'shop.orders', holders: [of(tableWaiter).thread] },
      { lock: 'named', object: 'job', holders: [of(nameHolder).thread] },
    ],
  );
  assert.deepEqual([of(tableHolder).gateway, of(tableHolder).blocks], [null, 2]);
  assert.equal(view.sessions[0], of(tableHolder));
  assert.equal(of(rowWaiter).statement, 'UPDATE stock SET n = ? WHERE id = 1');
  assert.equal(of(nameWaiter).statement, "SELECT GET_LOCK('job', 600) AS password, <redacted>");
  const { client, user, database, state, statement } = of(rowHolder);
  const { stream } = Reflect.get(rowHolder, 'connection') as { stream: { localPort: number } };
  assert.deepEqual(
    [of(rowHolder).shard, client, user, database, state, statement],
    [
      shard,
      `127.0.0.1:${stream.localPort}`,
      'shop',
      'shop',
      'idle',
      'UPDATE stock SET n = 1 WHERE id = 1',
    ],
  );

  const text = await stack.output('sessions');
  t.diagnostic(text);
  const kills = [...text.matchAll(/To end it: npx holdfast (kill .*) --data /g)];
  assert.equal(kills.length, 3);
  await Promise.all(kills.map(([, words = '']) => stack.output(...words.split(' '))));
  assert.deepEqual(await Promise.all(pending), ['ok', 'ok', 'ok', 'ok']);
  for (const one of [rowWaiter, tableWaiter, nameWaiter, reader]) await one.end();
}

async function keepsTextPrivate({ stack, port, listUntil }: Bed): Promise<void> {
  using client = await RawClient.connect(port);
  const start = Buffer.from("\u0003DO SLEEP(600), _binary'marker\u001B[2J\u009B\u202E\n");
  const ended = client.run(
    Buffer.concat([start, Buffer.of(0xff), Buffer.alloc(2 ** 21, 'x'), Buffer.from("'")]),
  );
  const isIt = ({ state, statement }: SessionView) =>
    state === 'running' && statement?.includes('marker') === true;
  const view = await listUntil('the statement', ({ sessions }) => sessions.some(isIt));
  assert.deepEqual(view.missing, []);
  const [text, json] = await Promise.all([
    stack.output('sessions', '--all'),
    stack.output('sessions', '--json'),
  ]);
  assert.match(text, /marker\\u001b\[2J\\u009b\\u202e \uFFFDx{900,1000}…\n/);
  assert.doesNotMatch(text + json, /[^\n\P{Cc}]|\p{Bidi_Control}/u);
  const { statement, gateway, member, thread } =
    (JSON.parse(json) as SessionsView).sessions.find(isIt) ?? assert.fail(json);
  assert.ok(statement?.includes('marker\u001B[2J\u009B\u202E\n'));

  const { port: metricsPort } = await stack.processNamed(gateway ?? '');
  const url = `http://127.0.0.1:${metricsPort}`;
  for (const headers of [{}, { authorization: 'Bearer wrong' }]) {
    const response = await fetch(`${url}/sessions`, { headers });
    assert.deepEqual([response.status, await response.text()], [401, '']);
  }
  const logs = join(stack.dataDir, 'logs');
  const published = readdirSync(logs).map((name) => readFileSync(join(logs, name), 'utf8'));
  published.push(await (await fetch(`${url}/metrics`)).text());
  assert.ok(!published.join().includes('marker'));

  // The command that runs in a gateway's pod.
  const env = { ...process.env, [SETTINGS_VARIABLE]: join(stack.dataDir, gateway ?? '') };
  const inPod = responseIn((await runProgram(requestCommand(metricsPort), { env })).stdout);
  assert.ok((JSON.parse(inPod.body) as SessionsView).sessions.some(isIt));

  await stack.output('kill', member ?? '', String(thread));
  assert.deepEqual(await ended, ['closed']);
}

async function namesRisks({ stack, port, session, listUntil }: Bed): Promise<void> {
  using root = await stack.connect();
  await run(
    root,
    'SET ROLE ALL',
    `CREATE USER ${CDC.user} IDENTIFIED BY '${CDC.password}'`,
    `GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ${CDC.user}`,
  );
  const stream = await BinlogClient.connect(port);
  stream.from(await stream.status());
  using cursor = await RawClient.connect(port);
  await cursor.run(prepare('SELECT * FROM stock'), openCursor());
  const caller = await session('CREATE PROCEDURE slow() DO SLEEP(600)');
  const called = outcomeOf(caller.query('CALL slow()'));
  const running = await listUntil(
    'the stream and the call',
    (view) =>
      find(view, caller).state === 'running' &&
      view.sessions.some(({ state }) => state === 'binlog'),
  );
  const sessions = clientsIn(running);
  assert.deepEqual(
    sessions
      .map(({ state, failover }) => `${state} ${failover?.outcome}: ${failover?.risks.join()}`)
      .toSorted(),
    [
      'binlog continue: ',
      'idle continue: closed at the next fetch from its cursor',
      'running continue: closed if its running statement has committed something by then',
    ],
  );
  stream.destroy();
  await root.query(`KILL ${sessions.find(({ state }) => state === 'running')?.thread}`);
  assert.equal(await called, 'closed');
}

interface Case {
  /** The statements, of which `running` is still in flight at the failover. */
  readonly before?: readonly string[];
  readonly running?: string;
  readonly login?: ConnectionOptions;
  /** The outcome and the reason. */
  readonly expected: RegExp;
}

const CONTINUES = /^continue null$/;
const NEW_PASSWORD = /^close the password .* is no longer valid$/;
const LARGE = `SELECT LENGTH('${'x'.repeat(3 * 2 ** 20)}')`;

const casesOf = ({ readPort: port }: Bed, hasTags: boolean): readonly Case[] => [
  { before: ["SET @a = 1, time_zone = '+02:00'"], expected: CONTINUES },
  { before: ['BEGIN', 'UPDATE stock SET n = 3 WHERE id = 2'], expected: CONTINUES },
  { running: 'UPDATE stock SET n = 4 WHERE id = 2', expected: CONTINUES },
  { before: ["DO GET_LOCK('freed', 0)", "DO RELEASE_LOCK('freed')"], expected: CONTINUES },
  { before: ['BEGIN', 'TABLE stock'], login: { port }, expected: CONTINUES },
  { login: { user: 'same' }, expected: CONTINUES },
  {
    running: 'ALTER TABLE orders COMMENT "new"',
    expected: hasTags ? CONTINUES : /^close .*binlogCompatibility/,
  },

  {
    before: ['START TRANSACTION WITH CONSISTENT SNAPSHOT'],
    expected: /^abort .*a statement such as/,
  },
  { before: ['BEGIN', 'CALL nothing()'], expected: /^abort .*a statement such as/ },
  { before: ['BEGIN', 'BEGIN'], expected: /^abort .*ended another transaction/ },
  { before: ['BEGIN', 'USE information_schema'], expected: /^abort .*default database/ },
  { before: ['BEGIN', 'SET autocommit = 0'], expected: /^abort .*set autocommit/ },
  { before: ['BEGIN', LARGE, LARGE], expected: /^abort .*too large/ },
  { before: ['BEGIN', "DO GET_LOCK('b', 0)", "DO RELEASE_LOCK('b')"], expected: /^abort .*lock/ },
  {
    before: [
      "SET transaction_isolation = 'READ-COMMITTED'",
      'BEGIN',
      'DELETE FROM stock WHERE id = 6 LIMIT 1',
    ],
    expected: /^abort .*LIMIT/,
  },

  { before: ["DO GET_LOCK('held', 0)"], expected: /^close .*lock/ },
  { before: ["DO GET_LOCK('read', 0)"], login: { port }, expected: /^close .*lock/ },
  { before: ['CREATE TEMPORARY TABLE own (n INT)'], expected: /^close .*temporary table/ },
  { before: ['LOCK TABLES orders READ'], expected: /^close .*LOCK TABLES/ },
  { before: ["PREPARE s FROM 'DO 1'"], expected: /^close .*PREPARE/ },
  { before: ["SET @large = REPEAT('x', 300000)"], expected: /^close .*variables/ },
  { before: ["XA START 'x'"], expected: /^close .*XA/ },
  { before: ['SET timestamp = 1000'], expected: /^close .*variable timestamp/ },
  { before: ['SET NAMES gbk'], expected: /^close .*character set/ },
  { before: ['CALL prepares()'], expected: /^close .*prepares may have left state/ },
  {
    running: "SELECT REPEAT('x', 50000), IF(id = 5, SLEEP(600), 0) FROM stock",
    expected: /^close a part of the result has been sent/,
  },
  { login: { user: 'changed' }, expected: NEW_PASSWORD },
  { login: { user: 'lockable' }, expected: NEW_PASSWORD },
  { login: { user: 'dropped' }, expected: NEW_PASSWORD },
];

const OUTCOMES = { continue: 'ok', abort: 1213, close: 'closed' } as const;

async function predictsFailover(bed: Bed, t: TestContext, idle: number, hasTags = true) {
  const { stack, members, connect } = bed;
  const connections: Connection[] = [];
  while (connections.length < idle)
    connections.push(...(await Promise.all(Array.from({ length: 20 }, () => connect()))));
  // Wait for a healthy cluster now. With the locks below, the status becomes `blocked`.
  const primary = await members.primary();
  const cases = casesOf(bed, hasTags);
  const named: Connection[] = [];
  for (const { before = [], login } of cases)
    named.push(await run(await connect(login), ...before));
  const differing = await bed.session('BEGIN', 'SELECT UUID()', 'DELETE FROM stock WHERE id = 4');
  const preparing = await bed.session();
  await preparing.execute('SELECT 1');
  await preparing.query("SET sql_mode = 'ANSI'");
  await members.query(`ALTER USER same IDENTIFIED BY '${SHOP.password}',
    changed IDENTIFIED BY 'other', lockable IDENTIFIED BY 'other'`);
  await members.query('DROP USER dropped');
  const inFlight = new Map(
    named.flatMap((one, index) => {
      const sql = cases[index]?.running;
      return sql === undefined ? [] : [[one, outcomeOf(one.query(sql))] as const];
    }),
  );
  connections.push(...named);
  await bed.listUntil(
    'the running statements',
    (view) => waiting(view) === 2 && JSON.stringify(view).includes('a part of the result'),
  );

  const timed = async <T>(what: string, work: () => Promise<T>): Promise<T> => {
    const began = performance.now();
    const result = await work();
    t.diagnostic(`${what}: ${Math.round(performance.now() - began)} ms`);
    return result;
  };
  await timed('localSessions()', () => localSessions(stack.dataDir));
  const text = await timed('holdfast sessions', () => stack.output('sessions'));
  const json = await timed('holdfast sessions --json', () => stack.output('sessions', '--json'));
  const view = JSON.parse(json) as SessionsView;
  const listed = clientsIn(view);
  assert.deepEqual(
    listed.filter(({ gateway }) => gateway === null),
    [],
  );
  assert.deepEqual(
    listed.map(({ id }) => Number(id)).toSorted((a, b) => a - b),
    [...connections, differing, preparing]
      .map(({ threadId }) => threadId)
      .toSorted((a, b) => a - b),
  );
  assert.ok(text.split('\n').length < 100, text);
  const forecasts = connections.map((one) => find(view, one).failover);
  for (const [index, { outcome, reason } = {}] of forecasts
    .slice(idle)
    .map((one) => one ?? undefined)
    .entries())
    assert.match(
      `${outcome} ${reason}`,
      cases[index]?.expected ?? /^$/,
      `case ${index}: ${outcome} ${reason}`,
    );
  assert.deepEqual(forecasts[0], { outcome: 'continue', reason: null, risks: [] });
  assert.match(String(find(view, differing).failover?.risks), /^aborted if the replay/);
  assert.match(String(find(view, preparing).failover?.risks), /^closed when it executes/);

  members.signal(primary, 'SIGKILL');
  await until({ what: 'a write', timeoutMs: 60_000, everyMs: 100 }, async () =>
    (await bed.session()).query('INSERT IGNORE INTO stock VALUES (7, 0)'),
  );
  const outcomes = await Promise.all(
    connections.map((one) => inFlight.get(one) ?? outcomeOf(one.query('COMMIT'))),
  );
  const promoted = await members.primary();
  const expected = connections.map((one) => {
    const { member, failover } = find(view, one);
    const isSpared = /only if its replica/.test(failover?.reason ?? '') && member !== promoted;
    return isSpared ? 'ok' : failover && OUTCOMES[failover.outcome];
  });
  assert.deepEqual(outcomes, expected);
  assert.equal(await outcomeOf(differing.query('COMMIT')), 1213);
  assert.equal(await outcomeOf(preparing.execute('SELECT 1')), 'closed');
  stack.disconnect();
}

async function worksWithoutPrimary({ stack, session, listUntil }: Bed): Promise<void> {
  const connection = await session();
  const primary = await stack.primary();
  await stack.output('pause');
  stack.signal(primary, 'SIGKILL');
  await listUntil('the lost member', (view) => find(view, connection).member === null);
  const sent = outcomeOf(connection.query('DO 42'));
  const view = await listUntil('the hold', (now) => find(now, connection).state === 'held');
  assert.equal(find(view, connection).statement, 'DO 42');
  assert.match(await stack.output('sessions'), /^Held in the gateway\n.* DO 42$/m);
  await stack.output('resume');
  assert.equal(await sent, 'ok');
}

async function namesSilentGateway({ stack }: Bed): Promise<void> {
  // The supervisor soon replaces a frozen gateway, on a busy machine even before the command runs.
  const { code, stdout } = await until(
    { what: 'a warning', timeoutMs: 60_000, everyMs: 100 },
    async () => {
      stack.signal('gateway-1', 'SIGSTOP');
      const ended = await stack.run('sessions');
      return ended.stdout.includes('Warning: gateway-1') ? ended : null;
    },
  );
  assert.match(stdout, /^Warning: gateway-1 did not respond.* Its sessions are missing\.$/m);
  assert.equal(code, 1);
}

test('holdfast sessions', OPTIONS, async (t) => {
  const bed = await start(t, { settings: ['mysql.slowQueryMs=100'] });
  await t.test('status and doctor name a variable that is set on one member', async () => {
    await runCostlyStatements(bed);
    await namesDifferingVariable(bed.stack);
  });
  await t.test('shows who blocks whom, and the command that ends each blocker', (step) =>
    showsBlockers(bed, step),
  );
  await t.test('shows statements as text, and only to administrators', () => keepsTextPrivate(bed));
  await t.test('names the risks that only a failover can decide', () => namesRisks(bed));
  await t.test('names exactly the sessions that a failover then closes or aborts', (step) =>
    predictsFailover(bed, step, 20),
  );
  await t.test('sums the costliest statements of all members, also from before a crash', (step) =>
    listsCostlyStatements(bed.stack, step),
  );
  await t.test("the slow query log has none of holdfast's polls and waits", () =>
    hasOnlyClientsInSlowLog(bed.stack),
  );
  await t.test('works without a primary', () => worksWithoutPrimary(bed));
  await t.test('names a gateway that does not respond', () => namesSilentGateway(bed));
});

slowTest('holdfast sessions predicts a failover with 2,000 connections', OPTIONS, async (t) => {
  const bed = await start(t, { settings: ['mysql.config.max_connections=2200'] });
  await predictsFailover(bed, t, 2000);
});

slowTest(
  'holdfast sessions works on a second shard, with MySQL 8.4 and without GTID tags',
  { ...OPTIONS, skip: skipWithout('8.4') },
  async (t) => {
    const { MYSQL_84_DIR = '', PATH = '' } = process.env;
    const env = { PATH: join(MYSQL_84_DIR, 'bin') + delimiter + PATH };
    const bed = await start(t, { shard: 1, env, settings: ['mysql.binlogCompatibility=true'] });
    assert.match(String(await bed.members.query('SELECT @@version')), /^8\.4\./);
    await showsBlockers(bed, t);
    const connection = await bed.session();
    const onShard = async (shard: string) =>
      JSON.parse(await bed.stack.output('sessions', '--json', '--shard', shard)) as SessionsView;
    assert.deepEqual(clientsIn(await onShard('0')), []);
    assert.equal(find(await onShard('1'), connection).shard, 1);
    await connection.end();
    await predictsFailover(bed, t, 20, false);
  },
);
