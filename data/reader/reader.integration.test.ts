import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { until } from '../../common/async/wait.ts';
import { outcomeOf } from '../../gateway/testing/queries.ts';
import { readersFrom } from '../../platform/local/stack/layout.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';

const LIMIT = { timeout: 240_000 };
const SETTINGS = join(temporaryDirectory('holdfast-reader-'), 'holdfast.yaml');
const MYSQL = { config: { clone_max_data_bandwidth: 200 } };
let stack: TestStack;
let shop = '';
let reports = '';
let rows = 0;

const configure = (readers: object) =>
  writeFileSync(
    SETTINGS,
    JSON.stringify({ platforms: ['local'], databaseOnly: true, mysql: MYSQL, readers }),
  );
const holdfast = (line: string) => stack.output(...line.split(' '));
const eventually = (what: string, holds) =>
  until({ what, timeoutMs: 120_000, everyMs: 200 }, holds);
const logIn = (uri: string) => stack.logIn({ uri, rowsAsArray: true });
const valueOf = async (session, sql: string) => (await session.query(sql))[0][0][0];
const onReader = async (sql: string) => (await stack.query(sql, 'reader-0'))[0];
const mysqldPid = () =>
  Number(readFileSync(join(stack.dataDir, 'reader-0/data/mysqld.pid'), 'utf8'));
const shows = (problem: RegExp) =>
  eventually(`${problem}`, async () =>
    problem.test((await stack.processNamed('reader-0')).problem ?? ''),
  );

const records = (code: string, text: RegExp) =>
  eventually(code, async () =>
    JSON.parse(await holdfast('events --json')).events.some(
      (event) => event.layer === 'reader' && event.code === code && text.test(event.text),
    ),
  );

async function write(sql = `INSERT INTO item (id) VALUES (${(rows += 1)})`) {
  using session = await logIn(shop);
  await session.query(sql);
}

/** Writes a row, and waits until the readers' endpoint has every row. */
async function replicates() {
  await write();
  await eventually('the new row on a reader', async () => {
    using session = await logIn(reports);
    return (await valueOf(session, 'SELECT COUNT(*) FROM item')) === rows;
  });
}

/** Changes the reader behind replication's back. */
async function tamper(...statements: string[]) {
  using root = await stack.connect('reader-0');
  const open = ['SET ROLE ALL', 'SET GLOBAL super_read_only = OFF'];
  for (const sql of [...open, ...statements, 'SET GLOBAL super_read_only = ON'])
    await root.query(sql);
}

before(async () => {
  configure({});
  stack = await TestStack.start('--settings', SETTINGS);
  shop = await holdfast('database create shop');
  await write('CREATE TABLE item (id INT PRIMARY KEY)');
  await write();
}, LIMIT);
after(() => stack.discard());

