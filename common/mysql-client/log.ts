import { classify } from './errors.ts';

type Write = (fields: Readonly<Record<string, unknown>>, text: string) => void;

/** A logger such as pino. */
export interface Log {
  readonly trace: Write;
  readonly debug: Write;
  readonly info: Write;
  readonly warn: Write;
  readonly error: Write;
}

const nothing: Write = () => undefined;

export const SILENT: Log = {
  trace: nothing,
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
};

/**
 * Warns once about each missing table or column. Statements that fail for this reason are retried,
 * because a schema migration may be about to create the object. Without the warning, a misspelled
 * name would look like a slow database.
 */
export function warnOfMissing(log: Log): (error: unknown) => void {
  const logged = new Set<string>();
  return (error) => {
    if (classify(error) !== 'unready') return;
    const { message } = error as Error;
    if (logged.has(message)) return;
    logged.add(message);
    log.warn({ err: error }, `${message}. Retrying, because a migration may be pending`);
  };
}
