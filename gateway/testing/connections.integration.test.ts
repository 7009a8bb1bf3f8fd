import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { hash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { before, test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { membersText } from '../../common/mysql/members.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { argvOf } from '../../common/system/run.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { SHOP } from '../../testing/harness/gateway.ts';
import { testPrograms } from '../../testing/harness/servers.ts';
import { slowTest } from '../../testing/tiers.ts';
import { outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, session } from './shared-bed.ts';
import { startWriters } from './writers.ts';

/*
 * Tests compression, LOAD DATA LOCAL, changed passwords, sessions without GTID tags, and the read
 * port while there is no primary.
 */

const OPTIONS = { timeout: 240_000 };
const directory = temporaryDirectory('holdfast-gateway-');
const ENV = { GATEWAY_CERTIFICATE: join(directory, 'both.pem') };

const table = (name: string) => `CREATE TABLE ${name} (id INT PRIMARY KEY AUTO_INCREMENT, n INT)`;
const loadInto = (name: string) => `LOAD DATA LOCAL INFILE 'file' INTO TABLE ${name} (n)`;
const fileOf = (text: string) => () => Readable.from([Buffer.from(text)]);
const allowFiles = () => bed.asRoot('SET ROLE ALL; SET GLOBAL local_infile = ON');

before(async () => {
  const { certificate, key } = await makeCertificate(await makeAuthority(), {
    names: ['localhost'],
    days: 1,
  });
  writeFileSync(ENV.GATEWAY_CERTIFICATE, certificate + key);
  await Promise.all([bed.startGateway(0, ENV), bed.startGateway(1, ENV)]);
});

async function mysqlClient(options: readonly string[], sql: string): Promise<string> {
  const { mysql } = await testPrograms();
  const [program = '', ...args] = argvOf(mysql, [
    ...'--no-defaults -NB -ushop -Dshop -h127.0.0.1 --max-allowed-packet=64M'.split(' '),
    `--port=${bed.port}`,
    ...options,
  ]);
  const env = { ...process.env, ...mysql.env, MYSQL_PWD: SHOP.password };
  const running = promisify(execFile)(program, args, { env, maxBuffer: 2 ** 26 });
  running.child.stdin?.on('error', () => undefined).end(sql);
  return (await running).stdout;
}

/** Starts a LOAD DATA LOCAL from an open stream, and waits until the first rows are inserted. */
async function startLoad(connection: Connection, name: string, prefix = '') {
  const observer = await session('SET SESSION TRANSACTION ISOLATION LEVEL READ UNCOMMITTED');
  const file = new PassThrough();
  const outcome = outcomeOf(
    connection.query({ sql: prefix + loadInto(name), infileStreamFactory: () => file }),
  );
  file.write('7\n'.repeat(100));
  await waitFor(
    'the first rows',
    async () => (await value(observer, `SELECT MAX(n) FROM ${name}`)) === 7,
  );
  return () => {
    file.end('8\n');
    return outcome;
  };
}

async function restartGateways(env = {}): Promise<void> {
  await Promise.all(
    bed.gateways.map(async (gateway, index) => {
      gateway.kill('SIGKILL');
      await once(gateway, 'exit');
      await bed.startGateway(index, { ...ENV, ...env });
    }),
  );
}

const untilHeld = () =>
  waitFor('a held statement', async () =>
    /held_statements_total [1-9]/.test((await bed.metrics(0)) + (await bed.metrics(1))),
  );

async function withoutTags(t: TestContext): Promise<void> {
  await bed.configure({ GATEWAY_GTID_TAGS: 'no' });
  t.after(() => bed.configure({ GATEWAY_GTID_TAGS: 'yes' }));
}

test('a command over max_allowed_packet gets error 1153', OPTIONS, async (t) => {
  await bed.asRoot('SET ROLE ALL; SET GLOBAL max_allowed_packet = 1048576');
  t.after(() => bed.asRoot('SET ROLE ALL; SET GLOBAL max_allowed_packet = DEFAULT'));
  for (const compress of [false, true]) {
    const connection = await bed.connect({ compress });
    await assert.rejects(connection.query('DO ?', ['x'.repeat(3e6)]), { errno: 1153 });
  }
});

test('mysql2 gets compressed results, also after COM_CHANGE_USER', OPTIONS, async () => {
  const stream = connect(bed.port, SHOP.host);
  const connection = await bed.connect({ compress: true, stream });
  connection.on('warn', assert.ifError);
  await connection.changeUser(SHOP);
  const text = 'x'.repeat(0xff_ff_ff + 5);
  assert.ok((await value(connection, `SELECT '${text}' AS x`)) === text);
  assert.ok(stream.bytesRead < 1e6 && stream.bytesWritten < 1e6);
  const noise = randomBytes(300_000);
  assert.deepEqual((await connection.execute('SELECT CAST(? AS BINARY) x', [noise]))[0], [
    { x: noise },
  ]);
});

test(
  'LOAD DATA LOCAL gets error 3948 if local_infile is OFF on the MySQL server',
  OPTIONS,
  async () => {
    await bed.asRoot('SET ROLE ALL; SET GLOBAL local_infile = OFF');
    const connection = await session(table('refused'));
    const load = connection.query({ sql: loadInto('refused'), infileStreamFactory: fileOf('1\n') });
    await assert.rejects(load, { errno: 3948 });
  },
);

for (const algorithm of ['zlib', 'zstd'])
  test(
    `the mysql client sends large packets and files with ${algorithm} over TLS`,
    OPTIONS,
    async () => {
      await allowFiles();
      const text = randomBytes(200_000).toString('hex').padEnd(17e6, 'x');
      const file = join(directory, 'numbers');
      writeFileSync(file, '1000\n'.repeat(10_000));
      const output = await mysqlClient(
        [`--compression-algorithms=${algorithm}`, '--ssl-mode=REQUIRED', '--local-infile'],
        `SELECT '${text}' AS x;\n${table(algorithm)};
      LOAD DATA LOCAL INFILE '${file}' INTO TABLE ${algorithm} (n); SELECT SUM(n) FROM ${algorithm}`,
      );
      assert.equal(hash('sha1', output), hash('sha1', `${text}\n10000000\n`));
    },
  );

test(
  'LOAD DATA LOCAL and LOAD XML LOCAL load their files when they are part of a multi-statement query',
  OPTIONS,
  async () => {
    await allowFiles();
    await session(table('several'));
    const files: Record<string, string> = { file: '1\nx\n', xml: '<row n="3"/>' };
    for (const compress of [false, true]) {
      const connection = await bed.connect({ multipleStatements: true, compress });
      const [results] = await connection.query<ResultSetHeader[]>({
        sql: `DELETE FROM several; ${loadInto('several')};
        LOAD XML LOCAL INFILE 'xml' INTO TABLE several (n); SELECT n FROM several`,
        infileStreamFactory: (name) => fileOf(files[name] ?? '')(),
      });
      assert.deepEqual([results[1]?.affectedRows, results[1]?.warningStatus], [2, 1]);
      assert.deepEqual(results[3], [{ n: 1 }, { n: 0 }, { n: 3 }]);
    }
  },
);

test(
  'LOAD DATA LOCAL loads no rows if the client disconnects while sending the file',
  OPTIONS,
  async () => {
    await allowFiles();
    const observer = await session(table('vanished'));
    for (const prefix of ['', 'DO 1; ']) {
      const stream = connect(bed.port, SHOP.host);
      await startLoad(await bed.connect({ stream, multipleStatements: true }), 'vanished', prefix);
      stream.destroy();
      assert.deepEqual(await rows(observer, 'SELECT n FROM vanished FOR UPDATE'), []);
    }
  },
);

test(
  'without a primary, a replica keeps serving reads until its data is too stale',
  OPTIONS,
  async (t) => {
    await session(table('shelf'), 'INSERT INTO shelf (n) VALUES (5)');
    const primary = await bed.primary();
    const [frozen, survivor] = bed.cluster.members.filter((one) => one !== primary);
    assert.ok(frozen && survivor);
    const read = (reader: Connection) => value(reader, 'SELECT @@port FROM shelf');
    const readers = new Map<unknown, Connection>();
    await waitFor('a reader on each replica', async () => {
      const reader = await bed.connect({ port: bed.readPort });
      const port = await read(reader).catch(() => undefined);
      if (readers.has(port)) reader.destroy();
      else readers.set(port, reader);
      return readers.has(frozen.port) && readers.has(survivor.port);
    });
    t.after(async () => {
      await Promise.all([primary.thaw(), frozen.thaw()]);
      await bed.configure({ GATEWAY_STALE_READ_SECONDS: '300' });
    });
    await Promise.all([primary.freeze(), frozen.freeze()]);
    // The first reader is still connected to the frozen replica, so the gateway must move it.
    for (const { port } of [frozen, survivor])
      assert.equal(await read(readers.get(port) ?? assert.fail()), survivor.port);

    await restartGateways();
    const cold = await bed.connect({ port: bed.readPort });
    assert.equal(await read(cold), survivor.port);

    await bed.configure({ GATEWAY_STALE_READ_SECONDS: '1' });
    const held = value(cold, 'SELECT n FROM shelf');
    await untilHeld();
    await Promise.all([primary.thaw(), frozen.thaw()]);
    assert.equal(await held, 5);
  },
);

test(
  "after a password change, the gateway's reconnects during a switchover do not lock the account through FAILED_LOGIN_ATTEMPTS",
  OPTIONS,
  async () => {
    const logIn = (user: string, password: string) => bed.connect({ user, password, database: '' });
    const eight = (user: string) =>
      Promise.all(Array.from({ length: 8 }, () => logIn(user, 'old')));
    await bed.asRoot(`CREATE USER replaced IDENTIFIED BY 'old', retained IDENTIFIED BY 'old'
      FAILED_LOGIN_ATTEMPTS 1 PASSWORD_LOCK_TIME 1;
    CREATE USER discarded IDENTIFIED BY 'old' FAILED_LOGIN_ATTEMPTS 3 PASSWORD_LOCK_TIME 1;
    ALTER USER discarded IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD`);
    const groups = [
      ['replaced', 'closed', await eight('replaced')],
      ['retained', 'ok', await eight('retained')],
      ['discarded', 'closed', await eight('discarded')],
    ] as const;
    await bed.asRoot(`ALTER USER replaced IDENTIFIED BY 'new'; ALTER USER discarded DISCARD OLD PASSWORD;
    ALTER USER retained IDENTIFIED BY 'new' RETAIN CURRENT PASSWORD`);
    await bed.switchover();
    for (const [user, expected, connections] of groups) {
      for (const one of connections)
        assert.equal(await outcomeOf(one.query('DO 1')), expected, user);
      await logIn(user, 'new');
    }
  },
);

test(
  'if the gateway does not use GTID tags, a failover closes only the connections with a commit whose outcome is unknown',
  OPTIONS,
  async (t) => {
    await bed.primary();
    const tagged = await session(
      table('doubt'),
      table('waited'),
      'INSERT INTO waited VALUES (1, 0)',
      'CREATE FUNCTION adds() RETURNS INT BEGIN INSERT INTO doubt (n) VALUES (2); RETURN 1; END',
      'CREATE VIEW adding AS SELECT adds()',
    );
    await withoutTags(t);
    const idle = await session('INSERT INTO waited VALUES (2, 0)');
    const open = await session('BEGIN', 'UPDATE waited SET n = n + 1 WHERE id = 1');
    const waiting = [];
    for (const sql of [
      'UPDATE waited SET n = n + 10 WHERE id = 1',
      'SELECT n FROM waited WHERE id = 1 FOR SHARE',
    ]) {
      waiting.push(outcomeOf((await session()).query(sql)));
      await untilRunning(idle, sql);
    }
    const committing = [
      [await session(), 'INSERT INTO doubt (n) VALUES (1)'],
      [await session(), 'SELECT * FROM adding'],
      [await session('BEGIN', 'INSERT INTO doubt (n) VALUES (3)'), 'COMMIT'],
      [await session('BEGIN', 'INSERT INTO doubt (n) VALUES (4)'), 'BEGIN'],
      [
        await session('SET autocommit = 0', 'INSERT INTO doubt (n) VALUES (5)'),
        'SET autocommit = 1',
      ],
      [
        await run(await bed.connect({ multipleStatements: true }), 'SET autocommit = 0'),
        'INSERT INTO doubt (n) VALUES (6); SET autocommit = 1',
      ],
    ] as const;
    const primary = await bed.primary();
    const replicas = bed.cluster.members.filter((one) => one !== primary);
    const root = await primary.connectAsRoot();
    let inDoubt: Promise<unknown>[] = [];
    await bed.fail('SIGKILL', async () => {
      await Promise.all(replicas.map((one) => one.freeze()));
      inDoubt = committing.map(([connection, sql]) => outcomeOf(connection.query(sql)));
      const count = `SELECT COUNT(*) FROM performance_schema.processlist
      WHERE user = 'shop' AND state RLIKE 'semi-sync ACK|handler commit'`;
      await waitFor('six waiting commits', async () => Number(await value(root, count)) === 6);
      await primary.freeze();
      await Promise.all(replicas.map((one) => one.thaw()));
    });
    assert.deepEqual(await Promise.all(inDoubt), Array(6).fill('closed'));
    await open.query('COMMIT');
    assert.deepEqual(await Promise.all(waiting), ['ok', 'ok']);
    assert.deepEqual(await rows(idle, 'SELECT n FROM waited'), [[11], [0]]);
    assert.deepEqual(await rows(idle, 'SELECT n FROM doubt GROUP BY n HAVING COUNT(*) > 1'), []);
    assert.equal(await value(tagged, 'SELECT @@gtid_next'), 'AUTOMATIC');
  },
);

slowTest(
  'if the gateway does not use GTID tags, switchovers cause no client errors, and no commit gets a tagged GTID',
  OPTIONS,
  async (t) => {
    await withoutTags(t);
    await bed.primary();
    const observer = await session();
    const earlier = String(await value(observer, 'SELECT @@gtid_executed'));
    const stop = await startWriters(session, 'untagged');
    for (let count = 0; count < 5; count += 1) await bed.switchover();
    await stop();
    const added = await value(observer, `SELECT GTID_SUBTRACT(@@gtid_executed, '${earlier}')`);
    assert.match(String(added), /^[\da-f:,\s-]+$/);
  },
);

for (const fault of ['kill', 'switchover'])
  slowTest(
    `a ${fault === 'kill' ? fault : 'forced switchover'} rolls back an unfinished LOAD DATA LOCAL with error 1213`,
    OPTIONS,
    async (t) => {
      await allowFiles();
      const names = ['done', 'open', 'alone', 'inside', 'untagged'].map(
        (name) => `${fault}_${name}`,
      );
      const done = await session(...names.map(table));
      const open = await session('BEGIN');
      const alone = await session();
      const inside = await session('BEGIN');
      const infileStreamFactory = fileOf('1\n2\n');
      await done.query({
        sql: `LOAD DATA LOCAL INFILE 'file' INTO TABLE ${fault}_done (@n) SET n = @n`,
        infileStreamFactory,
      });
      await open.query({ sql: loadInto(`${fault}_open`), infileStreamFactory });
      await inside.query(`INSERT INTO ${fault}_inside (n) VALUES (1)`);
      await withoutTags(t);
      const loading = Object.entries({ alone, inside, untagged: await session() });
      const finishes = await Promise.all(
        loading.map(([name, one]) => startLoad(one, `${fault}_${name}`)),
      );
      await (fault === 'kill' ? bed.fail('SIGKILL') : bed.forceSwitchover());
      assert.equal(await outcomeOf(open.query('COMMIT')), 1213);
      for (const finish of finishes) assert.equal(await finish(), 1213);
      assert.equal(await value(done, 'SELECT @n'), '2');
      const counts = `SELECT ${names.map((name) => `(SELECT COUNT(*) FROM ${name})`).join()}`;
      for (const one of [done, open, alone, inside])
        assert.deepEqual(await rows(one, counts), [[2, 0, 0, 0, 0]]);
    },
  );

slowTest(
  'a LOAD DATA LOCAL is not repeated if the primary dies during its commit',
  OPTIONS,
  async () => {
    await allowFiles();
    const connection = await session(table('landed'));
    let outcome: Promise<unknown> | undefined;
    await bed.killDuringCommit(() => {
      outcome = outcomeOf(
        connection.query({ sql: loadInto('landed'), infileStreamFactory: fileOf('1\n') }),
      );
    });
    assert.equal(await outcome, 'closed');
    assert.deepEqual(await rows(await session(), 'SELECT n FROM landed'), [[1]]);
  },
);

slowTest(
  'without a primary, the gateway delays reads from a replica whose applier lags, even though the replica receives heartbeats',
  OPTIONS,
  async () => {
    const primary = await bed.primary();
    const replica = bed.cluster.members.find((one) => one !== primary) ?? assert.fail();
    await session(table('lagging'));
    await bed.configure({ GATEWAY_STALE_READ_SECONDS: '3' });
    await restartGateways({ MYSQL_MEMBERS: membersText([replica]) });
    // Wait until the last commit is older than the staleness limit.
    await sleep(3000);
    const reader = await bed.connect({ port: bed.readPort });
    const blocker = await run(await replica.connect('operator'), 'LOCK TABLES shop.lagging READ');
    await bed.asRoot('INSERT INTO shop.lagging VALUES ()');
    const read = waitFor(
      'the row',
      async () => (await value(reader, 'SELECT id FROM lagging')) === 1,
    );
    await untilHeld();
    blocker.destroy();
    await read;
  },
);
