import type { Tokenizer } from '../../../common/sql/tokenizer.ts';
import { InsertHead } from './insert-head.ts';
import { TargetFinder, WRITE_VERBS } from './targets.ts';

/**
 * How many leading tokens of a `SET` statement are kept. This covers the whole `SET` that a driver
 * sends on connecting.
 */
const HEAD_TOKENS = 200;
/**
 * How many leading tokens are kept for statements other than `SET`. The first words are enough to
 * classify those statements.
 */
const SHORT_HEAD_TOKENS = 24;
const SOURCE_TOKENS = 5;
/** The maximum number of distinct names, which bounds the memory for a statement of any length. */
export const MAX_NAMES = 20_000;

const QUERY_VERBS = new Set(['select', 'table', 'values', 'update', 'delete']);
export const BEFORE_EXPRESSION = new Set(['as', 'check', '(', ',']);
const SCOPES = new Set(['session', 'local', 'global']);

/**
 * Encodes the current token as a string. Keywords and symbols are unchanged. Other tokens get a
 * prefix: a backtick for a name that cannot be a keyword, a single quote for a string, `#` for a
 * number, and `@ ` for a user variable.
 * @param hasValue whether to include the text of a string or a number
 */
export function textOf(tokens: Tokenizer, previous: string, hasValue = false): string {
  const { kind } = tokens;
  if (kind === 'string') return hasValue ? `'${tokens.name()}` : "'";
  if (kind === 'number') return hasValue ? `#${tokens.name()}` : '#';
  if (kind === 'userVariable') return `@ ${tokens.name()}`;
  const isName = kind === 'identifier' || (kind === 'word' && previous === '.');
  return isName ? `\`${tokens.name()}` : tokens.name();
}

export const isUserVariable = (text: string): boolean => text.startsWith('@ ');

/** Removes the prefix that {@link textOf} added to a token, leaving the name or value. */
export function valueOf(text: string): string {
  if (isUserVariable(text)) return text.slice(2);
  const first = text[0];
  return first === '`' || first === "'" || first === '#' ? text.slice(1) : text;
}

/**
 * Whether a word contains a latin1 no-break space (0xA0), which MySQL treats as whitespace. The
 * same byte also occurs inside UTF-8 characters, so it is matched only at the start of the word or
 * after an ASCII character.
 */
const hasNoBreakSpace = (word: string): boolean =>
  word.includes('\u00A0') && /(?:^|[\w$])\u00A0/.test(word);

/** The syntactic facts about one statement, collected in one pass over its tokens. */
export class Outline {
  /** The statement's first tokens, encoded by {@link textOf}. */
  readonly head: string[] = [];
  /** The total number of tokens. */
  length = 0;
  /** The start and end byte offsets of the first tokens, alternating. */
  readonly #offsets: number[] = [];
  /**
   * The statement's first keyword. In a WITH statement, the keyword that follows the common table
   * expressions.
   */
  verb = '';
  /** The unquoted and unqualified names, which may be keywords. */
  readonly words = new Set<string>();
  /** All names: {@link words}, and the quoted or qualified names. */
  readonly names = new Set<string>();
  /**
   * The names that are followed by `(`, as in a function call. A qualified name such as `db.f` is
   * stored as `.f`.
   */
  readonly calls = new Set<string>();
  /**
   * The system variables that the statement reads, as `@@name`, and the functions that it calls
   * without arguments, as `name()`.
   */
  readonly reads = new Set<string>();
  /**
   * The user variables that the statement may read. Also includes the `@host` part of an account
   * name, which has the same syntax.
   */
  readonly userVariables = new Set<string>();
  /** The user variables that a `SET` assigns, or that directly follow `INTO`, spelled as in the SQL. */
  readonly assigned = new Set<string>();
  /** Whether the statement assigns a user variable with `SET`, `:=` or `INTO`. */
  assignsUserVariable = false;
  setsLastInsertId = false;
  /** Whether an optimizer hint may set the `timestamp` variable. */
  hintsTime = false;
  /** Whether an optimizer hint may set `div_precision_increment`. */
  hintsDivision = false;
  /** Whether an optimizer hint may set `time_zone`. */
  hintsZone = false;
  /** Undefined unless the statement is a write. */
  targets: TargetFinder | undefined;
  /** The first column and first value of an INSERT or REPLACE. Undefined for other statements. */
  insert: InsertHead | undefined;
  /** The keyword TABLE occurs twice, as in `CREATE TABLE a AS TABLE b`. */
  hasSecondTable = false;
  /** Whether a `(` may begin a generated column, a functional key part or a CHECK constraint. */
  hasExpression = false;
  /**
   * Whether one of the {@link calls} has a quoted name, or a space before its `(`. It can then refer
   * to a stored function that is named like a keyword or a built-in function.
   */
  hasAmbiguousCall = false;
  /** Whether a LIMIT clause has two arguments. */
  hasOffset = false;
  /** Whether the statement has an invalid token or too many names. */
  isUnreadable = false;
  #previous = '';
  #previousEnd = 0;
  /** The name in the previous token. */
  #name: string | undefined;
  #isQualified = false;
  /** If the previous token is the `(` of a function call, the name of that function. */
  #opened: string | undefined;
  #depth = 0;
  /** The position of the last LIMIT keyword. */
  #limitAt = -Infinity;
  #isInSystemVariable = false;

