import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { groupMembers, identify, isAlive } from '../../common/system/processes.ts';
import { runCli, type RunningCli } from '../../drills/harness/cli.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { changeUnderLoad } from '../../testing/harness/password-rotation.ts';
import { TestStack } from '../../testing/harness/test-stack.ts';
import { portsFrom } from './stack/layout.ts';
import { type RecordedProcess, readRecord } from './supervisor/record.ts';
import { importDump } from './testing/import-dump.ts';
import { assertPaused, pausePrimaryUnderLoad, remedyFor } from './testing/pause-member.ts';
import { attackFrom } from './testing/service-privileges.ts';

/** The test timeout, long enough for a busy machine with two cores. */
const LIMIT = { timeout: 300_000 };

const stack = await TestStack.create();
const { dataDir, config, url, run: cli, status: statusOf } = stack;
/** Every process that the tests have started, so that the cleanup can kill any survivors. */
const ever = new Map<string, RecordedProcess>();

after(async () => {
  note();
  await stack.kill();
  for (const { pid, born } of ever.values())
    if (identify(pid)?.born === born) process.kill(-pid, 'SIGKILL');
});

function note(): readonly RecordedProcess[] {
  const processes = readRecord(join(dataDir, 'supervisor.json'))?.processes ?? [];
  for (const process of processes) ever.set(`${process.pid}/${process.born}`, process);
  return processes;
}

async function startStack(): Promise<RunningCli> {
  await stack.start();
  note();
  return stack.supervisor;
}

const stillRunning = (): readonly string[] =>
  [...ever.values()].filter(isAlive).map(({ name }) => name);

const api = (path: string, init: RequestInit = {}): Promise<Response> =>
  fetch(`${url}/api/property${path}`, init);

async function post(address: string): Promise<number> {
  const response = await api('', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ address }),
  });
  const text = await response.text();
  assert.equal(response.status, 201, text);
  return (JSON.parse(text) as { id: number }).id;
}

const addressOf = async (id: number): Promise<string> => {
  const response = await api(`/${id}`, { headers: { cookie: 'holdfast_seen=none' } });
  assert.equal(response.status, 200);
  return ((await response.json()) as { address: string }).address;
};

const pidOf = async (name: string): Promise<number> =>
  (await stack.processNamed(name)).pid ?? assert.fail(`${name} does not run`);

const until = (what: string, happened: () => Promise<boolean>): Promise<void> =>
  waitFor(what, happened, 30_000, 100);

