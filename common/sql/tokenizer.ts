import {
  blockCommentEnd,
  BYTE,
  byteAt,
  closesComment,
  commentVersion,
  DIGITS,
  dollarQuoteEnd,
  dollarTagLength,
  exponentEnd,
  isAt,
  isIdentifierQuote,
  isLineComment,
  letterAt,
  lineCommentEnd,
  NAME_BYTES,
  opensComment,
  quoteEnd,
  QUOTES,
  type Quoting,
  radixNumberEnd,
  runEnd,
  SPACES,
  UNTERMINATED,
  VARIABLE_BYTES,
  versionEnd,
} from './spans.ts';

export interface Dialect extends Quoting {
  /** The server version, such as 90704. It determines which versioned comments are executed. */
  readonly version: number;
}

/** The dialect of the newest supported MySQL release series, with the default `sql_mode`. */
export const DEFAULT_DIALECT: Dialect = { hasEscapes: true, hasAnsiQuotes: false, version: 90_799 };

export type TokenKind =
  /** A keyword or an unquoted name. */
  | 'word'
  /** A name in backticks, or in double quotes under ANSI_QUOTES. */
  | 'identifier'
  /** A string literal, including `N'a'`, `X'1f'`, `B'10'` and `$tag$a$tag$`. */
  | 'string'
  | 'number'
  /** A user variable including its `@`. The `@host` of an account name also has this kind. */
  | 'userVariable'
  /**
   * The `@@` that begins a system variable. The scope, the dot and the name follow as separate
   * tokens.
   */
  | 'systemVariable'
  /** A single punctuation or operator character, or `:=`. */
  | 'symbol'
  /** A whole comment with optimizer hints. */
  | 'hint'
  /**
   * An unterminated string or comment, a NUL, or a malformed number such as `1.e`. A statement with
   * such a token may still succeed: in `f 1.e(2)`, MySQL may drop the `1.e` and run the rest.
   */
  | 'invalid'
  | 'end';

const OLDEST_VERSION = 80_400;
const MAX_NAME_BYTES = 256;
const SHORT_NAME_BYTES = 12;

/** The fast path of `name()`. Returns undefined if the name is long or contains a quote. */
function shortName(sql: Buffer, start: number, end: number): string | undefined {
  if (end - start > SHORT_NAME_BYTES) return undefined;
  let name = '';
  for (let at = start; at < end; at += 1) {
    if (isAt(sql, at, QUOTES)) return undefined;
    const byte = byteAt(sql, at);
    name += String.fromCharCode(byte >= 0x41 && byte <= 0x5a ? byte | 0x20 : byte);
  }
  return name;
}

/**
 * Reads SQL as MySQL's lexer does, in linear time and without allocations. Comments are skipped,
 * but a versioned comment is read as code if the server would execute it.
 *
 * Every byte above 0x7f counts as a letter, as in UTF-8. The tokens can therefore differ from the
 * server's in two cases:
 * - In big5, cp932, gb18030, gbk and sjis, a character can end with a backslash or backtick byte.
 * - In a single-byte character set, the SQL can contain an unquoted no-break space.
 */
export class Tokenizer {
  kind: TokenKind = 'end';
  /** The byte offset of the token. */
  start: number;
  /** The byte offset after the token. */
  end: number;
  /**
   * Whether the SQL so far has a versioned comment that only some supported MySQL versions execute.
   */
  dependsOnVersion = false;
  readonly #sql: Buffer;
  readonly #dialect: Dialect;
  #isInComment = false;
  /** The offset at which a token is a name even if it looks like a literal, as in `t.1e5`. */
  #nameAt = -1;

  constructor(sql: Buffer, dialect: Dialect, start = 0) {
    this.#sql = sql;
    this.#dialect = dialect;
    this.start = start;
    this.end = start;
  }

  /** Moves to the next token. After the last one, it keeps returning `end`. */
  next(): TokenKind {
    const sql = this.#sql;
    const at = this.#skipIgnored(this.end);
    this.start = at;
    if (isAt(sql, at, NAME_BYTES)) return this.#wordOrLiteral(at);
    const byte = byteAt(sql, at);
    switch (byte) {
      case BYTE.quote:
      case BYTE.doubleQuote:
      case BYTE.backtick:
        return this.#quoted(isIdentifierQuote(byte, this.#dialect) ? 'identifier' : 'string', at);
      case BYTE.at:
        return this.#variable(at + 1);
      case BYTE.dot:
        return this.#dot(at);
      case BYTE.colon:
        return this.#emit('symbol', at + (byteAt(sql, at + 1) === BYTE.equals ? 2 : 1));
      case BYTE.nul:
        // The server accepts a NUL as the last byte.
        return at < sql.length - 1 ? this.#emit('invalid', at + 1) : this.#finish();
      default:
        if (opensComment(sql, at)) return this.#emit('hint', blockCommentEnd(sql, at));
        return this.#emit('symbol', at + 1);
    }
  }

  /** The first 256 bytes of {@link content} as latin1 text, with ASCII letters in lower case. */
  name(): string {
    // Most tokens are short. For a short token, a loop over the bytes is faster than decoding the
    // buffer.
    const margin = this.kind === 'identifier' ? 1 : 0;
    if (margin === 1 || this.kind === 'word' || this.kind === 'symbol') {
      const short = shortName(this.#sql, this.start + margin, this.end - margin);
      if (short !== undefined) return short;
    }
    const text = this.content('latin1', MAX_NAME_BYTES);
    return /[\x80-\xff]/.test(text)
      ? text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase())
      : text.toLowerCase();
  }