  /**
   * Adds the current token.
   * @returns false for a semicolon, which ends the statement and is not added
   */
  add(tokens: Tokenizer): boolean {
    const { kind } = tokens;
    if (kind === 'hint') {
      const hint = tokens.content('latin1').toLowerCase();
      this.hintsTime ||= hint.includes('timestamp');
      this.hintsDivision ||= hint.includes('div_precision_increment');
      this.hintsZone ||= hint.includes('time_zone');
      return true;
    }
    const isInHead = this.length < (this.verb === 'set' ? HEAD_TOKENS : SHORT_HEAD_TOKENS);
    const text = textOf(tokens, this.#previous, isInHead);
    if (text === ';') return false;
    if (isInHead) this.head.push(text);
    if (this.length < SOURCE_TOKENS || (isInHead && this.verb === 'set'))
      this.#offsets.push(tokens.start, tokens.end);
    this.length += 1;
    this.isUnreadable ||=
      kind === 'invalid' || this.names.size + this.userVariables.size > MAX_NAMES;
    if (this.isUnreadable) return true;

    if (this.#opened !== undefined) this.#addFirstArgument(this.#opened, text);
    this.insert?.add(text);
    this.#findOffset(text);
    const isName = kind === 'word' || kind === 'identifier';
    if (isName) this.#addName(text);
    else if (kind === 'symbol') this.#addSymbol(text, tokens.start);
    else if (kind === 'systemVariable') this.#isInSystemVariable = true;
    else if (kind === 'userVariable') this.#addUserVariable(valueOf(text), tokens);
    else if (this.#isInSystemVariable) this.#addSystemVariable(tokens.name());
    if (!isName) this.#name = undefined;
    if (text === this.verb && WRITE_VERBS.has(text)) this.targets ??= new TargetFinder();
    this.targets?.add(text, this.#name);
    this.#previous = text;
    this.#previousEnd = tokens.end;
    return true;
  }

  /** The bytes of one of the first five tokens. */
  sourceOf(sql: Buffer, index: number): Buffer {
    return sql.subarray(...this.rangeOf(index, index));
  }

  /**
   * The byte range from token `first` to token `last`. Offsets are known only for the first five
   * tokens or, in a SET statement, for all tokens in {@link head}.
   */
  rangeOf(first: number, last: number): readonly [start: number, end: number] {
    return [this.#offsets[2 * first] ?? 0, this.#offsets[2 * last + 1] ?? 0];
  }

  #findOffset(text: string): void {
    if (text === 'limit') this.#limitAt = this.length;
    else if (this.length === this.#limitAt + 2)
      this.hasOffset ||= text === ',' || text === 'offset';
  }

  #addName(text: string): void {
    const name = valueOf(text);
    this.names.add(name);
    this.#name = name;
    this.#isQualified = this.#previous === '.';
    if (this.#isInSystemVariable) this.#addSystemVariable(name);
    if (name !== text) return;
    this.isUnreadable ||= hasNoBreakSpace(name);
    this.hasSecondTable ||= name === 'table' && this.words.has(name);
    this.words.add(name);
    if (this.verb === '') {
      this.verb = name;
      if (name === 'insert' || name === 'replace') this.insert = new InsertHead();
    } else if (this.verb === 'with' && this.#depth === 0 && this.#previous !== 'for')
      this.verb = QUERY_VERBS.has(name) ? name : 'with';
  }

  #addUserVariable(name: string, tokens: Tokenizer): void {
    const previous = this.#previous;
    const isSet =
      this.verb === 'set' && this.#depth === 0 && (this.length === 2 || previous === ',');
    if (!isSet && previous !== 'into') return void this.userVariables.add(name);
    this.assignsUserVariable = true;
    if (this.assigned.size < MAX_NAMES) this.assigned.add(tokens.content('latin1', name.length));
  }

  #addSystemVariable(name: string): void {
    this.#isInSystemVariable = SCOPES.has(name);
    if (this.reads.size < MAX_NAMES) this.reads.add(`@@${name}`);
    else this.isUnreadable = true;
  }

  #addSymbol(symbol: string, start: number): void {
    if (symbol === ':=') this.assignsUserVariable ||= isUserVariable(this.#previous);
    if (symbol === ')') this.#depth -= 1;
    if (symbol !== '(') return;
    this.#depth += 1;
    this.hasExpression ||= BEFORE_EXPRESSION.has(this.#previous);
    if (this.#name === undefined || this.insert?.isAfterTable === true) return;
    this.#opened = this.#isQualified ? `.${this.#name}` : this.#name;
    this.calls.add(this.#opened);
    this.hasAmbiguousCall ||= this.#previous !== this.#name || start > this.#previousEnd;
  }

  #addFirstArgument(name: string, text: string): void {
    if (text === ')') this.reads.add(`${name}()`);
    else if (name === 'last_insert_id') this.setsLastInsertId = true;
    this.#opened = undefined;
  }
}
