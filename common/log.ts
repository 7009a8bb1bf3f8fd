import { type Logger, pino } from 'pino';
import { LogOutput } from './system/log-output.ts';

/** The maximum depth of nested error causes to log. */
const DEEPEST = 5;

/**
 * Picks the fields that are safe to log from an error and its causes. Other fields are dropped,
 * because drivers attach statements, packets and command arguments to their errors.
 */
function loggedError(error: unknown, depth = 0): Readonly<Record<string, unknown>> {
  if (!(error instanceof Error))
    return { type: typeof error, message: 'a value that is not an Error was thrown' };
  const { name, message, stack, cause } = error;
  const { code, errno } = error as Error & { code?: unknown; errno?: unknown };
  const hasCause = cause !== undefined && depth < DEEPEST;
  const deeper = hasCause && { cause: loggedError(cause, depth + 1) };
  return { type: name, message, code, errno, stack, ...deeper };
}

/** Creates a logger that writes JSON lines to stdout. */
export const createLog = (name: string, level: string): Logger =>
  pino(
    {
      level,
      base: { name },
      timestamp: pino.stdTimeFunctions.isoTime,
      formatters: { level: (label: string) => ({ level: label }) },
      serializers: { err: (error: unknown) => loggedError(error) },
    },
    new LogOutput(),
  );
