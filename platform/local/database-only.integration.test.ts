import assert from 'node:assert/strict';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { CACHE_DIR } from '../../common/paths.ts';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { set, TestStack } from '../../testing/harness/test-stack.ts';
import { slowTest } from '../../testing/tiers.ts';
import { pathsIn } from './stack/layout.ts';

const PARIS = "SELECT CONVERT_TZ('2024-07-01 12:00:00', 'UTC', 'Europe/Paris')";

slowTest(
  'a database-only stack serves MySQL applications without the API',
  { timeout: 280_000 },
  async (t) => {
    const cache = temporaryDirectory('holdfast-cache-');
    const stack = await TestStack.create({ env: { HOLDFAST_CACHE_DIR: cache } });
    t.after(stack.kill);
    const port = stack.config.basePort + 6;
    mkdirSync(join(cache, 'programs'), { recursive: true });
    const fetched = join(CACHE_DIR, 'programs/mysql');
    if (existsSync(fetched)) symlinkSync(fetched, join(cache, 'programs/mysql'));
    await stack.start(
      ...set('databaseOnly=true', 'mysql.slowQueryMs=200', 'mysql.performanceSchema=full'),
    );

    await t.test('Koa, Redis and nginx are neither downloaded nor started', async () => {
      assert.match(
        stack.supervisor.output(),
        new RegExp(`MySQL: 127.0.0.1:${port}.*\n.*holdfast database create`),
      );
      assert.doesNotMatch(readdirSync(join(cache, 'programs')).join(), /redis|nginx/);
      const { processes } = await stack.healthy();
      const kinds = new Set(processes.map(({ kind }) => kind));
      assert.deepEqual([...kinds].toSorted(), ['gateway', 'mysql', 'operator', 'sync']);
      assert.equal((await stack.run('status')).code, 0);
      for (const args of [
        ['scale', 'web=3'],
        ['seed', '--rows=1'],
        ['drill', '--here', 'no-fault'],
      ])
        assert.match((await stack.run(...args)).stderr, /needs the API/);
    });

    await t.test(
      "an application can use named time zones, and gets MySQL's default lock wait timeout",
      async () => {
        const uri = await stack.output('database', 'create', 'shop');
        using app = await stack.logIn({ uri, rowsAsArray: true, dateStrings: true });
        await app.query("SET time_zone = 'America/New_York'");
        const [rows] = await app.query(
          'SELECT FROM_UNIXTIME(1719835200), @@innodb_lock_wait_timeout',
        );
        assert.deepEqual(rows, [['2024-07-01 08:00:00', 50]]);
      },
    );

    await t.test(
      'slow statements appear in the slow query log and in Performance Schema digests, and the log is rotated',
      async () => {
        const query = (sql: string) => stack.query(sql, 'mysql-1');
        await query('SELECT SLEEP(0.3) AS tortoise');
        assert.match(await stack.output('logs', 'mysql-1-slow'), /SLEEP\(0.3\) AS tortoise/);
        const digests = `SELECT COUNT(*) FROM performance_schema.events_statements_summary_by_digest
      WHERE DIGEST_TEXT LIKE '%tortoise%'`;
        assert.deepEqual(await query(digests), ['1']);
        const log = pathsIn(stack.dataDir).log('mysql-1-slow');
        await query(`SELECT SLEEP(0.3), LENGTH('${'x'.repeat(11_000_000)}') AS n`);
        await stack.until(
          'the rotation',
          () => existsSync(`${log}.1`) && statSync(log).size < 100_000,
        );
        await query('SELECT SLEEP(0.3) AS snail');
        await stack.until('the next entry', () => readFileSync(log, 'utf8').includes('snail'));
        assert.ok(statSync(log).size < 100_000);
      },
    );

    await t.test(
      "MySQL's time zone tables survive the loss of the primary and its disk",
      async () => {
        await stack.assertEverywhere(PARIS, ['2024-07-01 14:00:00']);
        const old = await stack.primary();
        stack.signal(old, 'SIGSTOP');
        rmSync(join(stack.dataDir, old, 'data'), { recursive: true });
        stack.signal(old, 'SIGKILL');
        await stack.until('a new primary', ({ operator }) => (operator?.primary ?? old) !== old);
        await stack.healthy();
        await stack.assertEverywhere(PARIS, ['2024-07-01 14:00:00']);
      },
    );

    await t.test('a drill with only SQL clients runs without the API', async () => {
      const out = temporaryDirectory('holdfast-drill-');
      const args = ['--here', 'gateway-fleet', '--no-time-limits', '--out', out];
      const { code, stdout, stderr } = await stack.run('drill', ...args);
      assert.equal(code, 0, stdout + stderr);
      assert.match(stderr, /1000 SQL clients: \d+ acknowledged writes, 0 errors/);
    });

    await t.test('with an expired certificate, only clients that verify it fail', async () => {
      const ca = await makeAuthority();
      const { certificate, key } = await makeCertificate(ca, { names: ['localhost'], days: -0.5 });
      const file = join(temporaryDirectory('holdfast-expired-'), 'both.pem');
      writeFileSync(file, certificate + key);
      await stack.query("CREATE USER visitor IDENTIFIED BY 'visitor'");
      await stack.stop();
      await stack.start(...set('databaseOnly=true', `gateway.tls.certificate=${file}`));
      assert.match(stack.supervisor.output(), /Warning: Clients that verify .* expired at/);
      const login = { host: '127.0.0.1', port, user: 'visitor', password: 'visitor' };
      for (const more of [
        { ssl: { rejectUnauthorized: false } },
        { allowPublicKeyRetrieval: true },
      ]) {
        using session = await connectSql({ ...login, ...more });
        await session.query('DO 1');
      }
      await assert.rejects(connectSql({ ...login, ssl: { ca: ca.certificate } }), /has expired/);
    });

    await t.test(
      "restarting without databaseOnly adds the API, and keeps the user's changes to the time zone tables",
      async () => {
        await stack.query("DELETE FROM mysql.time_zone_name WHERE Name <> 'UTC'");
        await stack.stop();
        delete stack.env['HOLDFAST_CACHE_DIR'];
        await stack.start();
        assert.equal((await fetch(`${stack.url}/api/property`)).status, 200);
        await stack.assertEverywhere('SELECT COUNT(*) FROM mysql.time_zone_name', ['1']);
        await stack.assertEverywhere("SHOW DATABASES LIKE 'shop'", ['shop']);
      },
    );
  },
);
