import { Problem } from '../common/errors/problem.ts';
import { inColumns } from '../common/terminal/columns.ts';
import { UsageError } from '../common/terminal/command.ts';

/** A drill or benchmark that the user selects by name. */
export interface Named {
  readonly onlyByName?: boolean;
  readonly name: string;
  /** The description shown in the list. */
  readonly says: string;
}

/** Prints each name with its description. */
export const list = (all: readonly Named[]): void =>
  void process.stdout.write(tableText(all.map(({ name, says }) => [name, says])));

/** Formats rows as a text table with aligned columns. */
export const tableText = (rows: readonly (readonly string[])[]): string =>
  `${inColumns(rows).join('\n')}\n`;

/**
 * Selects drills or benchmarks by name.
 * @param names `all` selects every entry without `onlyByName`
 * @throws UsageError for an unknown name
 */
export function chosen<T extends Named>(
  names: readonly string[],
  all: readonly T[],
  what: 'drill' | 'case',
): readonly T[] {
  if (names.includes('all')) return all.filter(({ onlyByName }) => onlyByName !== true);
  return names.map((name) => {
    const found = all.find((one) => one.name === name);
    if (found !== undefined) return found;
    const command = what === 'drill' ? 'npx holdfast drill' : 'npm run bench';
    throw new UsageError(`Unknown ${what} ${JSON.stringify(name)}. Run ${command} for the list.`);
  });
}

/**
 * Returns a signal that aborts on SIGINT, SIGTERM or SIGHUP, so that a command can stop everything
 * it has started.
 * @param why the message of the abort reason
 */
export function untilInterrupted(why: string): AbortSignal {
  const interrupted = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(name, () => interrupted.abort(new Problem(why)));
  return interrupted.signal;
}

/** Prints a progress message to stderr, separate from the results on stdout. */
export const say = (text: string): void => void process.stderr.write(`${text}\n`);
