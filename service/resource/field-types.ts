import { type Unreadable, readNumber, readTime } from './typed-text.ts';

type Json = Readonly<Record<string, unknown>>;

/** One field of a resource: what clients may send, how it is stored, what they get back. */
export interface Field<
  T extends string | number = string | number,
  Required extends boolean = boolean,
> {
  /** JSON Schema of the value, for the OpenAPI document. An optional field may also be null. */
  readonly schema: Json;
  /** Whether an input value is valid. */
  readonly accepts: (value: unknown) => boolean;
  /** Describes valid values, to complete an error message such as "bedrooms must be …". */
  readonly expected: string;
  /** The MySQL column type. */
  readonly column: string;
  /** If false, the field may be null or omitted. */
  readonly isRequired: Required;
  /**
   * Converts loosely formatted text into the form that {@link accepts} checks. For a field with
   * this function, a blank string means null.
   * @returns undefined when the text cannot be parsed
   */
  readonly fromText?: (text: string) => T | Unreadable | undefined;
  /** Converts a valid input value to the value to store in MySQL. */
  toStored?(value: T): T;
  /** Converts a stored value to its form in responses. */
  toAnswer?(stored: T): T;
}

type Optional<T extends string | number> = Field<T, false>;

/** Makes a field required and non-empty. */
export const required = <T extends string | number>({
  schema,
  ...field
}: Optional<T>): Field<T, true> => ({
  ...field,
  schema: schema['type'] === 'string' ? { ...schema, minLength: 1 } : schema,
  isRequired: true,
});

/** Text of up to `most` characters. Lone surrogates are refused, since UTF-8 cannot encode them. */
export const text = (most: number, description: string): Optional<string> => ({
  schema: { type: 'string', maxLength: most, description },
  accepts: (value) => isText(value, most),
  expected: `a string of up to ${most} characters`,
  column: `VARCHAR(${most})`,
  isRequired: false,
});

/** Counts the length in code points, as MySQL does. */
const isText = (value: unknown, most: number): value is string =>
  typeof value === 'string' && value.isWellFormed() && Array.from(value).length <= most;

