import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { createConnection, type RowDataPacket } from 'mysql2/promise';
import { connect } from '../../common/mysql-client/index.ts';
import { DATABASE, USERS } from '../../common/names.ts';
import { signalProcess } from '../../common/system/processes.ts';
import { Recording } from '../../dashboard/server/recording.ts';
import { runCli, startCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import type { Stage } from '../../drills/scenario.ts';
import { primaryOf } from '../../drills/stack/members.ts';
import { Stack } from '../../drills/stack/stack.ts';
import { OwnStages, type Needs } from '../../drills/stages.ts';
import { underLoad } from '../../drills/testing/under-load.ts';
import { askRedis, currentMaster } from '../../platform/local/redis/client.ts';
import { readSecrets } from '../../platform/local/stack/data-directory.ts';
import { recordFile } from '../../platform/local/stack/file-store.ts';
import { membersFrom, pathsIn, portsFrom } from '../../platform/local/stack/layout.ts';
import { slowTest } from '../tiers.ts';

// Tests `holdfast scale` on a local stack under a drill's load, and checks the request history.

const LIMIT = { timeout: 400_000 };
const { signal } = new AbortController();
const stages = new OwnStages({
  now: () => performance.now(),
  signal,
  note: () => undefined,
  recording: new Recording(),
});
after(stages.end);

let stage: Stage;
async function use(needs: Partial<Needs> = {}): Promise<void> {
  stage = await stages.stageFor({ name: 'scale', needs: 'its own stack', ...needs });
}

const run = (...args: string[]) => runCli([...args, '--data', stage.stack.dataDir]);
async function holdfast(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await run(...args);
  assert.equal(code, 0, stdout + stderr);
  return stdout;
}
const countsNow = async () => (await holdfast('scale')).trim();
const processes = async (kind?: string) =>
  (await stage.stack.status()).processes.filter((one) => (kind ?? one.kind) === one.kind);
const pids = async () => new Map((await processes()).map(({ name, pid }) => [name, pid]));
async function master(): Promise<string | undefined> {
  const sentinels = (await processes('sentinel')).map(({ port }) => ({ host: '127.0.0.1', port }));
  const found = await currentMaster(sentinels, secrets().redis.password);
  return (await processes('redis')).find(({ port }) => port === found?.port)?.name;
}
const secrets = () => readSecrets(pathsIn(stage.stack.dataDir).secrets);
const redis = (port: number, command: string) =>
  askRedis(
    { host: '127.0.0.1', port },
    { commands: [command], password: secrets().redis.password, timeoutMs: 5000 },
  );

/** Scales, and checks that no remaining process was restarted. */
async function scale(...counts: string[]): Promise<string> {
  const before = await pids();
  const output = await holdfast('scale', ...counts);
  for (const [name, pid] of await pids()) assert.equal(pid, before.get(name) ?? pid, name);
  return output;
}

/** Returns each Sentinel's view of the master, as `replicas/other Sentinels/quorum`. */
const sentinelViews = async () =>
  Promise.all(
    (await processes('sentinel')).map(async ({ port }) => {
      const reply = (await redis(port, 'SENTINEL MASTER holdfast')) as string[];
      const field = (name: string) => reply[reply.indexOf(name) + 1];
      return ['num-slaves', 'num-other-sentinels', 'quorum'].map(field).join('/');
    }),
  );

const untilServes = (index: number) =>
  waitFor(
    `web-${index} to get API requests`,
    async () => {
      // Send concurrent requests, because nginx chooses the process with the fewest connections.
      const url = `${stage.stack.urls[0]}/api/property/999999999`;
      await Promise.all(Array.from({ length: 4 }, async () => (await fetch(url)).text()));
      const port = portsFrom(stage.stack.basePort).webMetrics(index);
      const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
      return /^holdfast_http_request\w+_count\{[^}]*\/api\/[^}]*\} [1-9]/m.test(metrics);
    },
    30_000,
    200,
  );

async function primaryStatus(name: string): Promise<number> {
  const primary = await primaryOf(stage.stack, signal);
  await using sql = await stage.stack.sql(primary);
  const [[row]] = await sql.query<RowDataPacket[]>('SHOW GLOBAL STATUS LIKE ?', [name]);
  return Number(row?.['Value']);
}

async function restart(): Promise<void> {
  assert.ok(stage.own !== null);
  await stage.own.end();
  await stage.own.start(signal);
  stage = { ...stage, stack: await Stack.find(stage.stack.dataDir) };
}

const record = async () => (await recordFile(stage.stack.dataDir).read()).value;

async function killOnceRecorded(...args: string[]): Promise<void> {
  const last = await record();
  const { child } = startCli([...args, '--data', stage.stack.dataDir]);
  await waitFor('the request', async () => (await record())?.id !== last?.id, 120_000, 10);
  child.kill('SIGKILL');
}

async function outcome(): Promise<string | undefined> {
  await waitFor('the outcome', async () => (await record())?.outcome !== null, 300_000);
  return (await record())?.outcome?.kind;
}

