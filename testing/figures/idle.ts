import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import { machineCpuSeconds } from '../runner/cpu.ts';

const MAX_BUSY_CORES = 0.2;
const WAIT_SECONDS = 60;

/**
 * Waits until the CPUs have been idle for one second.
 * @throws Problem if the machine is still busy after `WAIT_SECONDS`
 */
export async function untilIdle(say: (text: string) => void, signal: AbortSignal): Promise<void> {
  for (let second = 1; second <= WAIT_SECONDS; second += 1) {
    const before = machineCpuSeconds();
    await sleep(1000, undefined, { signal });
    const cores = machineCpuSeconds() - before;
    if (cores <= MAX_BUSY_CORES) return;
    if (second % 10 === 1) say(`Waiting for an idle machine: ${cores.toFixed(1)} cores are busy.`);
  }
  throw new Problem('The machine is busy, which would distort the figures. Stop other work.');
}
