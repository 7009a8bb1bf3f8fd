import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { openLog, rotateLog } from '../supervisor/log-file.ts';
import type { Launch } from '../supervisor/spec.ts';

/** Milliseconds before it is tried again. */
const PAUSE_MS = 1000;

export interface Migrating {
  /** The subject of a sentence. */
  readonly what: string;
  readonly launch: Launch;
  readonly logFile: string;
  /** Told what goes wrong. */
  readonly say: (text: string) => void;
  /** Ends it. */
  readonly signal: AbortSignal;
}

/** Runs a program that prepares the database, until it has succeeded. Never rejects. */
export async function migrate(migrating: Migrating): Promise<void> {
  const { say, signal } = migrating;
  let told: string | undefined;
  while (!signal.aborted) {
    const problem = await runOnce(migrating).catch((error: unknown) => (error as Error).message);
    if (problem === undefined || signal.aborted) return;
    if (problem !== told)
      say(
        `${migrating.what} failed (${problem}) and will be retried; see npx holdfast ` +
          'logs migrations',
      );
    told = problem;
    await sleep(PAUSE_MS, undefined, { signal }).catch(() => undefined);
  }
}

/** @returns what went wrong */
async function runOnce({ launch, logFile, signal }: Migrating): Promise<string | undefined> {
  const {
    argv: [program = '', ...args],
    env,
  } = launch;
  rotateLog(logFile);
  const log = openLog(logFile);
  // By the channel it notices when this process is killed.
  const stdio = ['ignore', log, log, 'ipc'] as const;
  const child = spawn(program, args, { env, detached: true, stdio: [...stdio], signal });
  closeSync(log);
  await once(child, 'exit');
  return child.exitCode === 0 ? undefined : `exited with ${child.signalCode ?? child.exitCode}`;
}
