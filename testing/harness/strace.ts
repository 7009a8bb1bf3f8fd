import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';

/** The `skip` option of a test that traces a process. */
export const NEEDS_STRACE: string | false =
  spawnSync('strace', ['-V']).status === 0 && process.getuid?.() === 0
    ? false
    : 'needs strace and root';

export const SYNC_CALLS = 'fsync,fdatasync';

export interface Trace extends AsyncDisposable {
  /** What strace has printed so far. */
  readonly output: () => string;
  /** Detaches, and returns the whole output. Safe to call more than once. */
  readonly stop: () => Promise<string>;
}

/** Attaches strace to all threads of a process. */
export async function strace(pid: number, args: readonly string[]): Promise<Trace> {
  const child = spawn('strace', ['-f', '-p', String(pid), ...args], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  const closed = once(child, 'close');
  let text = '';
  child.stderr.on('data', (chunk: Buffer) => (text += chunk.toString()));
  const output = (): string => text;
  await waitFor('strace to attach', () => text.includes('attached'), { ...STRICT, why: output });
  const stop = async (): Promise<string> => {
    child.kill();
    await closed;
    return text;
  };
  return { output, stop, [Symbol.asyncDispose]: () => stop().then(() => undefined) };
}

/** Makes every sync of a process fail with an I/O error. */
export const failSyncs = (pid: number): Promise<Trace> =>
  strace(pid, ['-e', `trace=${SYNC_CALLS}`, '-e', `inject=${SYNC_CALLS}:error=EIO`]);
