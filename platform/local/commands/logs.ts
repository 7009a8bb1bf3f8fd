import {
  closeSync,
  existsSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  statSync,
} from 'node:fs';
import { StringDecoder } from 'node:string_decoder';
import { setTimeout as sleep } from 'node:timers/promises';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { EXIT, UsageError } from '../../../common/terminal/command.ts';
import { printableLines } from '../../../common/terminal/printable.ts';
import { logSince, withReadableTimes } from '../../log-times.ts';
import { pathsIn } from '../stack/layout.ts';
import { olderPart } from '../supervisor/log-file.ts';

const LINES_SHOWN = 100;

/**
 * `holdfast logs`: shows the last lines of a process's log, or those since a time.
 * @throws UsageError when there is no process of this name
 */
export async function logs(
  dataDir: string,
  name: string | undefined,
  { follow = false, since }: { readonly follow?: boolean; readonly since?: number },
): Promise<number> {
  const names = logsOf(dataDir).toSorted();
  if (names.length === 0) {
    const { logs: directory } = pathsIn(dataDir);
    throw new Problem(
      `There are no logs in ${directory}: holdfast has not been started with this data ` +
        'directory, or they were deleted. Check --data, or restart holdfast to get new logs.',
      { code: 'FILE_ACCESS' },
    );
  }
  if (name === undefined || !names.includes(name)) {
    throw new UsageError(`Specify which log to show: ${names.join(', ')}.`);
  }
  const path = pathsIn(dataDir).log(name);
  const { size } = statSync(path);
  show(since === undefined ? lastLines(path, LINES_SHOWN) : linesSince(path, since));
  if (follow) await showNewLines(path, size);
  return EXIT.ok;
}

const show = (text: string): void =>
  void process.stdout.write(printableLines(withReadableTimes(text)));

function linesSince(path: string, since: number): string {
  const parts = [olderPart(path), path].filter((part) => existsSync(part));
  const log = parts.map((part) => readFileSync(part, 'utf8')).join('');
  return logSince(log, since, statSync(path).mtimeMs);
}

/** Names of the processes that have a log. */
export function logsOf(dataDir: string): readonly string[] {
  const { logs: directory } = pathsIn(dataDir);
  try {
    const files = existsSync(directory) ? readdirSync(directory) : [];
    return files.filter((file) => file.endsWith('.log')).map((file) => file.slice(0, -4));
  } catch (error) {
    throw diskProblem(error, 'Reading the logs', directory);
  }
}

/** The last lines of a log, including lines of the rotated file if the current file has too few. */
export function lastLines(path: string, count: number): string {
  const newer = readFileSync(path, 'utf8');
  const isEnough = newer.split('\n').length > count || !existsSync(olderPart(path));
  const older = isEnough ? '' : readFileSync(olderPart(path), 'utf8');
  const lines = `${older}${newer}`.split('\n');
  const hasEnd = lines.at(-1) === '';
  return lines.slice(-count - (hasEnd ? 1 : 0)).join('\n');
}

async function showNewLines(path: string, from: number): Promise<never> {
  let offset = from;
  // Uses a StringDecoder, because a read may end in the middle of a multibyte character.
  const decoder = new StringDecoder();
  for (;;) {
    const read = readFrom(path, offset);
    if (read.bytes.length > 0) show(decoder.write(read.bytes));
    offset = read.offset;
    await sleep(200);
  }
}

/**
 * Reads a file from an offset, or from the start if it has been truncated.
 * @returns the bytes, and the next offset
 */
export function readFrom(
  path: string,
  offset: number,
): { readonly bytes: Buffer; readonly offset: number } {
  const { size } = statSync(path);
  const from = size < offset ? 0 : offset;
  const bytes = Buffer.alloc(size - from);
  const file = openSync(path, 'r');
  try {
    const length = readSync(file, bytes, 0, bytes.length, from);
    return { bytes: bytes.subarray(0, length), offset: size };
  } finally {
    closeSync(file);
  }
}
