import type { Tokenizer } from '../../common/sql/tokenizer.ts';
import { InsertHead } from './insert-head.ts';

/** Enough for the `SET` with which a driver configures its connection. */
const HEAD_TOKENS = 200;
/** For statements that are classified by their first words. */
const SHORT_HEAD_TOKENS = 24;
const SOURCE_TOKENS = 5;
/** Of distinct names. It bounds the memory for a statement of any length. */
export const MAX_NAMES = 20_000;

const QUERY_VERBS = new Set(['select', 'table', 'values', 'update', 'delete']);
const SCOPES = new Set(['session', 'local', 'global']);

/**
 * The current token as one string. A keyword or a symbol is itself. A name that cannot be a keyword
 * begins with a backtick, a string with a quote, a number with `#`, and a user variable with `@ `.
 * @param hasValue whether a string or a number includes its text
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

/** The name or the value in a result of {@link textOf}. */
export function valueOf(text: string): string {
  if (isUserVariable(text)) return text.slice(2);
  const first = text[0];
  return first === '`' || first === "'" || first === '#' ? text.slice(1) : text;
}

/** In latin1 it separates two words. In UTF-8, its byte never follows an ASCII character. */
const hasNoBreakSpace = (word: string): boolean =>
  word.includes('\u00A0') && /(?:^|[\w$])\u00A0/.test(word);

/** The syntactic facts about one statement, collected in one pass over its tokens. */
export class Outline {
  /** The first tokens: see {@link textOf}. */
  readonly head: string[] = [];
  /** Of all tokens. */
  length = 0;
  /** The byte offsets at which the first tokens start and end, in turn. */
  readonly #offsets: number[] = [];
  /** The first keyword. For WITH, the one after the common table expressions. */
  verb = '';
  /** Unquoted and unqualified, so they may be keywords. */
  readonly words = new Set<string>();
  /** The words, and all other names. */
  readonly names = new Set<string>();
  /** The names before a parenthesis. A qualified one begins with a dot. */
  readonly calls = new Set<string>();
  /** Functions without arguments and system variables, as `name()` and `@@name`. */
  readonly reads = new Set<string>();
  /** Those that it may read. The host of an account looks like one. */
  readonly userVariables = new Set<string>();
  /** With `SET`, `:=` or `INTO`. */
  assignsUserVariable = false;
  setsLastInsertId = false;
  /** An optimizer hint may set the time. */
  hintsTime = false;
  /** For INSERT and REPLACE. */
  insert: InsertHead | undefined;
  /** The keyword TABLE occurs twice, as in `CREATE TABLE a AS TABLE b`. */
  hasSecondTable = false;
  /** It has an invalid token, or too many names. */
  isUnreadable = false;
  #previous = '';
  /** The name in the previous token. */
  #name: string | undefined;
  #isQualified = false;
  /** The function whose parenthesis is the previous token. */
  #opened: string | undefined;
  #depth = 0;
  #isInSystemVariable = false;

  /** Adds the current token, unless it is a semicolon. @returns false if it is */
  add(tokens: Tokenizer): boolean {
    const { kind } = tokens;
    if (kind === 'hint') {
      this.hintsTime ||= tokens.content('latin1').toLowerCase().includes('timestamp');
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
    const isName = kind === 'word' || kind === 'identifier';
    if (isName) this.#addName(text);
    else if (kind === 'symbol') this.#addSymbol(text);
    else if (kind === 'systemVariable') this.#isInSystemVariable = true;
    else if (kind === 'userVariable') this.#addUserVariable(valueOf(text));
    else if (this.#isInSystemVariable) this.#addSystemVariable(tokens.name());
    if (!isName) this.#name = undefined;
    this.#previous = text;
    return true;
  }

  /** The bytes of one of the first five tokens. */
  sourceOf(sql: Buffer, index: number): Buffer {
    return sql.subarray(...this.rangeOf(index, index));
  }

  /** The byte offsets around some of those, or around tokens in the head of a SET. */
  rangeOf(first: number, last: number): readonly [start: number, end: number] {
    return [this.#offsets[2 * first] ?? 0, this.#offsets[2 * last + 1] ?? 0];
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

  #addUserVariable(name: string): void {
    const previous = this.#previous;
    const isSet =
      this.verb === 'set' && this.#depth === 0 && (this.length === 2 || previous === ',');
    if (isSet || previous === 'into') this.assignsUserVariable = true;
    else this.userVariables.add(name);
  }

  #addSystemVariable(name: string): void {
    this.#isInSystemVariable = SCOPES.has(name);
    if (this.reads.size < MAX_NAMES) this.reads.add(`@@${name}`);
    else this.isUnreadable = true;
  }

  #addSymbol(symbol: string): void {
    if (symbol === ':=') this.assignsUserVariable ||= isUserVariable(this.#previous);
    if (symbol === ')') this.#depth -= 1;
    if (symbol !== '(') return;
    this.#depth += 1;
    if (this.#name === undefined || this.insert?.isAfterTable === true) return;
    this.#opened = this.#isQualified ? `.${this.#name}` : this.#name;
    this.calls.add(this.#opened);
  }

  #addFirstArgument(name: string, text: string): void {
    if (text === ')') this.reads.add(`${name}()`);
    else if (name === 'last_insert_id') this.setsLastInsertId = true;
    this.#opened = undefined;
  }
}
