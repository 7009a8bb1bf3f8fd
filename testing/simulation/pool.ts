import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../common/paths.ts';
import type { Edit } from './mutate.ts';
import type { Outcome } from './run.ts';
import type { Schedule } from './schedule.ts';
import type { Rule } from './violation.ts';

/**
 * The size of V8's young generation. Each simulation run (schedule) creates megabytes of
 * short-lived objects. With room for many runs, the garbage collector copies live objects less
 * often.
 */
const YOUNG_MB = 96;

/** The combined result of running schedules. */
export interface Report {
  done: number;
  simulatedMs: number;
  /** The schedules that violated an invariant, identified by seed. */
  readonly violations: {
    readonly seed: number;
    readonly rule: Rule;
    readonly message: string;
  }[];
}

interface PoolOptions {
  /** The number of worker threads. Defaults to one per CPU core. */
  readonly workers?: number | undefined;
  /** Mutations to apply to the operator's code. */
  readonly edits?: readonly Edit[];
  /** Called after each schedule. */
  readonly progress?: (report: Report) => void;
  /** Whether to stop after the first violation. */
  readonly stopAtFirst?: boolean;
}

/**
 * Runs schedules in parallel on worker threads.
 * @returns the combined result of the schedules that were run
 * @throws Error if the simulation itself fails
 */
export async function runAll(
  schedules: Iterable<Schedule>,
  { workers = availableParallelism(), edits = [], progress, stopAtFirst = false }: PoolOptions = {},
): Promise<Report> {
  const total: Report = { done: 0, simulatedMs: 0, violations: [] };
  // All workers take their schedules from this shared iterator.
  const left = Iterator.from(schedules);
  await Promise.all(
    Array.from({ length: workers }, async () => {
      const thread = new Worker(programPath('testing/simulation/worker.ts'), {
        workerData: edits,
        resourceLimits: { maxYoungGenerationSizeMb: YOUNG_MB },
      });
      try {
        for (let next = left.next(); next.done !== true; next = left.next()) {
          const schedule = next.value;
          thread.postMessage(schedule, []);
          const [{ violation, simulatedMs }] = (await once(thread, 'message')) as [Outcome];
          total.done += 1;
          total.simulatedMs += simulatedMs;
          if (violation !== undefined) total.violations.push({ seed: schedule.seed, ...violation });
          progress?.(total);
          if (stopAtFirst && total.violations.length > 0) return;
        }
      } finally {
        await thread.terminate();
      }
    }),
  );
  return total;
}