test('the web and edge tiers scale up and down under load', LIMIT, async (t) => {
  await use();
  await underLoad(t, stage, async () => {
    const output = await scale('web=3', 'edge=3');
    assert.match(output, /^starting web-2$/m);
    assert.match(output, /^web=3 edge=3 redis=3 sentinel=3$[^]*^ {2}edge:\n {4}replicas: 3$/m);
    await untilServes(2);
    await killOnceRecorded('scale', 'web=2', 'edge=2');
    assert.equal(await outcome(), 'done');
    assert.equal(await countsNow(), 'web=2 edge=2 redis=3 sentinel=3');
  });
});

test(
  'a database is still created if "holdfast database create" is killed after submitting the request',
  LIMIT,
  async () => {
    await use();
    await killOnceRecorded('database', 'create', 'shop');
    assert.equal(await outcome(), 'done');
    const { password } = new URL(await holdfast('database', 'url', 'shop'));
    assert.ok(!JSON.stringify(await record()).includes(password));
  },
);

slowTest(
  'a database is still created if the supervisor is killed and restarted during the operation',
  LIMIT,
  async () => {
    await use();
    {
      // Hold the backup lock, so that `database create` blocks at its first DDL statement.
      await using root = await stage.stack.root(await primaryOf(stage.stack, signal));
      await root.query('LOCK INSTANCE FOR BACKUP');
      await killOnceRecorded('database', 'create', 'blog');
      const blocked =
        "SELECT 1 FROM information_schema.processlist WHERE state LIKE '%backup lock'";
      const isBlocked = async () => (await root.query<RowDataPacket[]>(blocked))[0].length > 0;
      await waitFor('the step', isBlocked, 120_000);
      signalProcess((await stage.stack.status()).pid, 'SIGKILL');
    }
    assert.equal((await record())?.outcome, null);
    await restart();
    assert.equal(await outcome(), 'done');
    const uri = (await holdfast('database', 'url', 'blog')).trim();
    await using sql = await createConnection({ uri, allowPublicKeyRetrieval: true });
    await sql.query('CREATE TABLE post (id INT PRIMARY KEY)');
  },
);

slowTest('scaling finishes although the supervisor is killed at each step', LIMIT, async () => {
  await use();
  for (const [counts, steps, views] of [
    [['web=3', 'redis=4'], ['web: setting', 'web: updating', 'redis: updating'], '3/2/2'],
    [['web=2', 'redis=3'], ['web: updating', 'redis: updating'], '2/2/2'],
  ] as const) {
    await killOnceRecorded('scale', ...counts);
    for (const step of steps) {
      const { pid } = await stage.stack.status();
      const isReached = async () =>
        (await record())?.progress.some(({ text }) => text.startsWith(step)) === true;
      await waitFor(step, isReached, 120_000, 10);
      signalProcess(pid, 'SIGKILL');
      await restart();
    }
    assert.equal(await outcome(), 'done');
    assert.equal(await countsNow(), `${counts[0]} edge=2 ${counts[1]} sentinel=3`);
    assert.deepEqual(await sentinelViews(), Array(3).fill(views));
  }
});

slowTest('scaling fails without changes when a required port is in use', LIMIT, async () => {
  await use();
  const before = await pids();
  const port = portsFrom(stage.stack.basePort).web(3);
  await using other = createServer().listen(port, '127.0.0.1');
  await once(other, 'listening');
  const { code, stderr } = await run('scale', 'web=4');
  assert.equal(code, 1);
  assert.match(stderr, new RegExp(`Port ${port} \\(for web-3\\) is in use`));
  assert.deepEqual(await pids(), before);
});

slowTest(
  'Redis still fails over after scaling its servers 3 → 5 → 2 and its Sentinels 3 → 5 → 3',
  LIMIT,
  async (t) => {
    await use();
    await underLoad(t, stage, async () => {
      await scale('redis=5', 'sentinel=5');
      assert.deepEqual(await sentinelViews(), Array(5).fill('4/4/3'));
      const ports = portsFrom(stage.stack.basePort);
      await redis(ports.redis(4), 'CONFIG SET replica-priority 1');
      await waitFor(
        'redis-4 to be the master',
        async () => {
          if ((await master()) === 'redis-4') return true;
          await redis(ports.sentinel(0), 'SENTINEL FAILOVER holdfast').catch(() => undefined);
          await sleep(4000);
          return false;
        },
        90_000,
      );
      assert.match(await scale('redis=2', 'sentinel=3'), /handing the Redis master over/);
      assert.deepEqual(await sentinelViews(), ['1/2/2', '1/2/2', '1/2/2']);

      const name = await master();
      assert.ok(name !== undefined);
      // Kill the master repeatedly, because it restarts before the Sentinels notice a single kill.
      await waitFor(
        `a failover from ${name}`,
        async () => {
          const victim = await stage.stack.process(name);
          if (victim !== null) signalProcess(victim.pid, 'SIGKILL');
          return ((await master()) ?? name) !== name;
        },
        60_000,
      );
    });
  },
);

