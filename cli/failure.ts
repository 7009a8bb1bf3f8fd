import { CommanderError } from 'commander';
import { TimeoutError } from '../common/async/wait.ts';
import { ConfigError } from '../common/config/environment.ts';
import type { ErrorCode } from '../common/errors/codes.ts';
import { NotRunningError, Problem } from '../common/errors/problem.ts';
import { errorText, EXIT, UsageError } from '../common/terminal/command.ts';
import { reasonOf } from '../common/terminal/reports.ts';

/** The standard error output and the exit code of a failed command. */
interface Failure {
  readonly text: string;
  readonly exitCode: number;
}

const failure = (message: string, code: ErrorCode, exitCode: number): Failure => ({
  text: errorText(message, code),
  exitCode,
});

/**
 * Maps an error to its output and exit code. Only unexpected errors are shown with a stack trace.
 */
export function failureOf(error: unknown): Failure {
  // Commander has already printed its message or the help.
  if (error instanceof CommanderError)
    return error.exitCode === 0
      ? { text: '', exitCode: EXIT.ok }
      : failure('', 'INVALID_ARGUMENT', EXIT.usage);
  if (error instanceof ConfigError) return failure(error.message, 'INVALID_CONFIG', EXIT.usage);
  if (error instanceof UsageError) return failure(error.message, error.code, EXIT.usage);
  if (error instanceof NotRunningError) return failure(error.message, error.code, EXIT.notRunning);
  if (error instanceof Problem) return failure(error.message, error.code, EXIT.failed);
  if (error instanceof TimeoutError) return failure(reasonOf(error), 'TIMEOUT', EXIT.failed);
  const trace = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return failure(trace, 'INTERNAL_ERROR', EXIT.failed);
}
