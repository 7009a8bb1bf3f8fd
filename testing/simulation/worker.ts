import { parentPort, workerData } from 'node:worker_threads';
import { plantMutant, type Edit } from './mutate.ts';
import type { Schedule } from './schedule.ts';

// Faults cause thousands of errors, and capturing their stack traces would dominate the run time.
Error.stackTraceLimit = 0;
plantMutant(workerData as readonly Edit[]);
// Import the operator's code only now, so that the mutations apply to it.
const { run } = await import('./run.ts');

/** Runs each schedule from the parent thread, and replies with its outcome. */
parentPort?.on('message', (schedule: Schedule) => parentPort?.postMessage(run(schedule), []));
