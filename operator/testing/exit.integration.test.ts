import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { USERS } from '../../common/names.ts';
import { stateOf } from '../../common/system/processes.ts';
import { connectSql } from '../../drills/harness/sql.ts';
import { anotherPrimary } from '../../testing/harness/cluster.ts';
import { growResident } from '../../testing/harness/resident.ts';
import { NEEDS_STRACE } from '../../testing/harness/strace.ts';
import { openSession } from '../mysql/session.ts';
import { MemberWatcher } from '../observe/watcher.ts';
import { CLOCK } from '../operator.ts';
import {
  cluster,
  nothingLost,
  operator,
  primary,
  replicas,
  runningLoad,
  watchEvents,
  within,
} from './shared-cluster.ts';

const LIMIT = { timeout: 120_000 };

/**
 * Keeps a killed mysqld's sockets open, as the release of much memory does: a stopped tracer holds one
 * idle thread at its exit.
 */
async function holdExit(pid: number): Promise<Disposable> {
  const thread = readdirSync(`/proc/${pid}/task`).find((id) =>
    readFileSync(`/proc/${pid}/task/${id}/comm`, 'utf8').startsWith('sig_handler'),
  );
  const tracer = spawn('strace', ['-p', thread ?? assert.fail('no signal handler thread')]);
  // Once it prints a system call, it has set its options.
  let output = '';
  tracer.stderr.on('data', (chunk: Buffer) => (output += chunk.toString()));
  while (!output.includes('(')) await once(tracer.stderr, 'data');
  tracer.kill('SIGSTOP');
  await within(10_000, 'strace to stop', () => stateOf(tracer.pid ?? 0) === 'stopped');
  return { [Symbol.dispose]: () => void tracer.kill('SIGKILL') };
}

test('a false report of an exit is ignored while the member responds', LIMIT, async (t) => {
  let reports = 0;
  const contacts = new Set<string>();
  const watcher: MemberWatcher = new MemberWatcher({
    member: primary(),
    members: 3,
    login: { user: USERS.operator, password: cluster.passwords.operator },
    open: openSession,
    // A busy machine must not delay a response beyond its timeout.
    clock: { ...CLOCK, sleep: (ms, signal) => CLOCK.sleep(100 * ms, signal) },
    untilExit: async () => void (reports += 1),
    nudge: () => contacts.add(watcher.contact().kind),
  });
  t.after(() => watcher.stop());
  await watcher.poll();
  await within(30_000, 'ten reports', () => reports > 10);
  assert.deepEqual([...contacts], ['answers']);
});

test(
  'a large primary that is exiting is replaced while its sockets are open',
  { ...LIMIT, skip: NEEDS_STRACE },
  async (t) => {
    const old = primary();
    const login = { user: USERS.service, password: cluster.passwords.service };
    // Like a client's polling connections, these have no default database.
    const closed: string[] = [];
    for (const { name, host, port } of replicas()) {
      const poller = await connectSql({ host, port, ...login, allowPublicKeyRetrieval: true });
      t.after(() => poller.destroy());
      poller.once('error', () => closed.push(name));
    }
    using ballast = await old.connect('operator');
    await growResident(ballast, old.pid, 1.1);
    const grownAt = performance.now();
    const load = await runningLoad();
    await within(5000, 'the next check of its size', () => performance.now() > grownAt + 1500);
    const events = watchEvents();
    {
      using _held = await holdExit(old.pid);
      const { pid } = old;
      process.kill(pid, 'SIGKILL');
      await within(10_000, 'the main thread to exit', () => stateOf(pid) === 'gone');
      await anotherPrimary(operator, old.name);
      assert.match(events(), new RegExp(`needed: ${old.name} is down: mysqld is exiting`));
      await within(10_000, 'a closed polling connection', () => closed.length > 0);
      assert.equal(closed.length, 1);
      assert.equal(readdirSync(`/proc/${pid}/task`).length, 2);
    }
    await nothingLost(load);
  },
);
