/* The timestamps in the logs of holdfast's programs, MySQL, Redis and nginx. */

/** A JSON line with a Unix time in milliseconds. kubectl puts the container's name before it. */
const UNIX_TIME = /^((?:\[[^\]\n]*\] )?\{(?:"level":[^,\n]+,)?"time":)(\d{13})(?=[,}])/gm;

/** Replaces the Unix times of JSON lines with ISO 8601. The lines remain JSON. */
export const withReadableTimes = (text: string): string =>
  text.replaceAll(
    UNIX_TIME,
    (_, start: string, ms: string) => `${start}"${new Date(Number(ms)).toISOString()}"`,
  );

const ISO = String.raw`(\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-]\d\d:\d\d))`;
const SLOW_QUERY = '# Time: ';
/** Each pattern captures a time for `Date.parse`. Redis, nginx and keepalived log local time. */
const FORMATS = [
  new RegExp(String.raw`^(?:\{(?:"level":[^,]+,)?"time":"|${SLOW_QUERY})?${ISO}`),
  /^\d+:[A-Z] (\d\d? \w{3} \d{4} [\d:.]+)/,
  /^(\d{4}\/\d\d\/\d\d [\d:]{8})/,
  /^\w{3} (\w{3} +\d\d? [\d:]{8} \d{4})/,
];

/** @returns Unix time in milliseconds, or NaN if the line has no timestamp */
function timeOf(line: string): number {
  const start = withReadableTimes(line.slice(0, 100));
  return Date.parse(FORMATS.map((format) => format.exec(start)?.[1]).find(Boolean) ?? '');
}

/**
 * Returns the part of a log that was written at or after a time. Lines without a timestamp, such as
 * the stack trace of a crash, are included if they may belong to that period.
 * @param modifiedAt when the log was last written, in Unix milliseconds like `since`
 */
export function logSince(log: string, since: number, modifiedAt: number): string {
  if (modifiedAt < since) return '';
  const lines = log.split('\n');
  const times = lines.map(timeOf);
  const found = times.findIndex((time) => time >= since);
  const first = found < 0 ? lines.length : found;
  const before = times.slice(0, first).findLastIndex((time) => !Number.isNaN(time));
  // In the slow query log, the lines after a timestamp are its statement.
  return lines.slice(lines[before]?.startsWith(SLOW_QUERY) ? first : before + 1).join('\n');
}
