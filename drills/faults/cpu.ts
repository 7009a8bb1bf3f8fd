import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { signalGroup } from '../../common/system/processes.ts';
import type { Stage } from '../scenario.ts';
import { limitCpu } from '../stack/cpu-quota.ts';
import type { CpuShortage } from './cpu-shortage.ts';
import type { Steps } from './steps.ts';
import { named } from './victims.ts';

const THREADS_PER_CPU = 2;

/** Keeps every CPU of this machine busy until the result is disposed. */
export function saturateCpus(steps: Steps): AsyncDisposable {
  const total = THREADS_PER_CPU * availableParallelism();
  steps.did(`${total} threads keep all cores of this machine busy.`);
  const threads = new AsyncDisposableStack();
  for (let count = 0; count < total; count += 1) {
    const thread = new Worker('for (;;);', { eval: true });
    threads.defer(async () => void (await thread.terminate()));
  }
  return threads;
}

/** Limits the stack to a third of this machine's CPUs. The drill's clients are not limited. */
export const THROTTLED_STACK: CpuShortage<Stage> = {
  throttle: ({ stack }) => limitCpu(stack.dataDir, availableParallelism() / 3),
  starts: async ({ stack }) =>
    new Map((await stack.status()).processes.map(({ name, pid }) => [name, String(pid)])),
  kill: async (stage, member) => signalGroup((await named(member)(stage)).pid, 'SIGKILL'),
};
