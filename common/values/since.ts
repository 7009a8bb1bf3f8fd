import { DateTime } from 'luxon';
import { parseTime } from './time.ts';

const DAY_MS = 86_400_000;
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, DAY_MS],
  [/^(w|wks?|weeks?)$/, 7 * DAY_MS],
];
/** A number with a unit. A comma before three digits could separate thousands, so it is refused. */
const TERM = /(\d+(?:\.\d+|,\d\d?)?|\.\d+) ?([a-z]+)(?:,? (?:and )?)?/gy;

const EXPECTED =
  'Expected a duration, such as 90s, 30m, 12h or 2d, or a time, such as 08:42, ' +
  '"yesterday 22:00" or "2026-12-25 08:42".';

/**
 * Parses the start of a period that ends now: a duration such as `1h30m` or `2 days ago`, or a time
 * as for {@link parseTime}. A time without a date means its last occurrence.
 * @returns milliseconds since 1970, UTC
 * @throws RangeError with a sentence that gives the cause
 */
export function parseSince(text: string): number {
  const typed = text
    .trim()
    .replace(/^["'“‘](.*)["'”’]$/, '$1')
    .replaceAll(/\s+/g, ' ');
  if (/^\d+M$/.test(typed))
    throw new RangeError('M could mean minutes or months. Write 30m for minutes, or 30d for days.');
  const clean = typed.toLowerCase();
  if (/^-?[\d.]+$/.test(clean) && !/\..*\./.test(clean))
    throw new RangeError(`The unit is missing. ${EXPECTED}`);
  const ms = durationOf(clean);
  if (ms !== undefined) return Math.max(0, Date.now() - Math.round(ms));
  const time = timeOf(clean);
  if (time > Date.now())
    throw new RangeError('This time is in the future. Without a zone, a time is in local time.');
  return time;
}

function durationOf(clean: string): number | undefined {
  const terms = clean.replace(/^(-|last )| ago$/g, '').replace(/^an? /, '1 ');
  const matches = [...terms.matchAll(TERM)];
  if (terms === '' || matches.map(([term]) => term).join('') !== terms) return undefined;
  const ms = matches.reduce((sum, [, number = '', unit = '']) => {
    const unitMs = UNITS.find(([pattern]) => pattern.test(unit))?.[1] ?? NaN;
    return sum + Number(number.replace(',', '.')) * unitMs;
  }, 0);
  return Number.isNaN(ms) ? undefined : ms;
}

/** The local date, a number of days ago, as `YYYY-M-D`. */
const dateOf = (daysAgo: number): string =>
  DateTime.now().minus({ days: daysAgo }).toFormat('yyyy-M-d', { locale: 'en-US' });

function timeOf(clean: string): number {
  if (clean === 'now') return Date.now();
  const text = clean
    .replace(/^(today|yesterday)( at)?\b/, (_, day) => dateOf(day === 'today' ? 0 : 1))
    .replace(/(?<=^| )(\d\d?) ?(?=[ap]\.?m\b)/, '$1:00');
  try {
    const time = parseTime(text);
    if (time <= Date.now() || !/^\d\d?:/.test(text)) return time;
    // In local time, the previous day may have had 23 or 25 hours.
    const hasZone = /[+-]\d|(z|utc|gmt)$/.test(text);
    return hasZone ? time - DAY_MS : parseTime(`${dateOf(1)} ${text}`);
  } catch (cause) {
    if (!(cause as Error).message.startsWith('Expected')) throw cause;
    throw new RangeError(EXPECTED, { cause });
  }
}
