import {
  type Edit,
  edited,
  type Token,
  tokenize,
  unquoted,
} from '../../../../common/sql/dump-tokens.ts';
import { textOf } from '../../../../common/sql/latin1.ts';

/** Returns the scratch database that stands for a database, if there is one. */
export type ScratchOf = (database: string) => string | undefined;

export const tokensOf = (sql: string, mode = ''): readonly Token[] => [
  ...tokenize(sql, {
    hasEscapes: !mode.includes('NO_BACKSLASH_ESCAPES'),
    hasAnsiQuotes: mode.includes('ANSI_QUOTES'),
  }),
];

const BEFORE_OBJECT = /^(?:FROM|JOIN|INTO|INSERT|REPLACE|UPDATE|TABLES?|VIEW|REFERENCES|CALL)$/;
const BEFORE_EXPRESSION = /^(?:SELECT|WHERE|ON|SET|BY|HAVING|VALUES?)$/;

/**
 * Finds the tokens that name a database. In `shop.id`, that depends on the clause, because a table
 * or an alias can have the name of its database.
 */
export function databasesIn(tokens: readonly Token[]): readonly Token[] {
  /** The keyword of the current clause, for each depth of parentheses. */
  const clauses: string[] = [];
  return tokens.filter(({ word, depth }, at) => {
    const near = (offset: number): string => tokens[at + offset]?.word ?? '';
    const clause = clauses[depth] ?? '';
    if (near(-1) === '.') return false;
    if (word === '(') {
      const isList = /^(?:FROM|JOIN|STRAIGHT_JOIN|UPDATE|[(,])$/.test(near(-1));
      // As in EXTRACT(DAY FROM shop.opened).
      const hasFrom = /^(?:EXTRACT|TRIM|SUBSTR|SUBSTRING|MID)$/.test(near(-1));
      clauses[depth + 1] = isList && BEFORE_OBJECT.test(clause) ? 'FROM' : hasFrom ? '(' : '';
    } else if (word === 'UPDATE' && near(-1) === 'KEY') clauses[depth] = 'SET';
    else if (clause === 'ON' && /^(?:,|STRAIGHT_JOIN)$/.test(word)) clauses[depth] = 'FROM';
    else if (/^(?:INSERT|REPLACE)$/.test(word) && near(1) === '(') return false;
    else if (clause !== '(' && (BEFORE_OBJECT.test(word) || BEFORE_EXPRESSION.test(word)))
      clauses[depth] = word;
    return near(1) === '.' && (near(3) === '.' || near(3) === '(' || BEFORE_OBJECT.test(clause));
  });
}

export const nameOf = (token: Token): string => textOf(unquoted(token));

/**
 * Redirects a statement to the scratch databases.
 * @param sql the statement as latin1, one character per byte
 */
export const relocated = (sql: string, scratchOf: ScratchOf, mode = ''): string =>
  edited(
    sql,
    databasesIn(tokensOf(sql, mode)).flatMap((token): Edit[] => {
      const name = scratchOf(nameOf(token));
      return name === undefined ? [] : [{ ...token, text: `\`${name}\`` }];
    }),
  );
