import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';
import { programPath } from '../../common/paths.ts';
import type { Edit } from './mutants/mutate.ts';
import type { Outcome } from './run.ts';
import type { Schedule } from './schedule.ts';
import type { Rule } from './violation.ts';

/**
 * A schedule leaves megabytes of short-lived objects; room for those of many saves copying the
 * ones that live, MB.
 */
const YOUNG_MB = 96;

/** What came of schedules. */
export interface Report {
  done: number;
  simulatedMs: number;
  /** Schedules that broke a rule, by their seeds. */
  readonly violations: {
    readonly seed: number;
    readonly rule: Rule;
    readonly message: string;
  }[];
}

interface PoolOptions {
  /** Threads; default: one for each core. */
  readonly workers?: number | undefined;
  /** Changes of the operator's code. */
  readonly edits?: readonly Edit[];
  /** Told after each schedule. */
  readonly progress?: (report: Report) => void;
  /** Ends it at the first violation. */
  readonly stopAtFirst?: boolean;
}

/**
 * Runs schedules on all cores.
 * @returns what came of those that were run
 * @throws Error when the simulation itself cannot go on
 */
export async function runAll(
  schedules: Iterable<Schedule>,
  { workers = availableParallelism(), edits = [], progress, stopAtFirst = false }: PoolOptions = {},
): Promise<Report> {
  const total: Report = { done: 0, simulatedMs: 0, violations: [] };
  // All threads take from the same ones.
  const left = Iterator.from(schedules);
  await Promise.all(
    Array.from({ length: workers }, async () => {
      const thread = new Worker(programPath('proof/simulation/worker.ts'), {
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
