import { type Logger, pino } from 'pino';

/** Causes deeper than this are left out. */
const DEEPEST = 5;

/**
 * The harmless part of an error, its causes included: drivers put statements, packets and commands
 * with their arguments on theirs.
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

/** JSON lines on stdout. */
export const createLog = (name: string, level: string): Logger =>
  pino({
    level,
    base: { name },
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
    serializers: { err: (error: unknown) => loggedError(error) },
  });
