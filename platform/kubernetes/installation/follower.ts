import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { PORTS } from '../../../common/deployment/kubernetes.ts';
import { programPath } from '../../../common/paths.ts';
import { fetchJson } from '../../../common/system/http.ts';
import { print } from '../../../common/terminal/command.ts';
import type { Assignment } from '../../../data/migrate/state.ts';
import { DECLARED } from './declared.ts';

const WATCH_MS = 250;
const SILENT_MS = 120_000;
const RESTART_MS = 2000;

/**
 * Monitors the migration's follower process until it exceeds its memory limit or stops responding.
 * @returns the reason to kill it
 */
async function watch(pid: number | undefined, signal: AbortSignal): Promise<string> {
  let heardAt = performance.now();
  while (performance.now() - heardAt < SILENT_MS) {
    await sleep(WATCH_MS, undefined, { signal });
    // Have the child process killed at its own memory limit, which is below the container's limit.
    // If the container reached its limit, the OOM killer would also kill this process, the
    // maintenance reconciler.
    const status = await readFile(`/proc/${pid}/status`, 'utf8').catch(() => '');
    if (Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1]) / 1024 > DECLARED.followerMemoryMiB)
      return `exceeded ${DECLARED.followerMemoryMiB} MiB: raise operator.followerMemoryMiB`;
    fetchJson(PORTS.follower, '/healthz', 5000).then(
      () => (heardAt = performance.now()),
      () => undefined,
    );
  }
  return `did not respond for ${SILENT_MS / 1000} s`;
}

/**
 * Runs the migration's follower process until it exits or has to be killed.
 * @returns why it ended
 */
async function runOnce(assignment: Assignment, signal: AbortSignal): Promise<string> {
  const args = [
    // The heap gets half of the memory. The other half is for buffers, which are outside the heap.
    `--max-old-space-size=${Math.floor(DECLARED.followerMemoryMiB / 2)}`,
    programPath('platform/kubernetes/data/follower-process.ts'),
  ];
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'inherit', 'inherit'] });
  const exited = once(child, 'exit').then(([code, cause]) => `exited with ${cause ?? code}`);
  const over = new AbortController();
  const kill = (): boolean => child.kill('SIGKILL');
  process.once('exit', kill);
  try {
    child.stdin.on('error', () => undefined).end(JSON.stringify(assignment));
    return await Promise.race([exited, watch(child.pid, AbortSignal.any([signal, over.signal]))]);
  } finally {
    over.abort();
    process.off('exit', kill);
    kill();
    await exited;
  }
}

async function keepRunning(assignment: Assignment, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const why = await runOnce(assignment, signal).catch(
      ({ message }: Error) => `failed: ${message}`,
    );
    if (!signal.aborted) print(`The follower ${why}. It is restarted.`);
    await sleep(RESTART_MS, undefined, { signal }).catch(() => undefined);
  }
}

/**
 * Starts the follower, the child process that copies data during a migration, and restarts it
 * whenever it exits.
 * @returns a function that stops it
 */
export function startFollower(assignment: Assignment): () => Promise<void> {
  const stop = new AbortController();
  const running = keepRunning(assignment, stop.signal);
  return () => {
    stop.abort();
    return running;
  };
}
