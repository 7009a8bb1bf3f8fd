import { spawn, type ChildProcess } from 'node:child_process';
import { accessSync, closeSync, constants } from 'node:fs';
import { isAbsolute } from 'node:path';
import { openLog } from './log-file.ts';
import type { Launch, ProcessSpec } from './spec.ts';

/** Runs its arguments once it has read a line. If the writer exits first, so does the shell. */
const WAIT_FOR_RELEASE = 'read -r line && exec "$@" </dev/null';

interface Held {
  readonly child: ChildProcess;
  /** Lets the program run, with the PID that the child already has. */
  readonly release: () => void;
}

/**
 * Creates a process whose program runs only after `release`, so that the caller can record the PID
 * first. Otherwise a supervisor that is killed in between leaves an unrecorded server, which blocks
 * every later start.
 * @throws Error if the program is missing or not executable
 */
export function spawnHeld(
  { argv, env }: Launch,
  { cwd, logFile }: Pick<ProcessSpec, 'cwd' | 'logFile'>,
): Held {
  const [program = ''] = argv;
  // The shell would report this as an exit code, which looks like a crash of the program.
  if (isAbsolute(program)) accessSync(program, constants.X_OK);
  const log = openLog(logFile);
  // The child gets its own process group, so that Ctrl-C reaches only the supervisor, which then
  // stops the processes in order.
  const child = spawn('/bin/sh', ['-c', WAIT_FOR_RELEASE, 'holdfast', ...argv], {
    cwd,
    env,
    detached: true,
    stdio: ['pipe', log, log],
  });
  closeSync(log);
  // A write fails if the child has been killed, which its exit reports.
  child.stdin?.on('error', () => undefined);
  return { child, release: () => void child.stdin?.end('\n') };
}
