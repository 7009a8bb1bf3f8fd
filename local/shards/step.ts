import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/problem.ts';
import { appendLine } from '../supervisor/log-file.ts';
import type { Launch } from '../supervisor/spec.ts';

/** EX_CONFIG: another attempt would fail too. The reason is the last line on standard error. */
const REFUSED = 78;
const PAUSE_MS = 1000;

/** An idempotent program of the service. */
export interface Step {
  /** The subject of a sentence. */
  readonly what: string;
  /** Called for each attempt, since passwords may change. */
  readonly launch: () => Launch;
  readonly logFile: string;
  /** Told when an attempt fails. */
  readonly report: (text: string) => void;
  /** Gets each line of its standard output. */
  readonly onLine?: (line: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Runs a program until it succeeds.
 * @throws Problem when it refuses for good; an AbortError
 */
export async function runStep(step: Step): Promise<void> {
  const { what, report, signal } = step;
  for (let attempt = 1; ; attempt += 1) {
    const { code, reason } = await runOnce(step);
    if (code === 0) return;
    if (code === REFUSED) throw new Problem(reason, { code: 'OPERATION_REFUSED' });
    if (attempt === 1) report(`${what} failed and is retried; see npx holdfast logs migrations`);
    await sleep(PAUSE_MS, undefined, { signal });
  }
}

async function runOnce(step: Step): Promise<{ code: number | null; reason: string }> {
  const { launch, logFile, onLine, signal } = step;
  signal.throwIfAborted();
  const { argv, env } = launch();
  const [program = '', ...args] = argv;
  // By the channel it notices when this process is killed.
  const stdio = ['ignore', 'pipe', 'pipe', 'ipc'] as const;
  const child = spawn(program, args, { env, detached: true, stdio: [...stdio], signal });
  let reason = '';
  for (const stream of [child.stdout, child.stderr]) {
    if (stream === null) continue;
    createInterface(stream).on('line', (line) => {
      appendLine(logFile, line, Date.now());
      if (stream === child.stderr) reason = line;
      else onLine?.(line);
    });
  }
  await once(child, 'close');
  return { code: child.exitCode, reason };
}