  /** The token without its quotes or `@`. Doubled quotes become one; backslash escapes remain. */
  content(encoding: 'latin1' | 'utf8', maxBytes = Infinity): string {
    const sql = this.#sql;
    const { kind } = this;
    let start = kind === 'userVariable' ? this.start + 1 : this.start;
    let margin = 0;
    if (kind === 'string' && sql[start] === BYTE.dollar) margin = dollarTagLength(sql, start);
    else if (kind === 'string' && !isAt(sql, start, QUOTES)) start += 1;
    const isQuoted = kind !== 'invalid' && isAt(sql, start, QUOTES);
    if (isQuoted) margin = 1;
    const end = Math.min(this.end - margin, start + margin + maxBytes);
    const text = sql.toString(encoding, start + margin, end);
    if (!isQuoted) return text;
    const quote = String.fromCharCode(byteAt(sql, start));
    return text.replaceAll(quote + quote, quote);
  }

  /** Skips white space and comments. It stops at a hint and at an unterminated comment. */
  #skipIgnored(start: number): number {
    const sql = this.#sql;
    let at = start;
    while (at < sql.length && byteAt(sql, at) <= BYTE.slash) {
      if (isAt(sql, at, SPACES)) at += 1;
      else if (isLineComment(sql, at)) at = lineCommentEnd(sql, at);
      else if (opensComment(sql, at) && byteAt(sql, at + 2) !== BYTE.plus) {
        const end = this.#enterOrSkipComment(at);
        if (end === UNTERMINATED) break;
        at = end;
      } else if (this.#isInComment && closesComment(sql, at)) {
        this.#isInComment = false;
        at += 2;
      } else break;
    }
    return at;
  }

  #enterOrSkipComment(at: number): number {
    const sql = this.#sql;
    const version = commentVersion(sql, at);
    if (version !== undefined && version > OLDEST_VERSION) this.dependsOnVersion = true;
    if (version === undefined || version > this.#dialect.version) return blockCommentEnd(sql, at);
    this.#isInComment = true;
    return versionEnd(sql, at);
  }

  #wordOrLiteral(at: number): TokenKind {
    const sql = this.#sql;
    if (at === this.#nameAt) return this.#word(at);
    if (isAt(sql, at, DIGITS)) return this.#numberOrWord(at);
    if (sql[at] === BYTE.dollar && dollarTagLength(sql, at) > 0)
      return this.#emit('string', dollarQuoteEnd(sql, at));
    if (byteAt(sql, at + 1) !== BYTE.quote) return this.#word(at);
    const letter = letterAt(sql, at);
    const isPrefix = letter === BYTE.n || letter === BYTE.x || letter === BYTE.b;
    return isPrefix ? this.#quoted('string', at + 1) : this.#word(at);
  }

  #numberOrWord(at: number): TokenKind {
    const sql = this.#sql;
    const digitsEnd = runEnd(sql, at, DIGITS);
    if (byteAt(sql, digitsEnd) === BYTE.dot) return this.#fraction(digitsEnd + 1);
    if (!isAt(sql, digitsEnd, NAME_BYTES)) return this.#emit('number', digitsEnd);
    const end = Math.max(exponentEnd(sql, digitsEnd), radixNumberEnd(sql, at));
    return end > digitsEnd ? this.#emit('number', end) : this.#word(digitsEnd);
  }

  #fraction(at: number): TokenKind {
    const sql = this.#sql;
    const digitsEnd = runEnd(sql, at, DIGITS);
    if (letterAt(sql, digitsEnd) !== BYTE.e) return this.#emit('number', digitsEnd);
    const end = exponentEnd(sql, digitsEnd);
    return end > digitsEnd ? this.#emit('number', end) : this.#emit('invalid', digitsEnd + 1);
  }

  #dot(at: number): TokenKind {
    const followsWord = this.kind === 'word' && this.end === at;
    if (!followsWord && isAt(this.#sql, at + 1, DIGITS)) return this.#fraction(at + 1);
    this.#nameAt = at + 1;
    return this.#emit('symbol', at + 1);
  }

  /**
   * Reads a user variable, or the `@@` of a system variable.
   * @param at the position after the first `@`
   */
  #variable(at: number): TokenKind {
    const sql = this.#sql;
    if (isAt(sql, at, QUOTES)) return this.#quoted('userVariable', at);
    if (byteAt(sql, at) !== BYTE.at)
      return this.#emit('userVariable', runEnd(sql, at, VARIABLE_BYTES));
    this.#nameAt = at + 1;
    return this.#emit('systemVariable', at + 1);
  }

  #word(at: number): TokenKind {
    return this.#emit('word', runEnd(this.#sql, at, NAME_BYTES));
  }

  #quoted(kind: TokenKind, at: number): TokenKind {
    return this.#emit(kind, quoteEnd(this.#sql, at, this.#dialect));
  }

  #finish(): TokenKind {
    this.start = this.#sql.length;
    return this.#emit('end', this.#isInComment ? UNTERMINATED : this.start);
  }

  #emit(kind: TokenKind, end: number): TokenKind {
    if (end === UNTERMINATED) {
      this.#isInComment = false;
      return this.#emit('invalid', this.#sql.length);
    }
    this.kind = kind;
    this.end = end;
    return kind;
  }
}
