import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { groupMembers, identify } from '../../../common/system/processes.ts';
import { freePorts } from '../../../drills/harness/ports.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import type { ProcessKind } from '../../status/process.ts';
import {
  endLeftovers,
  readRecord,
  runningRecord,
  writeRecord,
  type RecordedProcess,
} from './record.ts';
import type { ProcessSpec } from './spec.ts';
import { Supervisor } from './supervisor.ts';

const LIMIT = { timeout: 30_000 };
const SERVER = `require('node:http').createServer((q, s) => s.end('ok')).listen(+process.env.PORT, '127.0.0.1');`;
const DEAF = `${SERVER} process.on('SIGTERM', () => {});`;
/** A master process with a worker that outlives it, like the workers of nginx. */
const MASTER = `require('node:child_process').spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)']); ${SERVER}`;

let directory: string;
let supervisor: Supervisor;

beforeEach(() => {
  directory = temporaryDirectory('holdfast-supervisor-');
  const self = identify(process.pid);
  assert.ok(self);
  supervisor = new Supervisor({
    self,
    statusPort: 1,
    recordPath: join(directory, 'supervisor.json'),
    logFile: join(directory, 'supervisor.log'),
  });
});

afterEach(() => supervisor.stop());

async function specOf(
  name: string,
  script: string,
  more: Partial<ProcessSpec> = {},
): Promise<ProcessSpec> {
  const [port = 0] = await freePorts(1);
  return {
    name,
    kind: 'web',
    launch: () => ({ argv: [process.execPath, '-e', script], env: { PORT: String(port) } }),
    cwd: directory,
    port,
    logFile: join(directory, `${name}.log`),
    stopTimeoutMs: 5000,
    ready: { port, path: '/' },
    ...more,
  };
}

const status = (name: string) => {
  const found = supervisor.processes.find((process) => process.name === name);
  assert.ok(found);
  return found;
};
const texts = (): readonly string[] => supervisor.events.map(({ name, text }) => `${name} ${text}`);
const running = (name: string): Promise<void> =>
  waitFor(`${name} runs`, () => status(name).state === 'running');
const pidOf = (name: string): number => {
  const { pid } = status(name);
  assert.ok(pid);
  return pid;
};

test(
  'a process runs in its own process group, and is restarted immediately after a kill',
  LIMIT,
  async () => {
    supervisor.start(await specOf('web-0', SERVER));
    await running('web-0');
    const first = pidOf('web-0');
    assert.deepEqual(
      groupMembers(first).map(({ pid }) => pid),
      [first],
    );
    process.kill(first, 'SIGKILL');
    await waitFor('another pid', () => ![null, first].includes(status('web-0').pid));
    await running('web-0');
    assert.equal(status('web-0').restarts, 1);
    assert.deepEqual(texts(), [
      'web-0 ended by SIGKILL',
      `web-0 is running again, pid ${pidOf('web-0')}`,
    ]);
  },
);

test(
  'the supervisor kills an unresponsive process sooner if the process uses no CPU, and never kills a process that has no liveness probe',
  LIMIT,
  async () => {
    const busy = `${SERVER} process.on('SIGUSR2', () => { for (;;); });`;
    for (const [name, script] of [
      ['web-0', SERVER],
      ['web-1', busy],
    ] as const) {
      const watched = await specOf(name, script);
      supervisor.start({ ...watched, alive: { ...watched.ready, silentMs: 2000, busyMs: 4000 } });
    }
    supervisor.start(await specOf('mysql-0', SERVER, { kind: 'mysql' }));
    const names = ['web-0', 'web-1', 'mysql-0'];
    await Promise.all(names.map(running));
    await waitFor('health is known', () =>
      ['web-0', 'web-1'].every((name) => status(name).health === 'ok'),
    );
    const [frozen = 0, working = 0, unwatched = 0] = names.map(pidOf);
    for (const pid of [frozen, unwatched]) process.kill(pid, 'SIGSTOP');
    process.kill(working, 'SIGUSR2');
    await waitFor(
      'the end of both',
      () => status('web-0').pid !== frozen && status('web-1').pid !== working,
    );
    const [first = '', second = ''] = texts().filter((text) => text.endsWith('is killed'));
    assert.match(first, /^web-0 did not respond for [23]\./);
    assert.match(second, /^web-1 did not respond for ([4-9]|\d\d)\./);
    assert.equal(status('mysql-0').pid, unwatched);
    process.kill(unwatched, 'SIGCONT');
  },
);