test('a stack starts, executes CLI commands, and keeps its data', LIMIT, async (context) => {
  const first = await startStack();
  const one = await post('1 First Street');

  await context.test('the time zones are loaded when the stack is ready', async () => {
    const sql = "SELECT CONVERT_TZ('2024-07-01 12:00:00', 'UTC', 'Europe/Paris')";
    assert.match(await stack.output('mysql', '-e', sql), /2024-07-01 14:00:00/);
  });

  await context.test('the status lists every process with its role', async () => {
    // Waits, because the stack reports ready after its first write, when Redis and the Sentinels
    // may still be starting.
    await until('all run, and one Redis is the master', async () => {
      const { processes } = await statusOf();
      return (
        processes.every(({ state }) => state === 'running') &&
        processes.filter(({ role }) => role === 'master').length === 1
      );
    });
    const { processes, operator, readySeconds } = await statusOf();
    assert.equal(processes.length, 19);
    const roles = processes.map(({ kind, role }) => `${kind} ${role ?? ''}`).sort();
    assert.equal(roles.filter((role) => role === 'mysql primary').length, 1);
    assert.equal(roles.filter((role) => role === 'redis master').length, 1);
    assert.equal(roles.filter((role) => role === 'sync syncs').length, 3);
    assert.equal(operator?.epoch, 1);
    assert.ok(readySeconds !== null && readySeconds > 0);
    const leads = (pid: number): boolean => groupMembers(pid).some((one) => one.pid === pid);
    assert.ok(processes.every(({ pid }) => pid !== null && leads(pid)));
  });

  await context.test(
    'nginx caches a response, but not for a client that has just written',
    async () => {
      const kinds = new Set<string>();
      for (let tries = 0; tries < 100 && !kinds.has('HIT'); tries += 1)
        kinds.add((await api('')).headers.get('x-cache') ?? 'none');
      assert.ok(kinds.has('HIT'), `only ${[...kinds].join(', ')}`);
      const page = await api('', { headers: { cookie: 'holdfast_seen=none' } });
      assert.equal(page.headers.get('x-cache'), 'BYPASS');
      assert.equal(page.headers.get('x-accel-expires'), null);
    },
  );

  await context.test(
    'holdfast mysql connects to the primary, and passes its arguments to the client',
    async () => {
      const args = ['--skip-column-names', '-e', 'SELECT address FROM property'];
      const { code, stdout, stderr } = await runCli(['mysql', '--data', dataDir, '--', ...args]);
      assert.deepEqual([code, stdout, stderr], [0, '1 First Street\n', '']);
    },
  );

  await context.test(
    'the credentials of a compromised API process allow changing rows, but not administering MySQL or Redis',
    async () => {
      const redis = [0, 1, 2].map(portsFrom(config.basePort).redis);
      const servers = redis.map((port) => ({ host: '127.0.0.1', port }));
      await attackFrom(await pidOf('web-0'), 'mysql-0', servers);
    },
  );

  await context.test("importing a SQL dump does not change the cluster's failover epoch", () =>
    importDump(dataDir, portsFrom(config.basePort).mysql(0)),
  );

  await context.test(
    "holdfast status shows whether each replica has all of the primary's transactions",
    async () => {
      const isHealthy =
        /^healthy since \d\d:\d\d:\d\d: mysql-0 is the primary, and all replicas replicate from it$/m;
      const hasAll =
        /^mysql-1 {2}replica, epoch 1; reachable; receiver on; has every transaction that mysql-0 has$/m;
      let stdout = '';
      // Polls, because the replicas may still be applying the dump that the previous test imported.
      await until('mysql-1 to have all rows', async () => {
        ({ stdout } = await cli('status'));
        return isHealthy.test(stdout) && hasAll.test(stdout);
      });
      assert.match(stdout, /^mysql-0 {2}primary, epoch 1; reachable; has \d+ transactions$/m);
      assert.match(stdout, /^\d\d:\d\d:\d\d {2}mysql-0 promoted to primary after \d+ ms$/m);
    },
  );

  await context.test('holdfast switchover promotes another member', async () => {
    // On a busy machine the requested member may be too slow, in which case the other replica is
    // promoted.
    const { stdout } = await cli('switchover', 'mysql-1');
    assert.match(stdout, /^mysql-[12] is now the primary \(previously mysql-0\)\.\n$/);
    await until(
      'mysql-1 is the primary',
      async () =>
        (await cli('switchover', 'mysql-1')).stdout === 'mysql-1 is already the primary.\n',
    );
    const { operator, processes } = await statusOf();
    assert.equal(operator?.primary, 'mysql-1');
    assert.equal(processes.find(({ name }) => name === 'mysql-1')?.role, 'primary');
    assert.equal(await addressOf(one), '1 First Street');
  });

  await context.test('a paused operator does not fail over until it is resumed', async () => {
    assert.equal((await cli('pause')).code, 0);
    const refused = await cli('switchover');
    assert.equal(refused.code, 1);
    assert.match(refused.stderr, /The operator is paused: resume it first/);
    process.kill(await pidOf('mysql-1'), 'SIGKILL');
    await until('mysql-1 runs again', async () =>
      (await statusOf()).processes.some(
        ({ name, state, restarts }) => name === 'mysql-1' && state === 'running' && restarts === 1,
      ),
    );
    const { stdout } = await cli('status');
    assert.match(stdout, /no primary\noperator paused, /);
    assert.equal(
      (await cli('resume')).stdout,
      'The operator is resumed. Automatic failover and repair are enabled.\n',
    );
    assert.equal(await addressOf(await post('3 Maintenance Road')), '3 Maintenance Road');
    assert.equal((await statusOf()).operator?.paused, false);
  });

  await context.test(
    'all passwords are rotated under load, even after a crash halfway through',
    () => changeUnderLoad({ dataDir, url, ...config }),
  );

  await context.test(
    'a failover with data loss waits until an administrator accepts the loss',
    async () => {
      const failover = (...args: readonly string[]): ReturnType<typeof cli> =>
        cli('failover', '--accept-loss', ...args);
      await until('all is well', async () => (await statusOf()).operator?.situation === 'healthy');
      assert.match((await failover('--yes')).stderr, /^A forced failover is not needed, because /);
      const primary = (await statusOf()).operator?.primary;
      const left = ['mysql-0', 'mysql-1', 'mysql-2'].find((name) => name !== primary) ?? '';
      const frozen = await Promise.all(
        ['mysql-0', 'mysql-1', 'mysql-2'].filter((name) => name !== left).map(pidOf),
      );
      try {
        for (const pid of frozen) process.kill(pid, 'SIGSTOP');
        await until(
          'it is refused',
          async () => (await statusOf()).operator?.decision?.kind === 'refuse',
        );
        const shown = await failover();
        assert.equal(shown.code, 1);
        assert.match(shown.stdout, new RegExp(`^${left} would become the primary\\. `));
        assert.match(shown.stderr, /^Any lost transactions are lost permanently\./);
        assert.notEqual((await statusOf()).operator?.primary, left);
        const accepted = await failover('--yes');
        assert.equal(accepted.code, 0, accepted.stderr);
        assert.match(accepted.stdout, new RegExp(`^${left} is the primary of epoch \\d+\\.$`, 'm'));
      } finally {
        for (const pid of frozen) process.kill(pid, 'SIGCONT');
      }
      await until('all is well', async () => (await statusOf()).operator?.situation === 'healthy');
      assert.equal((await statusOf()).operator?.primary, left);
      assert.equal(await addressOf(await post('4 Accepted Avenue')), '4 Accepted Avenue');
    },
  );

  await context.test('start and reset are refused while the stack is running', async () => {
    const second = await cli('start');
    assert.equal(second.code, 1);
    assert.equal(
      second.stderr,
      `holdfast is already running with the data directory ${dataDir} (pid ${first.child.pid}). ` +
        'Check it with npx holdfast status, or stop it with npx holdfast stop.\n' +
        'Error code: ALREADY_RUNNING\n',
    );
    assert.equal((await cli('reset', '--yes')).code, 1);
  });

  let paused = '';
  await context.test(
    'pausing the primary fails no statement, and excludes a second pause',
    async () => {
      paused = await pausePrimaryUnderLoad(stack);
      const other = paused === 'mysql-0' ? 'mysql-1' : 'mysql-0';
      assert.match((await cli('pause', other)).stderr, remedyFor(paused));
    },
  );

  await context.test('the API keeps serving when its supervisor is killed', async () => {
    const left = note();
    first.child.kill('SIGKILL');
    await once(first.child, 'exit');
    const two = await post('2 Orphan Lane');
    const next = await startStack();
    assert.match(next.output(), /^cleaning up: stopped 18 orphaned processes$/m);
    for (const { pid, born, name } of left)
      assert.notEqual(identify(pid)?.born, born, `${name} of the first start still runs`);
    assert.equal(await addressOf(one), '1 First Street');
    assert.equal(await addressOf(two), '2 Orphan Lane');
  });

  await context.test(
    'a paused member stays stopped after that restart, until it is resumed',
    async () => {
      await assertPaused(stack, paused);
      assert.match(await stack.output('resume', paused), /is back in service\.$/);
      note();
      assert.equal((await stack.processNamed(paused)).role, 'replica');
    },
  );

  await context.test(
    'holdfast stop stops all processes in order, even if Ctrl-C is pressed meanwhile',
    async () => {
      const last = stack.supervisor;
      const stopped = cli('stop');
      await until('it stops', () => Promise.resolve(/^stopping: /m.test(last.output())));
      last.child.kill('SIGINT');
      const stop = await stopped;
      assert.deepEqual([stop.code, stop.stdout], [0, 'All processes have stopped.\n']);
      const { code, stdout, stderr } = await last.ended;
      assert.deepEqual([code, stderr], [0, '']);
      assert.match(stdout, /Shutdown is already in progress/);
      assert.match(stdout, /stopping: all processes have stopped\n$/);
      assert.deepEqual(stillRunning(), []);
      assert.equal(existsSync(join(dataDir, 'supervisor.json')), false);
      const log = readFileSync(join(dataDir, 'logs', 'supervisor.log'), 'utf8');
      assert.doesNotMatch(log, /did not stop within/);
    },
  );
});
