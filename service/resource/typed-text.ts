import { parseTime } from '../../common/values/time.ts';

/* Parses numbers and times in the formats that people type. Ambiguous text is rejected. */

/** The reason why text cannot be parsed. */
export class Unreadable {
  /** Completes a sentence that begins with the name of the field or parameter. */
  readonly detail: string;

  constructor(detail: string) {
    this.detail = detail;
  }
}

/** No valid number is longer than this. The limit bounds the input of the patterns below. */
const MAX_LENGTH = 64;

const AMBIGUOUS_NUMBER = /^([1-9]\d{0,2})[.,](\d{3})$/;
const PLAIN_NUMBER = /^(?<whole>\d*)(?:(?<point>[.,])(?<fraction>\d+))?$/;
const GROUPED_NUMBER =
  /^(?<whole>[1-9]\d{0,2}(?<separator>[.,\s'’_])\d{3}(?:\k<separator>\d{3})*)(?:(?<point>[.,])(?<fraction>\d+))?$/;

/**
 * Parses a non-negative number with a decimal point or comma, and optional thousands separators.
 * @returns undefined if the text is not such a number, or exceeds the precision of a double
 */
export function readNumber(given: string): number | Unreadable | undefined {
  const text = given.trim().replace(/^\+/, '');
  if (text === '' || text.length > MAX_LENGTH) return undefined;
  const [, head, tail] = AMBIGUOUS_NUMBER.exec(text) ?? [];
  if (head !== undefined) {
    const readings = `${head}${tail} or ${Number(`${head}.${tail}`)}`;
    return new Unreadable(
      `is ambiguous: "${text}" could mean ${readings}. Send it as a plain number`,
    );
  }
  const match = PLAIN_NUMBER.exec(text) ?? GROUPED_NUMBER.exec(text);
  const { whole, separator, point, fraction = '' } = match?.groups ?? {};
  if (whole === undefined || (point !== undefined && point === separator)) return undefined;
  const digits = whole.replaceAll(/\D/g, '').replace(/^0+/, '') || '0';
  const exact = `${digits}.${fraction}`.replace(/\.?0*$/, '');
  return String(Number(exact)) === exact ? Number(exact) : undefined;
}

/**
 * Converts a date, with or without a time, to RFC 3339 in UTC. Input without a time zone is
 * interpreted as UTC.
 */
export function readTime(text: string): string | Unreadable {
  try {
    return new Date(parseTime(text, { zone: 'utc', requireDate: true })).toISOString();
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return new Unreadable(`is not a valid date or time. ${error.message.replace(/\.$/, '')}`);
  }
}