test(
  'when an nginx master process is killed, the supervisor kills its leftover workers before restarting it',
  LIMIT,
  async () => {
    supervisor.start(await specOf('nginx-0', MASTER, { kind: 'nginx' }));
    await running('nginx-0');
    const master = pidOf('nginx-0');
    assert.equal(groupMembers(master).length, 2);
    process.kill(master, 'SIGKILL');
    await waitFor('another master', () => ![null, master].includes(status('nginx-0').pid));
    await waitFor('no worker of the first is left', () => groupMembers(master).length === 0);
  },
);

test(
  'the supervisor stops nginx, web, MySQL and Redis in that order, and kills a process that ignores SIGTERM',
  LIMIT,
  async () => {
    for (const [name, kind] of [
      ['redis-0', 'redis'],
      ['mysql-0', 'mysql'],
      ['nginx-0', 'nginx'],
    ] as const)
      supervisor.start(await specOf(name, SERVER, { kind }));
    supervisor.start(await specOf('web-0', DEAF, { stopTimeoutMs: 300 }));
    await waitFor('all run', () => supervisor.processes.every(({ state }) => state === 'running'));
    const order: ProcessKind[] = [];
    await supervisor.stop((kind) => order.push(kind));
    assert.deepEqual(order, ['nginx', 'web', 'mysql', 'redis']);
    assert.deepEqual(texts(), ['web-0 did not stop within 0.3 s and was killed']);
    assert.deepEqual(
      supervisor.processes.map(({ state, pid }) => [state, pid]),
      Array.from({ length: 4 }, () => ['stopped', null]),
    );
    assert.equal(existsSync(join(directory, 'supervisor.json')), false);
  },
);

test(
  'a process is restarted without backoff if its exit code requests a restart, as exit code 16 of mysqld does',
  LIMIT,
  async () => {
    const stopRequests: number[] = [];
    const script = `${SERVER} process.on('SIGUSR2', () => process.exit(16)); process.on('SIGHUP', () => process.exit(0));`;
    const askToStop = async (pid: number): Promise<void> => {
      stopRequests.push(pid);
      process.kill(pid, 'SIGHUP');
    };
    supervisor.start(
      await specOf('mysql-0', script, { kind: 'mysql', restartCodes: [16], askToStop }),
    );
    for (let round = 0; round < 3; round += 1) {
      await running('mysql-0');
      const before = pidOf('mysql-0');
      process.kill(before, 'SIGUSR2');
      await waitFor('restarted', () => ![null, before].includes(status('mysql-0').pid));
    }
    await running('mysql-0');
    assert.deepEqual(
      texts().filter((text) => !text.includes('is running again')),
      Array.from({ length: 3 }, () => 'mysql-0 requested a restart'),
    );
    const last = pidOf('mysql-0');
    await supervisor.stop();
    assert.deepEqual(stopRequests, [last]);
  },
);

test(
  'when a process fails to start, the supervisor logs the failure and tries again',
  LIMIT,
  async () => {
    let attempts = 0;
    const spec = await specOf('web-0', SERVER);
    const launch: ProcessSpec['launch'] = async (signal) => {
      attempts += 1;
      if (attempts === 1) throw new Error('no binlogs to link');
      return { ...(await spec.launch(signal)), events: ['2 binlogs linked'] };
    };
    supervisor.start({ ...spec, launch });
    supervisor.start(
      await specOf('web-1', SERVER, { launch: () => ({ argv: ['/nowhere/program'], env: {} }) }),
    );
    await running('web-0');
    assert.ok(texts().includes('web-0 could not be started: no binlogs to link'));
    assert.ok(texts().includes('web-0 2 binlogs linked'));
    assert.match(texts().join('\n'), /^web-1 could not be started: ENOENT.+\/nowhere\/program/m);
    assert.equal(status('web-1').state, 'backing-off');
  },
);

test('supervisor.json lists the supervisor and every running process', LIMIT, async () => {
  supervisor.start(await specOf('web-0', SERVER));
  await running('web-0');
  assert.deepEqual(
    readRecord(join(directory, 'supervisor.json'))?.processes.map(({ name, pid }) => [name, pid]),
    [['web-0', pidOf('web-0')]],
  );
  assert.equal(runningRecord(join(directory, 'supervisor.json'))?.supervisor.pid, process.pid);
});

