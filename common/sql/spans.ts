/*
 * Finds the ends of MySQL's lexical elements. Positions are byte offsets, and ends are exclusive.
 */

/** Returned instead of an end offset if the text ends inside the element. */
export const UNTERMINATED = -1;

export const BYTE = {
  nul: 0x00,
  newline: 0x0a,
  carriageReturn: 0x0d,
  space: 0x20,
  exclamation: 0x21,
  doubleQuote: 0x22,
  hash: 0x23,
  dollar: 0x24,
  quote: 0x27,
  star: 0x2a,
  plus: 0x2b,
  minus: 0x2d,
  dot: 0x2e,
  slash: 0x2f,
  zero: 0x30,
  colon: 0x3a,
  semicolon: 0x3b,
  equals: 0x3d,
  at: 0x40,
  backslash: 0x5c,
  backtick: 0x60,
  b: 0x62,
  e: 0x65,
  n: 0x6e,
  x: 0x78,
  delete: 0x7f,
} as const;

/** A lookup table with 1 at the index of each byte in the set. */
type ByteSet = Readonly<Uint8Array>;

export const byteSet = (pattern: RegExp): ByteSet =>
  Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));

export const SPACES = byteSet(/[ \t\n\v\f\r]/);
export const DIGITS = byteSet(/\d/);
export const QUOTES = byteSet(/['"`]/);
export const NAME_BYTES = byteSet(/[\w$\x80-\xff]/);
export const VARIABLE_BYTES = byteSet(/[\w$.\x80-\xff]/);
const TAG_BYTES = byteSet(/[\w\x80-\xff]/);
const HEX_DIGITS = byteSet(/[\da-f]/i);
const BITS = byteSet(/[01]/);

/** Returns the byte at `at`, or NUL past the end of the text, as MySQL's lexer does. */
export const byteAt = (sql: Buffer, at: number): number => (at < sql.length ? (sql[at] ?? 0) : 0);

/** Returns the byte with its ASCII case bit set, for comparison with a lowercase letter. */
export const letterAt = (sql: Buffer, at: number): number => byteAt(sql, at) | 0x20;

export const isAt = (sql: Buffer, at: number, set: ByteSet): boolean => set[byteAt(sql, at)] === 1;

export function runEnd(sql: Buffer, start: number, set: ByteSet): number {
  const { length } = sql;
  let at = start;
  while (at < length && set[sql[at] ?? 0] === 1) at += 1;
  return at;
}

/** For a search of up to this many bytes, a loop is faster than `indexOf`. */
const NEAR_BYTES = 32;

function find(sql: Buffer, byte: number, start: number): number {
  const near = Math.min(start + NEAR_BYTES, sql.length);
  for (let at = start; at < near; at += 1) if (sql[at] === byte) return at;
  return sql.indexOf(byte, near);
}

/** The parts of `sql_mode` that change where a quoted string ends. */
export interface Quoting {
  /** Whether a backslash starts an escape sequence. False under NO_BACKSLASH_ESCAPES. */
  readonly hasEscapes: boolean;
  readonly hasAnsiQuotes: boolean;
}

export const isIdentifierQuote = (quote: number, { hasAnsiQuotes }: Quoting): boolean =>
  quote === BYTE.backtick || (quote === BYTE.doubleQuote && hasAnsiQuotes);

/** The end of the string or quoted identifier at `start`. */
export function quoteEnd(sql: Buffer, start: number, quoting: Quoting): number {
  const quote = byteAt(sql, start);
  const hasEscapes = quoting.hasEscapes && !isIdentifierQuote(quote, quoting);
  for (let at = find(sql, quote, start + 1); at !== -1; at = find(sql, quote, at + 1)) {
    let backslashes = 0;
    if (hasEscapes) while (sql[at - 1 - backslashes] === BYTE.backslash) backslashes += 1;
    if (backslashes % 2 === 1) continue;
    at += 1;
    if (byteAt(sql, at) !== quote) return at;
  }
  return UNTERMINATED;
}

/** Returns the length of the `$$` or `$tag$` delimiter at `start`, or 0 if there is none. */
export function dollarTagLength(sql: Buffer, start: number): number {
  const end = runEnd(sql, start + 1, TAG_BYTES);
  return byteAt(sql, end) === BYTE.dollar ? end + 1 - start : 0;
}

/**
 * Returns the end of the dollar-quoted string (`$tag$…$tag$`) at `start`. The search takes linear
 * time, because the tag cannot contain a dollar sign.
 */
export function dollarQuoteEnd(sql: Buffer, start: number): number {
  const length = dollarTagLength(sql, start);
  let at = find(sql, BYTE.dollar, start + length);
  for (; at !== -1; at = find(sql, BYTE.dollar, at + 1)) {
    let same = 1;
    while (same < length && byteAt(sql, at + same) === sql[start + same]) same += 1;
    if (same === length) return at + length;
  }
  return UNTERMINATED;
}

/** The end of a literal such as `0x1f` or `0b10`; `start` if there is none. */
export function radixNumberEnd(sql: Buffer, start: number): number {
  const radix = byteAt(sql, start + 1);
  if (sql[start] !== BYTE.zero || (radix !== BYTE.x && radix !== BYTE.b)) return start;
  const end = runEnd(sql, start + 2, radix === BYTE.x ? HEX_DIGITS : BITS);
  return end === start + 2 || isAt(sql, end, NAME_BYTES) ? start : end;
}

/** The end of an exponent such as `e-5`; `start` if there is none. */
export function exponentEnd(sql: Buffer, start: number): number {
  if (letterAt(sql, start) !== BYTE.e) return start;
  const sign = byteAt(sql, start + 1);
  const digits = start + (sign === BYTE.plus || sign === BYTE.minus ? 2 : 1);
  return isAt(sql, digits, DIGITS) ? runEnd(sql, digits, DIGITS) : start;
}

export function isLineComment(sql: Buffer, at: number): boolean {
  if (sql[at] !== BYTE.minus) return sql[at] === BYTE.hash;
  const third = byteAt(sql, at + 2);
  return byteAt(sql, at + 1) === BYTE.minus && (third <= BYTE.space || third === BYTE.delete);
}

/** The position of the newline or NUL that ends the comment at `start`, or the end of the text. */
export function lineCommentEnd(sql: Buffer, start: number): number {
  const { length } = sql;
  const { newline, nul } = BYTE;
  let at = start;
  while (at < length && sql[at] !== newline && sql[at] !== nul) at += 1;
  return at;
}

export const opensComment = (sql: Buffer, at: number): boolean =>
  sql[at] === BYTE.slash && byteAt(sql, at + 1) === BYTE.star;

export const closesComment = (sql: Buffer, at: number): boolean =>
  sql[at] === BYTE.star && byteAt(sql, at + 1) === BYTE.slash;

/** Returns the end of the block comment at `start`. A versioned comment allows one nested level. */
export function blockCommentEnd(sql: Buffer, start: number): number {
  const maxDepth = byteAt(sql, start + 2) === BYTE.exclamation ? 2 : 1;
  const { star, slash } = BYTE;
  for (let at = start + 2, depth = 1, last = sql.length - 1; at < last; at += 1) {
    const byte = sql[at];
    if (byte === star && sql[at + 1] === slash) depth -= 1;
    else if (byte === slash && depth < maxDepth && sql[at + 1] === star) depth += 1;
    else continue;
    at += 1;
    if (depth === 0) return at + 1;
  }
  return UNTERMINATED;
}

/** The end of the `/*!` at `start` and of its version: five digits, or six before white space. */
export function versionEnd(sql: Buffer, start: number): number {
  const first = start + 3;
  const digits = runEnd(sql, first, DIGITS) - first;
  if (digits < 5) return first;
  return first + (digits === 6 && isAt(sql, first + 6, SPACES) ? 6 : 5);
}

/**
 * Returns the minimum server version that executes the comment at `start`, or undefined for an
 * ordinary comment.
 */
export function commentVersion(sql: Buffer, start: number): number | undefined {
  if (byteAt(sql, start + 2) !== BYTE.exclamation) return undefined;
  let version = 0;
  for (let at = start + 3, end = versionEnd(sql, start); at < end; at += 1)
    version = 10 * version + byteAt(sql, at) - BYTE.zero;
  return version;
}
