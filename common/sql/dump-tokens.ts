import type { Quoting } from './spans.ts';
import { DEFAULT_DIALECT, Tokenizer } from './tokenizer.ts';

/* Tokenizes and edits the statements of a dump. All SQL here is latin1: one character per byte. */

export interface Token {
  /** The token's original text, including any quotes. */
  readonly text: string;
  /** A keyword or symbol in upper case; empty for anything quoted. */
  readonly word: string;
  readonly start: number;
  readonly end: number;
  /** The parenthesis nesting depth. A parenthesis itself has the depth of the enclosing level. */
  readonly depth: number;
}

/**
 * The tokens that the server sees, including those in executable comments. The `@` of a variable
 * and the `N` of `N'text'` are tokens of their own.
 */
export function* tokenize(sql: string, quoting: Quoting): Generator<Token> {
  const tokens = new Tokenizer(Buffer.from(sql, 'latin1'), { ...DEFAULT_DIALECT, ...quoting });
  let depth = 0;
  const tokenAt = (start: number, end: number): Token => {
    const text = sql.slice(start, end);
    const isQuoted = '\'"`'.includes(text.charAt(0));
    return { text, word: isQuoted ? '' : text.toUpperCase(), start, end, depth };
  };
  while (tokens.next() !== 'end') {
    const { kind, start, end } = tokens;
    if (kind === 'hint') continue;
    const first = sql.charAt(start);
    const hasPrefix = kind === 'userVariable' || (kind === 'string' && 'nNxXbB'.includes(first));
    const rest = hasPrefix ? start + 1 : start;
    if (first === ')') depth -= 1;
    if (hasPrefix) yield tokenAt(start, rest);
    if (rest < end) yield tokenAt(rest, end);
    if (first === '(') depth += 1;
  }
}

/** The content of a token, without its quotes. */
export function unquoted({ text, word }: Token): string {
  const quote = text.charAt(0);
  return word === '' ? text.slice(1, -1).replaceAll(quote + quote, quote) : text;
}

/** Splits a list at the commas that are inside `depth` parentheses. */
export function splitList(tokens: readonly Token[], depth: number): readonly (readonly Token[])[] {
  const items: Token[][] = [[]];
  for (const token of tokens) {
    if (token.word === ',' && token.depth === depth) items.push([]);
    else items.at(-1)?.push(token);
  }
  return items;
}

/** The position of a sequence of keywords, such as `PRIMARY KEY`; -1 if it is missing. */
export function findWords(tokens: readonly Token[], words: string): number {
  const wanted = words.split(' ');
  return tokens.findIndex((_, at) =>
    wanted.every((word, next) => tokens[at + next]?.word === word),
  );
}

/** Replaces a part of a statement. */
export interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/**
 * Returns the edits that remove the tokens. Each token gets its own edit, so that any executable
 * comment markers between the tokens are preserved.
 */
export const removal = (tokens: readonly Token[]): readonly Edit[] =>
  tokens.map(({ start, end }) => ({ start, end, text: '' }));

/**
 * Applies edits to an SQL statement.
 * @param edits the replacements, which must not overlap
 */
export function edited(sql: string, edits: readonly Edit[]): string {
  let result = '';
  let position = 0;
  for (const { start, end, text } of edits.toSorted((one, other) => one.start - other.start)) {
    result += sql.slice(position, start) + text;
    position = end;
  }
  return result + sql.slice(position);
}
