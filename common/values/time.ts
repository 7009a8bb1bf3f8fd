/* Parses times as people type them. `Date.parse` guesses: it reads February 30 as March 2. */

import { DateTime, FixedOffsetZone, SystemZone, type Zone } from 'luxon';

/** A leading day of the week, which only confirms the date. */
const WEEKDAY = /^(mon|tue|wed|thu|fri|sat|sun)[a-z]* /;

/** Splits a time into its date, its time of day and its zone, of which each may be absent. */
const PARTS =
  /^(?<date>.*?)(?:(?:^|t|_| )(?<clock>\d\d?:\d\d[\d:.]*(?: [ap]m)?)(?<zone>.*)|(?<utc> ?(?:z|utc|gmt)))?$/;

const DATES = ['-', '/', '.']
  .map((separator) => ['yyyy', 'M', 'd'].join(separator))
  .concat(
    ['MMM', 'MMMM'].flatMap((month) => [`d ${month} yyyy`, `${month} d yyyy`, `d-${month}-yyyy`]),
  );
const CLOCKS = ['mm', 'mm:ss', 'mm:ss.u'].flatMap((rest) => [`H:${rest}`, `h:${rest} a`]);

const MAX_LENGTH = 100;
const EXPECTED = 'Expected a time, such as 2026-12-25 08:42 or 2026-12-25T08:42:00Z.';

export interface TimeOptions {
  /** The time zone to assume if the text has none. Default: the machine's time zone. */
  readonly zone?: 'local' | 'utc';
  /**
   * Rejects a time without a date, instead of assuming today. Use this option for stored values.
   */
  readonly requireDate?: boolean;
}

/**
 * Parses a time such as `2026-12-25T08:42:00Z`, `2026-12-25 8:42 +0100`, `25 Dec 2026 8:42 pm UTC`
 * or `8:42`. A date alone means its midnight.
 * @returns milliseconds since 1970, UTC
 * @throws RangeError for an impossible or ambiguous time. Its message is a sentence with the cause.
 */
export function parseTime(text: string, options: TimeOptions = {}): number {
  if (text.length > MAX_LENGTH) throw new RangeError(EXPECTED);
  const clean = normalized(text);
  const weekday = WEEKDAY.exec(clean)?.[1];
  const parts = PARTS.exec(clean.replace(WEEKDAY, ''))?.groups ?? {};
  const { date = '', clock, utc, zone: name = utc } = parts;
  if (date === '' && clock === undefined) throw new RangeError(EXPECTED);
  if (date === '' && (options.requireDate === true || weekday !== undefined))
    throw new RangeError('The date is missing. Write it as in 2026-12-25 08:42:00 UTC.');
  if (/^\d\d?[-/.]\d\d?[-/.]\d/.test(date))
    throw new RangeError('The order of day and month is ambiguous. Write the date as YYYY-MM-DD.');
  if (/^(?!(0?[1-9]|1[0-2]):).* [ap]m$/.test(clock ?? ''))
    throw new RangeError('The hour is out of range.');
  const zoneName = name?.trim() ?? '';
  const zone = zoneOf(zoneName === '' ? options.zone : zoneName);
  const day = date === '' ? DateTime.now().setZone(zone) : parse(date, DATES);
  if (weekday !== undefined && weekday !== day.weekdayShort?.toLowerCase())
    throw new RangeError(
      `${day.toISODate()} is a ${day.weekdayLong}. Correct the date or the day.`,
    );
  const formats = CLOCKS.map((format) => `yyyy-M-d ${format}`);
  const wall = parse(`${day.toISODate()} ${clock ?? '0:00'}`, formats);
  const time = wall.setZone(zone, { keepLocalTime: true });
  const isSkipped = time.hour !== wall.hour || time.minute !== wall.minute;
  if (!isSkipped && time.getPossibleOffsets().length === 1) return time.toMillis();
  throw new RangeError(
    `This local time ${isSkipped ? 'does not exist' : 'occurs twice'} because of a ` +
      'daylight saving change. Add UTC or an offset such as +01:00.',
  );
}

/** Removes the differences in spelling that carry no meaning. */
const normalized = (text: string): string =>
  text
    .trim()
    .toLowerCase()
    .replace(/^["'“‘](.*)["'”’]$/, '$1')
    .replaceAll(/[\u2010-\u2013\u2212]/g, '-')
    .replace(/(?<=\d)\s*([ap])\.?m\b\.?/, ' $1m')
    .replace(/(?<=:\d\d),(?=\d)/, '.')
    .replaceAll(/[,.]?\s+/g, ' ')
    // The basic format of ISO 8601, and the output of the Unix `date` command.
    .replace(/^(\d{4})(\d\d)(\d\d)t(\d\d)(\d\d)(\d\d)/, '$1-$2-$3 $4:$5:$6')
    .replace(/^((?:[a-z]+ ){1,2}\d+) (\d+:.*) (\d{4})$/, '$1 $3 $2');

/** Parses text that has one of the formats, as if its zone were UTC. */
function parse(text: string, formats: readonly string[]): DateTime {
  for (const format of formats) {
    const time = DateTime.fromFormat(text, format, { zone: 'utc', locale: 'en-US' });
    if (time.isValid) return time;
    const [, value, unit] =
      /specified (\d+) .* as an? (\w+)/.exec(time.invalidExplanation ?? '') ?? [];
    if (unit !== undefined) throw new RangeError(`The ${unit} ${value} is out of range.`);
  }
  throw new RangeError(EXPECTED);
}

/** Zone names are refused, because abbreviations such as CST have several meanings. */
function zoneOf(name: string | undefined): Zone {
  if (name === undefined || name === 'local') return SystemZone.instance;
  if (['z', 'utc', 'gmt'].includes(name)) return FixedOffsetZone.utcInstance;
  const [, sign, hours, minutes = '0'] =
    /^(?:utc|gmt)? ?([+-])(\d\d?)(?::?([0-5]\d))?(?: \(?[a-z]+\)?)?$/.exec(name) ?? [];
  if (hours === undefined || Number(hours) > 14)
    throw new RangeError(
      `The time zone ${name.toUpperCase()} is not supported. Use UTC or an offset such as +01:00.`,
    );
  return FixedOffsetZone.instance((sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)));
}
