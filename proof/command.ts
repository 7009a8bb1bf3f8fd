import { Problem } from '../common/errors/problem.ts';
import { UsageError } from '../common/terminal/command.ts';

/** Something that a person runs by its name: a drill, or a measurement. */
export interface Named {
  readonly onlyByName?: boolean;
  readonly name: string;
  /** What it does, for the list. */
  readonly says: string;
}

/** Prints them all. */
export const list = (all: readonly Named[]): void =>
  void process.stdout.write(inColumns(all.map(({ name, says }) => [name, says])));

/** Rows of cells as lines of text, with the cells of a column below each other. */
export function inColumns(rows: readonly (readonly string[])[]): string {
  const widthOf = (column: number): number =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0));
  return rows
    .map(
      (row) =>
        `${row
          .map((cell, column) => cell.padEnd(widthOf(column)))
          .join('  ')
          .trimEnd()}\n`,
    )
    .join('');
}

/**
 * Finds them by their names.
 * @param names `all`: every one without `onlyByName`
 * @throws UsageError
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
    const command = what === 'drill' ? 'drill' : 'bench';
    throw new UsageError(
      `Unknown ${what} ${JSON.stringify(name)}. Run npx holdfast ${command} for the list.`,
    );
  });
}

/** Ctrl-C ends a command and everything that it has started. @param why it ended, as a sentence */
export function untilInterrupted(why: string): AbortSignal {
  const interrupted = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.on(name, () => interrupted.abort(new Problem(why)));
  return interrupted.signal;
}

/** Tells the user what goes on, beside the results. */
export const say = (text: string): void => void process.stderr.write(`${text}\n`);