test('a reader is added by holdfast scale, and serves an account read-only', LIMIT, async () => {
  const create = 'account create reports --role read-only --databases shop --readers';
  await assert.rejects(holdfast(create), /There are no readers/);
  assert.equal(await holdfast('scale'), 'reader=0');
  assert.match(await holdfast('scale readers=1'), /holdfast_reader is ready[^]*^reader=1$/m);
  assert.match(await holdfast('reload'), /All processes are up to date/);
  reports = await holdfast(create);
  await replicates();
  using session = await logIn(reports);
  assert.deepEqual((await session.query('SELECT @@server_id, @@log_bin'))[0], [[1001, 0]]);
  using owner = await logIn(shop.replace(/:\d+\//, `:${new URL(reports).port}/`));
  assert.equal(await outcomeOf(owner.query('DELETE FROM item')), 1290);
  await stack.healthy();
  // A reader samples its lag each second, and has no sample when it begins to serve.
  await eventually('the lag in the status', async () =>
    /^reader-0 +reader +running .* \d\.0 s /m.test(await holdfast('status')),
  );
  await records('READER_SERVING', /^reader-0 is serving$/);
});

test(
  'a report outlasts DDL, a switchover and a failover, and delays none of them',
  LIMIT,
  async () => {
    using report = await logIn(reports);
    await report.query('BEGIN');
    const seen = await valueOf(report, 'SELECT COUNT(*) FROM item');
    await write('ALTER TABLE item ADD note TEXT');
    await holdfast('switchover');
    await write();
    stack.signal(await stack.primary(), 'SIGKILL');
    await write();
    await stack.primary();
    await stack.assertEverywhere('SELECT COUNT(*), COUNT(note) FROM shop.item', [`${rows} 0`]);
    assert.equal(await valueOf(report, 'SELECT COUNT(*) FROM item'), seen);
    await report.query('COMMIT');
    await replicates();
  },
);

test(
  'a killed reader restarts with its data, and its endpoint leads to no member meanwhile',
  LIMIT,
  async () => {
    const uuid = await onReader('SELECT @@server_uuid');
    process.kill(mysqldPid(), 'SIGSTOP');
    await shows(/^does not respond/);
    await assert.rejects(logIn(reports), { code: 'ECONNREFUSED' });
    await write();
    process.kill(mysqldPid(), 'SIGKILL');
    await replicates();
    await records('READER_DOWN', /^reader-0 does not respond/);
    stack.signal('reader-0', 'SIGKILL');
    await replicates();
    assert.equal(await onReader('SELECT @@server_uuid'), uuid);
  },
);

test('a reader whose applier fails is seeded again', LIMIT, async () => {
  const uuid = await onReader('SELECT @@server_uuid');
  await tamper('DROP TABLE shop.item');
  await replicates();
  await records('READER_RESEED', /^reader-0 failed to apply a transaction, with error 1146/);
  assert.notEqual(await onReader('SELECT @@server_uuid'), uuid);
});

slowTest('a reader gets rows that bypassed the binary log once they are kept', LIMIT, async () => {
  await stack.healthy();
  const primary = await stack.primary();
  {
    using root = await stack.connect(primary);
    const insert = `INSERT INTO shop.item (id) VALUES (${(rows += 1)})`;
    for (const sql of ['SET ROLE ALL', 'SET sql_log_bin = 0', insert]) await root.query(sql);
  }
  await eventually('data keep', () => holdfast(`data keep ${primary} --yes`));
  await replicates();
});

slowTest(
  'a reader that cannot log in shows no lag, until its account is rotated',
  LIMIT,
  async () => {
    const reconnect = async () => {
      for (const gateway of ['gateway-0', 'gateway-1']) stack.signal(gateway, 'SIGKILL');
      await eventually('a gateway', () => logIn(shop));
    };
    await stack.query("ALTER USER holdfast_reader IDENTIFIED BY 'Changed-by-hand-1'");
    await reconnect();
    await shows(/Access denied.* Run holdfast account rotate holdfast_reader/);
    assert.match(
      await holdfast('status').catch(String),
      /^reader-0 +reader +running +\d+ +\d+ +- /m,
    );
    await holdfast('account rotate holdfast_reader');
    await holdfast('account rotate holdfast_reader --discard-old');
    await replicates();
  },
);

slowTest('a reader that needs purged binary logs is seeded again', LIMIT, async () => {
  const uuid = await onReader('SELECT @@server_uuid');
  await tamper('STOP REPLICA');
  await shows(/^was stopped by an administrator/);
  await write();
  await stack.assertEverywhere('SELECT COUNT(*) FROM shop.item', [`${rows}`]);
  await eventually('the purge', async () => {
    const [executed] = await stack.query('SELECT @@global.gtid_executed');
    for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
      using root = await stack.connect(member);
      for (const sql of [
        'SET ROLE ALL',
        'FLUSH LOCAL BINARY LOGS',
        'PURGE BINARY LOGS BEFORE NOW() + INTERVAL 1 DAY',
      ])
        await root.query(sql);
      if (!(await valueOf(root, `SELECT GTID_SUBSET('${executed}', @@global.gtid_purged)`)))
        return false;
    }
    return true;
  });
  await tamper('START REPLICA');
  await replicates();
  assert.notEqual(await onReader('SELECT @@server_uuid'), uuid);
});

slowTest(
  'a delayed reader keeps its sessions and replicates after a password rotation',
  LIMIT,
  async () => {
    configure({ replicas: 1, delaySeconds: 3 });
    await holdfast('reload');
    await replicates();
    using report = await logIn(reports);
    const sql = 'SELECT DESIRED_DELAY FROM performance_schema.replication_applier_configuration';
    assert.equal(await onReader(sql), '3');
    await holdfast('passwords change');
    for (const gateway of ['gateway-0', 'gateway-1']) stack.signal(gateway, 'SIGKILL');
    await eventually('a gateway', () => logIn(shop));
    await replicates();
    assert.equal(await valueOf(report, 'SELECT COUNT(*) FROM item'), rows);
  },
);

test(
  'a reader with a transaction that the primary lacks keeps its data, and refuses clients',
  LIMIT,
  async () => {
    const gtid = `SET gtid_next = '${'a'.repeat(8)}-aaaa-aaaa-aaaa-${'a'.repeat(12)}:1'`;
    await tamper(gtid, 'INSERT INTO shop.item (id) VALUES (-1)', "SET gtid_next = 'AUTOMATIC'");
    await shows(/^has transactions that the primary lacks/);
    await records('READER_DIVERGED', /^reader-0 has transactions/);
    await assert.rejects(logIn(reports), { code: 'ECONNREFUSED' });
    const [{ host, port }] = readersFrom(stack.config.basePort, 1);
    await assert.rejects(logIn(reports.replace(/@.*\//, `@${host}:${port}/`)), { errno: 3032 });
    for (let kills = 0; kills < 3; kills += 1) {
      const pid = mysqldPid();
      process.kill(pid, 'SIGKILL');
      await eventually('a new mysqld', async () => ![0, pid].includes(mysqldPid()));
      await shows(/^has transactions that the primary lacks/);
    }
    assert.equal(await onReader('SELECT MIN(id) FROM shop.item'), '-1');
  },
);

test(
  'readers are removed by holdfast scale, and added and removed by their setting',
  LIMIT,
  async () => {
    const pid = mysqldPid();
    await holdfast('scale reader=0');
    assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
    for (const replicas of [2, 0]) {
      configure({ replicas });
      await holdfast('reload');
      assert.equal(await holdfast('scale'), `reader=${replicas}`);
    }
    await stack.healthy();
  },
);
