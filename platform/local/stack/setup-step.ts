import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../../common/errors/problem.ts';
import { rotateLog } from '../supervisor/log-file.ts';
import type { Launch } from '../supervisor/spec.ts';

/**
 * The exit code (EX_CONFIG) with which a setup program reports a permanent failure. The program's
 * last line on standard error gives the reason.
 */
const REFUSED = 78;
const PAUSE_MS = 1000;

/** An idempotent setup program, such as the schema migration, that is retried until it succeeds. */
export interface Step {
  /** A description of the step, used as the subject in messages such as "… failed". */
  readonly what: string;
  /**
   * Returns the command line and environment. It is called for each attempt, because passwords may
   * change in between.
   */
  readonly launch: () => Launch;
  readonly logFile: string;
  /** Called with a message when an attempt fails. */
  readonly report: (text: string) => void;
  /** Called for each line of the program's standard output. */
  readonly onLine?: (line: string) => void;
  /** Retries even after the program reports a permanent failure. */
  readonly isEndless?: boolean;
  readonly signal: AbortSignal;
}

/**
 * Runs a setup program until it succeeds.
 * @throws Problem if the program reports a permanent failure
 * @throws AbortError if the signal aborts
 */
export async function runStep(step: Step): Promise<void> {
  const { what, report, signal } = step;
  let lastReported: string | undefined;
  for (;;) {
    const problem = await runOnce(step).catch((error: unknown) => {
      if (error instanceof Problem && step.isEndless !== true) throw error;
      return (error as Error).message;
    });
    if (problem === undefined) return;
    signal.throwIfAborted();
    if (problem !== lastReported)
      report(`${what} failed (${problem}) and will be retried; see npx holdfast logs migrations`);
    lastReported = problem;
    await sleep(PAUSE_MS, undefined, { signal });
  }
}

function log(path: string, line: string): void {
  try {
    appendFileSync(path, `${line}\n`, { mode: 0o640 });
  } catch {
    // On a full disk the log line is dropped, so that the step does not fail.
  }
}

/**
 * Runs the setup program once.
 * @returns a description of the failure, or undefined on success
 */
async function runOnce(step: Step): Promise<string | undefined> {
  const { launch, logFile, onLine, signal } = step;
  signal.throwIfAborted();
  const { argv, env } = launch();
  const [program = '', ...args] = argv;
  rotateLog(logFile);
  // The IPC channel lets the child detect when this process is killed.
  const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const;
  const child = spawn(program, args, { env, detached: true, stdio: [...stdio], signal });
  let reason = '';
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface(stream).on('line', (line) => {
      log(logFile, line);
      if (stream === child.stderr) reason = line;
      else onLine?.(line);
    });
  }
  await once(child, 'close');
  if (child.exitCode === REFUSED) throw new Problem(reason, { code: 'OPERATION_REFUSED' });
  return child.exitCode === 0 ? undefined : `exited with ${child.signalCode ?? child.exitCode}`;
}