slowTest(
  'rerunning holdfast scale with an unchanged Sentinel count corrects a wrong quorum setting on a Sentinel',
  LIMIT,
  async () => {
    await use();
    await scale('redis=3', 'sentinel=3');
    await redis(portsFrom(stage.stack.basePort).sentinel(1), 'SENTINEL SET holdfast quorum 3');
    assert.match(await scale('sentinel=3'), /^sentinel-1: quorum 2 of 3$/m);
    assert.deepEqual(await sentinelViews(), ['2/2/2', '2/2/2', '2/2/2']);
  },
);

/** Lowers `max_connections`, because twenty clients would not exhaust the default. */
async function useFewConnections(): Promise<void> {
  await use();
  await using sql = await stage.stack.sql(await primaryOf(stage.stack, signal));
  await sql.query('SET GLOBAL max_connections = 300');
}

slowTest("20 web processes do not exhaust the primary's max_connections", LIMIT, async (t) => {
  await useFewConnections();
  await underLoad(t, stage, async () => {
    await scale('web=20');
    await untilServes(19);
    t.diagnostic(`connections of the primary: ${await primaryStatus('Threads_connected')} of 300`);
    await scale('web=2');
  });
  assert.ok((await primaryStatus('Max_used_connections')) <= 250);
});

test(
  "twenty busy clients with shareConnections together stay below the primary's max_connections",
  LIMIT,
  async () => {
    await useFewConnections();
    const clients = Array.from({ length: 20 }, () =>
      connect({
        members: membersFrom(stage.stack.basePort),
        user: USERS.service,
        password: secrets().mysql.service,
        database: DATABASE,
        poolSize: 40,
        shareConnections: true,
      }),
    );
    try {
      const primaries = await Promise.all(
        clients.map(({ topology }) => topology.waitForPrimary(signal)),
      );
      // Wait until each client has counted the clients that share its account, and has shrunk its
      // connection pools to its share of max_connections. A client recounts every two seconds, or
      // every six seconds while it finds no primary.
      await sleep(3000);
      const statements = primaries
        .flatMap(({ pool, writes }) => [pool, writes])
        .flatMap((pool) =>
          Array.from({ length: 20 }, () => pool.run('DO SLEEP(0.2)', [], { deadlineMs: 60_000 })),
        );
      await Promise.all(statements);
      const used = await primaryStatus('Max_used_connections');
      assert.ok(used > 100 && used <= 260, `${used} connections`);
      assert.equal(await primaryStatus('Connection_errors_max_connections'), 0);
    } finally {
      await Promise.all(clients.map((client) => client.close()));
    }
  },
);

slowTest(
  'replica counts set by "holdfast scale" survive a restart, and apply until the corresponding replicas setting changes',
  LIMIT,
  async (t) => {
    await use();
    await scale('web=3', 'edge=3', 'redis=4', 'sentinel=5');
    await holdfast('passwords', 'change');
    await restart();
    assert.equal(await countsNow(), 'web=3 edge=3 redis=4 sentinel=5');
    assert.deepEqual(await sentinelViews(), Array(5).fill('3/4/3'));
    assert.match(await holdfast('config'), /^web\.replicas +3 +holdfast scale$/m);

    const mysql = (await processes('mysql')).map(({ pid }) => pid);
    await underLoad(t, stage, async () => {
      await holdfast('reload', '--set', 'web.replicas=4');
      assert.equal(await countsNow(), 'web=4 edge=3 redis=4 sentinel=5');
      // Restoring the setting's old value does not bring back the count from `holdfast scale`.
      await holdfast('reload', '--set', 'web.replicas=2');
      assert.equal(await countsNow(), 'web=2 edge=3 redis=4 sentinel=5');
    });
    assert.deepEqual(
      (await processes('mysql')).map(({ pid }) => pid),
      mysql,
    );
  },
);

for (const cache of ['double', 'sharded'] as const)
  slowTest(
    `the ${cache} cache scales to 5 servers and to 2 on a stack with proxied network links`,
    LIMIT,
    async (t) => {
      await use({ cache, needs: 'links' });
      await underLoad(t, stage, async () => {
        await scale('redis=5', 'web=3');
        const port = portsFrom(stage.stack.basePort).redis(4);
        await waitFor(
          'redis-4 to get responses',
          async () => Number(await redis(port, 'DBSIZE')) > 0,
          30_000,
        );
        for (const [from, to] of [
          ['web-0', 'redis-4'],
          ['nginx', 'web-2'],
        ] as const) {
          const [link] = stage.own?.links?.between(from, to) ?? [];
          await waitFor(
            `${from} to use its link to ${to}`,
            async () => (link?.connections ?? 0) > 0,
            30_000,
          );
        }
        await scale('redis=2');
        // After the scale-down, some cache keys return to the Redis server that had them before the
        // scale-up, and that still has their old responses. Keep the load running to check that no
        // stale response is served.
        await sleep(2000);
      });
      assert.equal(await countsNow(), 'web=3 edge=2 redis=2');
      assert.match((await run('scale', 'sentinel=5')).stderr, /This stack has no Sentinels/);
    },
  );
