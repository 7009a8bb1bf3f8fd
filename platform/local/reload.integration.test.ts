import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { USERS } from '../../common/names.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { startLoad } from '../../service/testing/load.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { whyNotHealthy } from '../maintenance/health.ts';
import { headlineOf } from '../status/headline.ts';
import { localScrapeConfig } from './scrape-config.ts';
import { portsFrom } from './stack/layout.ts';

const directory = temporaryDirectory('holdfast-reload-');
const file = join(directory, 'holdfast.yaml');
const write = (settings: string) => writeFileSync(file, `platforms: [local]\n${settings}`);

const stack = await TestStack.create({ env: { INIT_CWD: directory } });
const { config, dataDir: data, run: holdfast, healthy } = stack;
before(() => stack.start().then(healthy));
after(stack.kill);

const pids = async () =>
  Object.fromEntries((await stack.status()).processes.map(({ name, pid }) => [name, pid]));

test('holdfast reload rejects an invalid configuration without restarting any process', async () => {
  const running = await pids();
  for (const [settings, message] of [
    ['mysql.config.sync_binlog: 0', /sync_binlog \(holdfast.yaml\): this option is protected/],
    ['mysql.config.require_secure_transport: on', /set `requireTls: true` on entries of/],
    ['mysql.config.max_conections: 5', /rejected by MySQL .*unknown variable 'max_conections=5'/],
    ['mysql.config.max_connections: 0', /rejected by MySQL .*adjusted to 1/],
    ['redis.layer: double', /redis.layer cannot change while the stack runs/],
  ] as const) {
    write(settings);
    const { code, stderr } = await holdfast('reload');
    assert.match(stderr, message);
    assert.equal(code, 2);
  }
  const unauthorized = await fetch(
    `http://127.0.0.1:${portsFrom(config.basePort).supervisor}/reload`,
    { method: 'POST' },
  );
  assert.equal(unauthorized.status, 401);
  assert.deepEqual(await pids(), running);
  await stack.assertEverywhere('SELECT @@max_connections', ['1400']);
});

test('holdfast reload says so if it did not apply a file without platforms', async () => {
  writeFileSync(file, 'logLevel: warn');
  const { stdout } = await holdfast('reload');
  assert.match(stdout, /^No process was changed, and holdfast.yaml was not applied. Add "local"/m);
});

test('if a member fails to start with reloaded MySQL options, it is rolled back to the old options', async () => {
  const primary = (await stack.status()).operator?.primary ?? '';
  const running = await pids();
  // This invalid time zone passes validation but makes the start fail, because mysqld resolves the
  // time zone only at startup.
  write('mysql.config.default_time_zone: "+99:00"');
  const { code, stderr } = await holdfast('reload');
  assert.match(stderr, /mysql-\d exited with the new settings. It was rolled back/);
  assert.equal(code, 1);
  await healthy();
  const now = await pids();
  assert.equal(Object.keys(now).filter((name) => now[name] !== running[name]).length, 1);
  assert.equal(now[primary], running[primary]);
  await stack.assertEverywhere('SELECT @@max_connections', ['1400']);
});

