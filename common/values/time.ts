/* Parses times as people type them. `Date.parse` guesses: it reads February 30 as March 2. */

const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );

const CLOCK =
  String.raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?` +
  String.raw`(?: ?(?<half>[ap])\.?m\.?)?`;
const ZONE = String.raw`(?: ?(?<zone>[a-z][a-z_/]*(?: ?[+-][\d:]+)?|[+-][\d:]+(?: \(?[a-z]+\)?)?))?`;
const WEEKDAY = String.raw`(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?`;
const YEAR = String.raw`(?<year>\d{4})`;
const DAY = String.raw`(?<day>\d\d?)`;
const MONTH_NAME = String.raw`(?<month>[a-z]{3,9})\.?`;
const AND_CLOCK = `(?:(?:t|_|,? )${CLOCK})?${ZONE}`;

const FORMATS = [
  String.raw`${YEAR}[-/.](?<month>\d\d?)[-/.]${DAY}${AND_CLOCK}`,
  String.raw`${YEAR}(?<month>\d\d)(?<day>\d\d)t(?<hour>\d\d)(?<minute>\d\d)(?<second>\d\d)?${ZONE}`,
  `${WEEKDAY}${DAY}\\.?[ -]${MONTH_NAME}[ -]${YEAR}${AND_CLOCK}`,
  `${WEEKDAY}${MONTH_NAME} ${DAY},? ${YEAR}${AND_CLOCK}`,
  // The output format of the Unix `date` command.
  `${WEEKDAY}${MONTH_NAME} ${DAY} ${CLOCK}${ZONE} ${YEAR}`,
  `${CLOCK}${ZONE}`,
].map((format) => new RegExp(`^${format}$`));

const MAX_LENGTH = 100;
const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;

type Fields = Readonly<Partial<Record<string, string>>>;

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
  const fields = fieldsOf(text);
  if (fields['year'] === undefined && options.requireDate === true)
    throw new RangeError('The date is missing. Write it as in 2026-12-25 08:42:00 UTC.');
  const offsetMs = offsetOf(fields['zone'] ?? (options.zone === 'utc' ? 'utc' : undefined));
  const wallMs = midnightOf(fields, offsetMs) + timeOfDay(fields);
  return offsetMs === undefined ? fromLocal(wallMs) : wallMs - offsetMs;
}

function fieldsOf(text: string): Fields {
  const clean = text
    .trim()
    .replace(/^["'“‘](.*)["'”’]$/, '$1')
    .replaceAll(/[\u2010-\u2013\u2212]/g, '-')
    .replaceAll(/\s+/g, ' ')
    .toLowerCase();
  for (const format of clean.length > MAX_LENGTH ? [] : FORMATS) {
    const fields = format.exec(clean)?.groups;
    // Treat an offset without a time of day as ambiguous: in 2026-12-25-08:42, the last part could
    // be either.
    const isUnclear = fields?.['hour'] === undefined && /^[+-]/.test(fields?.['zone'] ?? '');
    if (fields !== undefined && !isUnclear) return fields;
  }
  if (/^\d\d?[-/.]\d\d?[-/.]\d/.test(clean))
    throw new RangeError('The order of day and month is ambiguous. Write the date as YYYY-MM-DD.');
  throw new RangeError('Expected a time, such as 2026-12-25 08:42 or 2026-12-25T08:42:00Z.');
}

function offsetOf(zone: string | undefined): number | undefined {
  if (zone === undefined) return undefined;
  if (['z', 'utc', 'gmt'].includes(zone)) return 0;
  const [, sign, hours, minutes = '0'] =
    /^(?:utc|gmt)? ?([+-])(\d\d?)(?::?([0-5]\d))?(?: .+)?$/.exec(zone) ?? [];
  if (hours === undefined || Number(hours) > 14)
    throw new RangeError(
      `The time zone ${zone.toUpperCase()} is not supported. Use UTC or an offset such as +01:00.`,
    );
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * MINUTE_MS;
}

const localOffset = (ms: number): number => -new Date(ms).getTimezoneOffset() * MINUTE_MS;

/** The start of the day, as if its time zone were UTC. */
function midnightOf({ year, month = '', day }: Fields, offsetMs: number | undefined): number {
  if (year === undefined) {
    const now = Date.now();
    return Math.floor((now + (offsetMs ?? localOffset(now))) / DAY_MS) * DAY_MS;
  }
  const index = Number(month) - 1;
  const monthIndex = Number.isNaN(index) ? MONTHS.findIndex((one) => one.startsWith(month)) : index;
  if (monthIndex < 0 || monthIndex > 11) throw new RangeError(`There is no month ${month}.`);
  const date = new Date(0);
  date.setUTCFullYear(Number(year), monthIndex, Number(day));
  if (date.getUTCMonth() !== monthIndex)
    throw new RangeError(`Month ${monthIndex + 1} of ${year} has no day ${day}.`);
  return date.getTime();
}

function timeOfDay({
  hour = '0',
  minute = '0',
  second = '0',
  fraction = '',
  half,
}: Fields): number {
  const hours = Number(hour);
  const minutes = Number(minute);
  const seconds = Number(second);
  const clockHours = half === undefined ? hours : (hours % 12) + (half === 'p' ? 12 : 0);
  const wholeMs = ((clockHours * 60 + minutes) * 60 + seconds) * 1000;
  const ms = wholeMs + Number(fraction.slice(0, 3).padEnd(3, '0'));
  const isHour = half === undefined || (hours >= 1 && hours <= 12);
  // ISO 8601 allows 24:00 for the end of a day.
  if (!isHour || minutes > 59 || seconds > 59 || ms > DAY_MS)
    throw new RangeError('The hour, minute or second is out of range.');
  return ms;
}

/**
 * Converts a local wall-clock time to Unix time. Throws if that local time does not exist or occurs
 * twice because of daylight saving time.
 */
function fromLocal(wallMs: number): number {
  const offsets = new Set([localOffset(wallMs - DAY_MS), localOffset(wallMs + DAY_MS)]);
  const [only, other] = [...offsets].filter((offset) => localOffset(wallMs - offset) === offset);
  if (only !== undefined && other === undefined) return wallMs - only;
  throw new RangeError(
    `This local time ${only === undefined ? 'does not exist' : 'occurs twice'} because of a ` +
      'daylight saving change. Add UTC or an offset such as +01:00.',
  );
}
