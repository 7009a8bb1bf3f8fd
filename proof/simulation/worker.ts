import { parentPort, workerData } from 'node:worker_threads';
import { plantMutant, type Edit } from './mutants/mutate.ts';
import type { Schedule } from './schedule.ts';

// Stack traces of the thousands of errors that faults cause cost more than all else.
Error.stackTraceLimit = 0;
plantMutant(workerData as readonly Edit[]);
// The operator's code is loaded only now, so that it is changed.
const { run } = await import('./run.ts');

/** Runs each schedule that it gets, until it is ended. */
parentPort?.on('message', (schedule: Schedule) => parentPort?.postMessage(run(schedule), []));
