import { splitList, type Token, tokenize } from '../../common/sql/dump-tokens.ts';

/** A column, an index or a constraint. */
export type Item = readonly Token[];

/**
 * Splits a table's definition.
 * @param sql the output of SHOW CREATE TABLE, as latin1
 */
export function readDefinition(sql: string): {
  readonly tokens: readonly Token[];
  readonly items: readonly Item[];
} {
  const tokens = [...tokenize(sql, { hasEscapes: true, hasAnsiQuotes: false })];
  const closing = tokens.findIndex(({ word, depth }) => word === ')' && depth === 0);
  return { tokens, items: splitList(tokens.slice(4, closing), 1) };
}

export const isColumn = ([first]: Item): boolean => first?.word === '';

/** The range of a statement that the tokens cover. */
export const spanOf = (
  tokens: readonly Token[],
): { readonly start: number; readonly end: number } => ({
  start: tokens[0]?.start ?? 0,
  end: tokens.at(-1)?.end ?? 0,
});

/** The tokens inside the first parentheses of an item, from a position on. */
export function inParentheses(item: Item, from = 0): readonly Token[] {
  const opening = item.findIndex(({ word }, at) => at >= from && word === '(');
  const closing = item.findIndex(
    ({ word, depth }, at) => at > opening && word === ')' && depth === 1,
  );
  return item.slice(opening + 1, closing);
}