test('a reload under load updates the primary last, and fails no request', async (t) => {
  const { url, operator } = await stack.status();
  const primary = operator?.primary ?? '';
  write(String.raw`logLevel: warn
redis: { maxMemoryMiB: 32 }
monitoring: { mysqlExporter: true }
mysql:
  config:
    max_connections: 1000
    slow-query-log: yes
    init_connect: 'DO "a # \\ b"'
`);
  const end = startLoad([url], { writers: 4, readers: 4, pauseMs: 20 });
  t.after(end);
  const reloading = holdfast('reload');
  const headlines = [];
  while ((await Promise.race([reloading, sleep(100)])) === undefined)
    headlines.push(headlineOf(await stack.status()));
  const { code, stdout, stderr } = await reloading;
  const { failures, acknowledged, slowestWrite } = await end();
  t.diagnostic(`${acknowledged.length} writes; the slowest took ${Math.round(slowestWrite)} ms`);
  assert.deepEqual([code, stderr, failures], [0, '', []]);
  assert.deepEqual(stdout.split('\n').slice(3), [
    `switching the primary over from ${primary}`,
    `updating ${primary}`,
    ...[
      'operator',
      'gateway-0',
      'gateway-1',
      'redis-0',
      'redis-1',
      'redis-2',
      'web-0',
      'web-1',
    ].map((name) => `updating ${name}`),
    'starting exporter-0',
    'starting exporter-1',
    'starting exporter-2',
    'Reloaded. Processes updated: 14.',
    '',
  ]);
  const variables = 'SELECT @@max_connections, @@slow_query_log, @@init_connect';
  await stack.assertEverywhere(variables, [String.raw`1000 1 DO "a # \\ b"`]);
  await stack.assertEverywhere('SELECT COUNT(*) FROM holdfast.property', [
    `${acknowledged.length}`,
  ]);
  assert.match(readFileSync(join(data, 'redis-2/redis.conf'), 'utf8'), /^maxmemory 32mb$/m);
  assert.equal((await holdfast('reload')).stdout, 'All processes are up to date.\n');

  await t.test('the status says updating instead of degraded', () => {
    const inState = (wanted: string) => headlines.filter(({ state }) => state.startsWith(wanted));
    for (const member of ['mysql-0', 'mysql-1', 'mysql-2']) {
      const restart = new RegExp(`^applying new settings to ${member}; .*${member} is unreachable`);
      assert.ok(
        inState('updating').some(({ detail }) => restart.test(detail)),
        member,
      );
    }
    // On a busy machine, another member can really miss a poll.
    assert.ok(
      inState('degraded').length < inState('updating').length / 10,
      JSON.stringify(inState('degraded')),
    );
    t.diagnostic(`${inState('degraded').length} of ${headlines.length} polls said degraded`);
  });

  await t.test('a reload is refused if the file has lost its platforms', async (own) => {
    const text = readFileSync(file, 'utf8');
    own.after(() => writeFileSync(file, text));
    writeFileSync(file, text.replace('platforms: [local]', ''));
    const refused = await holdfast('reload');
    assert.match(refused.stderr, /a reload would revert all of its settings: add "local"/);
    assert.equal(refused.code, 2);
  });

  await t.test(
    'all collectors of each exporter work at the address in the scrape configuration',
    async () => {
      const settings = { ...config.settings, monitoring: { mysqlExporter: true } };
      const members = localScrapeConfig(settings, 'local').static_configs.filter(
        ({ labels }) => labels.job === 'holdfast-mysql',
      );
      assert.equal(members.length, 3);
      for (const { targets, labels } of members) {
        const metrics = await (await fetch(`http://${targets[0]}/metrics`)).text();
        const isPrimary = labels.instance === (await stack.primary());
        assert.match(metrics, /^mysql_up 1$/m);
        assert.match(metrics, /^mysql_global_variables_max_connections 1000$/m);
        assert.match(
          metrics,
          new RegExp(`^mysql_global_variables_read_only ${isPrimary ? 0 : 1}$`, 'm'),
        );
        assert.doesNotMatch(metrics, /^mysql_exporter_collector_success.* 0$/m);
        if (!isPrimary) assert.match(metrics, /^mysql_slave_status_replica_io_running\{.* 1$/m);
      }
    },
  );

  await t.test(
    "the exporters' account has only monitoring privileges, and is not compared",
    async () => {
      await stack.assertEverywhere("SHOW GRANTS FOR holdfast_monitor@'127.0.0.1'", [
        'GRANT PROCESS, REPLICATION CLIENT ON *.* TO `holdfast_monitor`@`127.0.0.1`',
        'GRANT SYSTEM_USER ON *.* TO `holdfast_monitor`@`127.0.0.1`',
      ]);
      const verified = await holdfast('verify');
      assert.equal(verified.code, 0, verified.stdout + verified.stderr);
    },
  );

  await t.test('a killed exporter is restarted, and MySQL stays healthy', async () => {
    process.kill((await stack.processNamed('exporter-0')).pid, 'SIGKILL');
    const { operator: after } = await stack.until('a restart of the exporter', ({ processes }) =>
      processes.some(
        ({ name, state, restarts }) =>
          name === 'exporter-0' && state === 'running' && restarts === 1,
      ),
    );
    assert.equal(after.situation, 'healthy');
  });
});

test('a changed nginx setting is applied without restarting nginx', async () => {
  const running = await pids();
  const { stdout } = await holdfast('reload', '--set', 'edge.cacheSeconds=3600');
  assert.match(stdout, /^changed: edge.cacheSeconds\nupdating nginx-0\nupdating nginx-1\nReloaded/);
  assert.match(
    readFileSync(join(data, 'nginx-1/nginx.conf'), 'utf8'),
    /proxy_cache_valid 200 3599s;/,
  );
  assert.deepEqual(await pids(), running);
});

test('holdfast reload can change gateway.flowControlSeconds even while a replica lags', async () => {
  const running = await pids();
  {
    // The operator would kill any other account's session for blocking the applier.
    using replica = await connectSql({
      host: '127.0.0.1',
      port: portsFrom(config.basePort).mysqlAdmin((await stack.primary()) === 'mysql-0' ? 1 : 0),
      user: USERS.operator,
      password: stack.passwords.operator,
      allowPublicKeyRetrieval: true,
    });
    await replica.query('LOCK TABLES holdfast.property READ');
    await stack.query("INSERT INTO holdfast.property (address) VALUES ('lagging')");
    await stack.until('replication lag', ({ operator }) =>
      (operator?.members ?? []).some(({ lagSeconds }) => (lagSeconds ?? 0) > 3),
    );
    const { stdout, stderr } = await holdfast('reload', '--set', 'gateway.flowControlSeconds=1');
    assert.match(stdout, /updating gateway-0\nupdating gateway-1\nReloaded/, stderr);
  }
  await stack.until('the end of the lag', ({ operator }) => whyNotHealthy(operator) === undefined);
  assert.deepEqual(await pids(), running);
});

test('holdfast reload starts or stops the backup process', async () => {
  const on = await holdfast(
    'reload',
    '--set',
    'backup.enabled=true',
    '--set',
    `backup.repository=${join(directory, 'backups')}`,
  );
  assert.match(on.stdout, /starting backup\nReloaded/);
  assert.match(on.stderr, /STORE THE BACKUP PASSWORD/);
  assert.equal(typeof (await pids())['backup'], 'number');
  assert.match(
    (await holdfast('reload', '--set', 'backup.enabled=false')).stdout,
    /stopping backup\nupdating operator\nReloaded/,
  );
  assert.equal((await pids())['backup'], undefined);
});
