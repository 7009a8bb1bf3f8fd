import { statSync } from 'node:fs';
import { readFrom } from '../../platform/local/commands/logs.ts';

/** The number of log lines to show. */
export const LINES = 12;
/** How much to read from the end of a log file to get {@link LINES} lines. */
const TAIL_BYTES = 8000;

/** The last lines of a file. */
export function linesOf(path: string): readonly string[] {
  const size = statSync(path, { throwIfNoEntry: false })?.size ?? 0;
  if (size === 0) return [];
  return lastLines(readFrom(path, Math.max(0, size - TAIL_BYTES)).bytes.toString('utf8'));
}

export const lastLines = (text: string): readonly string[] =>
  text.trimEnd().split('\n').slice(-LINES).map(readable);

/** Formats a JSON log line as its time and message. Other lines are returned unchanged. */
function readable(line: string): string {
  try {
    const { time, msg, err } = JSON.parse(line) as {
      time?: number | string;
      msg?: string;
      err?: { message?: string };
    };
    if (msg === undefined) return line;
    const when = time === undefined ? '' : `${new Date(time).toLocaleTimeString('en-GB')} `;
    return `${when}${msg}${err?.message === undefined ? '' : `: ${err.message}`}`;
  } catch {
    return line;
  }
}
