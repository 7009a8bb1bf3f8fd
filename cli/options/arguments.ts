import { resolve } from 'node:path';
import { InvalidArgumentError, type Command } from 'commander';
import { withTarget } from '../../common/errors/hints.ts';
import { Problem } from '../../common/errors/problem.ts';
import { pathFrom, UsageError, type Where } from '../../common/terminal/command.ts';
import { parseNumber } from '../../common/values/number.ts';
import { parseSince } from '../../common/values/since.ts';
import { parseTime } from '../../common/values/time.ts';

/**
 * Creates a commander action that imports its handler lazily.
 * @param load imports the handler. The handler receives all options followed by the arguments, and
 * resolves to the exit code.
 */
export const does = <O extends object, A extends readonly unknown[]>(
  load: () => Promise<(options: O, ...operands: A) => Promise<number>>,
) =>
  async function act(this: Command): Promise<void> {
    const work = await load();
    const operands = this.processedArgs as unknown as A;
    try {
      process.exitCode = await work(this.optsWithGlobals<O>(), ...operands);
    } catch (error) {
      if (error instanceof Problem || error instanceof UsageError)
        error.message = withTarget(error.message, this.optsWithGlobals<Where>());
      throw error;
    }
  };

/** Random seeds have 32 bits. */
export const MAX_SEED = 4_294_967_295;

/** Parses a number in a closed range. */
const within =
  (kind: 'integer' | 'decimal', noun: string) => (min: number, max: number) => (text: string) => {
    const value = parseNumber(text, kind);
    if (value >= min && value <= max) return value;
    const hint =
      Number.isNaN(value) && /\d[,.]\d{3}/.test(text) ? ' Omit thousands separators.' : '';
    throw new InvalidArgumentError(`Expected a ${noun} from ${min} to ${max}.${hint}`);
  };
export const whole = within('integer', 'whole number');
export const decimal = within('decimal', 'number');

function nonEmpty(text: string): string {
  if (/^["'\s]*$/.test(text)) throw new InvalidArgumentError('Expected a path.');
  return text;
}

export const path = (text: string): string => pathFrom(nonEmpty(text));

/**
 * Parses one path of a repeated argument, and appends it to `before`. Commands print these paths,
 * so the user's spelling is kept if it names the same file relative to this process's working
 * directory. Otherwise, the absolute path is used.
 */
export function paths(text: string, before: readonly string[] = []): readonly string[] {
  const resolved = path(text);
  return [...before, resolved === resolve(text) ? text : resolved];
}

/**
 * Parses a data directory path. Earlier releases did not expand `~`, and may have created the data
 * under a literal `./~/`. Such a directory is preferred if it exists, to avoid starting an empty
 * cluster in the home directory.
 */
export const dataPath = (text: string): string =>
  pathFrom(nonEmpty(text), { preferExisting: true });

/** Parses a time. The default time zone is the local one. */
export function time(text: string): number {
  try {
    return parseTime(text);
  } catch (error) {
    throw new InvalidArgumentError((error as RangeError).message);
  }
}

/** Parses the start of a period that ends now: a duration or a time. */
export function since(text: string): number {
  try {
    return parseSince(text);
  } catch (error) {
    throw new InvalidArgumentError((error as RangeError).message);
  }
}

/** Collects the values of an option that may be repeated. */
export const oneMore = (text: string, before: readonly string[]): readonly string[] => [
  ...before,
  text,
];
