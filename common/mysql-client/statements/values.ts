import { InvalidInput } from '../errors.ts';

/*
 * Validates query values. The driver silently converts invalid values: NaN to a column name, an
 * invalid Date to NULL, and an object to '[object Object]'. These functions accept only values that
 * reach MySQL intact.
 */

/** Returns a value's built-in type name, such as `Object`, `Map` or `Date`. */
const tagOf = (value: unknown): string => Object.prototype.toString.call(value).slice(8, -1);

const refuse = (where: string, problem: string): never => {
  throw new InvalidInput(`Cannot send ${where} to MySQL: ${problem}`);
};

/** Marks an object that was made by the driver's `expand()`. */
const EXPANDED = Symbol.for('sql-escaper.expand');

/** An object that the driver's `raw()` made: SQL instead of a value. */
export const isRawSql = (value: unknown): value is { readonly toSqlString: () => string } =>
  typeof (value as { readonly toSqlString?: unknown } | null)?.toSqlString === 'function';

/** Whether an object is a single SQL value: bytes, a Date, or a class with a text form like URL. */
function isScalar(value: object): boolean {
  if (value instanceof Uint8Array || isRawSql(value) || EXPANDED in value) return true;
  if (Array.isArray(value) || ArrayBuffer.isView(value) || value instanceof Error) return false;
  return typeof value.toString === 'function' && value.toString !== Object.prototype.toString;
}

function check(value: unknown, where: string): void {
  if (typeof value === 'number' && !Number.isFinite(value))
    refuse(where, `it is ${value}. Pass a finite number or null`);
  if (typeof value === 'string' && !value.isWellFormed())
    refuse(where, 'the string has a lone surrogate, which UTF-8 cannot encode. Use toWellFormed()');
  if (typeof value === 'function' || typeof value === 'symbol')
    refuse(where, `it is a ${typeof value}. Pass a string, number, Date, Buffer or plain object`);
  if (value instanceof Date && Number.isNaN(value.getTime()))
    refuse(where, 'it is an invalid Date. Pass a valid one or null');
}

/**
 * Serializes a value as JSON.
 * @param where the name of the value in error messages
 * @throws InvalidInput if the value contains something that JSON cannot represent: a BigInt, NaN, a
 * Map, a Set, a function or a cycle
 */
export function toJson(value: unknown, where: string): string {
  function replacer(this: Readonly<Record<string, unknown>>, key: string, part: unknown): unknown {
    const at = key === '' ? where : `${where} (property ${JSON.stringify(key)})`;
    // Check the original value, because `part` is the result of toJSON(), which hides an invalid
    // Date as null.
    check(this[key], at);
    const isObject = typeof part === 'object' && part !== null;
    if (typeof part === 'bigint' || (isObject && !['Object', 'Array'].includes(tagOf(part))))
      refuse(at, `JSON has no ${tagOf(part)}. Convert it to a string, array or plain object`);
    return part;
  }
  try {
    return JSON.stringify(value ?? null, replacer);
  } catch (cause) {
    if (cause instanceof InvalidInput) throw cause;
    throw new InvalidInput(`Cannot send ${where} to MySQL: ${(cause as Error).message}`, { cause });
  }
}

/** Parses a JSON result. Integers beyond 2^53 become strings, as they do in query results. */
export const fromJson = (text: string): unknown =>
  /\d{16}/.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);

const keepDigits = (_: string, value: unknown, { source = '' } = {}): unknown =>
  /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? source : value;

/** The value of one column. Objects and arrays become JSON. */
function toCell(value: unknown, where: string): unknown {
  check(value, where);
  const isDocument = typeof value === 'object' && value !== null && !isScalar(value);
  return isDocument ? toJson(value, where) : value;
}

/**
 * A copy of a row, ready for the driver.
 * @throws InvalidInput
 */
export function toRow(row: object): Readonly<Record<string, unknown>> {
  if (tagOf(row) !== 'Object')
    refuse('the row', `it is of type ${tagOf(row)}. Pass an object with one property per column`);
  return Object.fromEntries(
    Object.entries(row).map(([column, value]) => [column, toCell(value, `column ${column}`)]),
  );
}

function toParameter(value: unknown, where: string): unknown {
  if (Array.isArray(value) || value instanceof Set)
    return Array.from(value as Iterable<unknown>, (item) => toParameter(item, where));
  const isRecord =
    value instanceof Map || (tagOf(value) === 'Object' && !isScalar(value as object));
  if (!isRecord) return toCell(value, where);
  // For a placeholder that follows the keyword SET, the driver expands an object into assignments.
  // For any other placeholder, the driver converts the object to a string, so make that conversion
  // return JSON.
  const columns = value instanceof Map ? (Object.fromEntries(value) as object) : (value as object);
  return { ...toRow(columns), [Symbol.toPrimitive]: () => toJson(value, where) };
}

/**
 * A copy of the values for a statement's placeholders, ready for the driver.
 * @throws InvalidInput
 */
export function toParameters(values: readonly unknown[]): readonly unknown[] {
  if (!Array.isArray(values)) refuse('the values', 'pass an array with one item per placeholder');
  return values.map((value, index) => toParameter(value, `values[${index}]`));
}