/** Whitespace, control characters, and the delimiters that RFC 3987 excludes. */
const NOT_IN_URL = /[\s\p{Cc}\p{Bidi_Control}<>"{}|\\^`]/u;
const HTTP_SCHEME = /^[Hh][Tt][Tt][Pp][Ss]?:[/][/]/;

/**
 * An http or https URL of up to 255 characters, stored as sent. The field's JSON Schema sets no
 * `format`, because the formats `uri` and `iri` reject some URLs that browsers accept, such as
 * those containing `/ä` or `?a[]=1`.
 */
export const link = (description: string): Optional<string> => ({
  schema: { type: 'string', maxLength: 255, pattern: HTTP_SCHEME.source, description },
  accepts: (value) =>
    isText(value, 255) && HTTP_SCHEME.test(value) && !NOT_IN_URL.test(value) && URL.canParse(value),
  expected: 'an http or https URL of up to 255 characters, without spaces or control characters',
  fromText: (value) => value.trim(),
  column: 'VARCHAR(255)',
  isRequired: false,
});

const MOST_COUNT = 4_294_967_295;

/** A non-negative integer. */
export const count = (description: string): Optional<number> => ({
  schema: { type: 'integer', minimum: 0, maximum: MOST_COUNT, description },
  accepts: (value) => Number.isInteger(value) && isWithin(value as number, MOST_COUNT),
  expected: `an integer from 0 to ${MOST_COUNT}`,
  fromText: readNumber,
  column: 'INT UNSIGNED',
  isRequired: false,
  toStored: withoutSign,
});

/** The largest allowed amount. It has 15 digits, the most that a JSON number keeps exactly. */
const MOST_AMOUNT = 9_999_999_999_999.99;

/** An amount with up to two decimals. */
export const amount = (description: string): Optional<number> => ({
  schema: { type: 'number', minimum: 0, maximum: MOST_AMOUNT, multipleOf: 0.01, description },
  accepts: (value) =>
    typeof value === 'number' && isWithin(value, MOST_AMOUNT) && Number(value.toFixed(2)) === value,
  expected: `a number from 0 to ${MOST_AMOUNT} with at most two decimal places`,
  fromText: readNumber,
  column: 'DECIMAL(15, 2)',
  isRequired: false,
  toStored: withoutSign,
  toAnswer: Number,
});

const isWithin = (value: number, most: number): boolean => value >= 0 && value <= most;

/** Converts −0 to 0, because these MySQL types have no negative zero. */
const withoutSign = (value: number): number => value + 0;

/** A timestamp with a precision of one second. */
export const time = (description: string): Optional<string> => ({
  schema: { type: 'string', format: 'date-time', description },
  accepts: (value) => typeof value === 'string' && storedTime(value) !== undefined,
  expected:
    'a valid date or timestamp such as 2016-05-07T10:00:00+10:00, in the years 1000 to 9999',
  fromText: (value) => (storedTime(value) === undefined ? readTime(value) : value),
  column: 'DATETIME',
  isRequired: false,
  toStored: (value) => storedTime(value) ?? value,
  toAnswer: answeredTime,
});

/** A day, such as 2016-05-07. */
export const day = (description: string): Optional<string> => ({
  schema: { type: 'string', format: 'date', description },
  accepts: (value) =>
    typeof value === 'string' && /^[1-9]\d{3}-\d\d-\d\d$/.test(value) && isInCalendar(value),
  expected: 'a valid date such as 2016-05-07, without a time, in the years 1000 to 9999',
  fromText: (value) => {
    if (/:|t\d/i.test(value)) return undefined;
    const read = readTime(value);
    return typeof read === 'string' ? read.slice(0, 10) : read;
  },
  column: 'DATE',
  isRequired: false,
});

/** Rejects dates such as February 30, which JavaScript would roll over into March. */
function isInCalendar(day: string): boolean {
  const date = new Date(`${day}T00:00:00Z`);
  return !Number.isNaN(date.getTime()) && date.toISOString().startsWith(day);
}

/**
 * Patterns for an RFC 3339 timestamp: `MINUTE` matches HH:MM, and `ISO` captures the date, the time
 * and the offset.
 */
const MINUTE = String.raw`(?:[01]\d|2[0-3]):[0-5]\d`;
const ISO = new RegExp(
  String.raw`^(\d{4}-\d\d-\d\d)T(${MINUTE}:[0-5]\d)(?:\.\d{1,9})?(Z|[+-]${MINUTE})$`,
  'i',
);

/**
 * Converts an ISO 8601 time with an offset to a MySQL DATETIME in UTC, truncated to seconds:
 * `2016-05-07T10:00:00+10:00` → `2016-05-07 00:00:00`.
 * @returns undefined for an invalid time, such as February 30, or one outside DATETIME's range
 */
export function storedTime(text: string): string | undefined {
  const [, day = '', clock, offset] = ISO.exec(text) ?? [];
  if (offset === undefined || !isInCalendar(day)) return undefined;
  const utc = new Date(`${day}T${clock}${offset.toUpperCase()}`).toISOString();
  // Accept only the years 1000 to 9999. For any other, toISOString() begins with a zero or a sign.
  return /^[1-9]\d{3}-/.test(utc) ? utc.slice(0, 19).replace('T', ' ') : undefined;
}

/** Formats a UTC DATETIME for a response: `2016-05-07 00:00:00` → `2016-05-07T00:00:00+00:00`. */
export const answeredTime = (stored: string): string => `${stored.replace(' ', 'T')}+00:00`;

export type Fields = Readonly<Record<string, Field>>;

/** The stored values of one row, without its id: column name → value. */
export type Values<F extends Fields = Fields> = {
  readonly [Name in keyof F]: F[Name] extends Field<infer T, infer Required>
    ? Required extends true
      ? T
      : T | null
    : never;
};