test(
  'a supervisor that is killed while it records a process leaves no unrecorded server',
  LIMIT,
  async () => {
    const marker = join(directory, 'started');
    const script = `
    import { writeSync } from 'node:fs';
    import { Supervised } from ${JSON.stringify(import.meta.resolve('./supervised.ts'))};
    const launch = () => ({ argv: ['/bin/sh', '-c', ': >started'], env: {} });
    const one = new Supervised({ launch, cwd: '.', logFile: 'web-0.log' }, {
      isWithdrawn: () => false,
      onChange: () => {
        if (one.run === undefined) return;
        writeSync(1, String(one.run.pid));
        process.kill(process.pid, 'SIGKILL');
      },
    });
    one.start();`;
    const killed = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
      cwd: directory,
      encoding: 'utf8',
      timeout: LIMIT.timeout,
    });
    assert.match(killed.stdout, /^\d+$/, killed.stderr);
    await waitFor('the child to exit', () => identify(Number(killed.stdout)) === undefined);
    assert.equal(existsSync(marker), false);
  },
);

test('a failed write of supervisor.json is reported once and retried', LIMIT, async () => {
  const path = join(directory, 'supervisor.json');
  mkdirSync(`${path}.next`);
  supervisor.start(await specOf('web-0', SERVER));
  await running('web-0');
  const recorded = (): readonly number[] => readRecord(path)?.processes.map(({ pid }) => pid) ?? [];
  await sleep(1200);
  assert.deepEqual(recorded(), []);
  assert.equal(texts().filter((text) => text.startsWith('supervisor ')).length, 1);
  rmSync(`${path}.next`, { recursive: true });
  await waitFor('it is written', () => recorded().includes(pidOf('web-0')));
});

test('a supervisor.json whose supervisor has exited does not count as a running stack', () => {
  const path = join(directory, 'supervisor.json');
  writeRecord(path, {
    supervisor: { pid: process.pid, born: 'another time' },
    statusPort: 1,
    processes: [],
  });
  assert.equal(runningRecord(path), undefined);
});

test(
  'processes that a killed supervisor left running are stopped, and unrelated processes are left alone',
  LIMIT,
  async (context) => {
    const ports = await freePorts(3);
    const children = [SERVER, SERVER, MASTER].map((script, index) =>
      spawn(process.execPath, ['-e', script], {
        detached: true,
        stdio: 'ignore',
        env: { PORT: String(ports[index]) },
      }),
    );
    context.after(() => {
      for (const { pid } of children)
        if (pid !== undefined && groupMembers(pid).length > 0) process.kill(-pid, 'SIGKILL');
    });
    const [left, reused, master] = children.map(({ pid }) => pid ?? 0) as [number, number, number];
    await waitFor('the worker runs', () => groupMembers(master).length === 2);
    const program = groupMembers(left)[0]?.program ?? '';
    const recorded = (name: string, pid: number, born: string | undefined): RecordedProcess => ({
      name,
      kind: 'nginx',
      pid,
      born: born ?? '',
      program,
    });
    const processes = [
      recorded('nginx-0', left, identify(left)?.born),
      recorded('nginx-1', reused, 'another time'),
      recorded('nginx-2', master, identify(master)?.born),
    ];
    process.kill(master, 'SIGKILL');
    await waitFor('the master is gone', () => identify(master) === undefined);
    const stopRequests: number[] = [];
    const askToStop = async (pid: number): Promise<void> => {
      stopRequests.push(pid);
      process.kill(pid, 'SIGTERM');
    };
    await endLeftovers(
      processes,
      () => ({ askToStop, stopTimeoutMs: 5000 }),
      () => {},
    );
    assert.deepEqual(stopRequests, [left]);
    assert.equal(identify(left), undefined);
    assert.notEqual(identify(reused), undefined);
    await waitFor('its worker is gone', () => groupMembers(master).length === 0);
  },
);

test('says that a process was killed because the request to stop it failed', LIMIT, async () => {
  const askToStop = () => Promise.reject(new Error('no response'));
  supervisor.start(await specOf('mysql-0', SERVER, { kind: 'mysql', askToStop }));
  await running('mysql-0');
  await supervisor.stop();
  assert.deepEqual(texts(), ['mysql-0 could not be shut down and was killed']);
});

test('the output of a process is in its log file', LIMIT, async () => {
  supervisor.start(
    await specOf('web-0', `console.log('hello'); console.error('world'); ${SERVER}`),
  );
  await running('web-0');
  assert.equal(readFileSync(join(directory, 'web-0.log'), 'utf8'), 'hello\nworld\n');
});
