import { splitList, type Token } from '../../../common/sql/dump-tokens.ts';
import type { Ddl } from './classify.ts';

/** A column that a CREATE TABLE or ALTER TABLE defines. */
export interface Column {
  /** The column's name; for CHANGE, its old name. */
  readonly name: Token;
  readonly isNew: boolean;
  /** The column definition, starting with the data type. */
  readonly definition: readonly Token[];
}

const NO_COLUMN =
  /^(?:CONSTRAINT|PRIMARY|UNIQUE|FOREIGN|KEY|INDEX|FULLTEXT|SPATIAL|CHECK|PARTITION|LIKE)$/;

function columnOf([name, ...definition]: readonly Token[], isNew = true): readonly Column[] {
  return name === undefined || NO_COLUMN.test(name.word) ? [] : [{ name, isNew, definition }];
}

/** Parses the parenthesized column list at the start of `tokens`. */
function listed(tokens: readonly Token[]): readonly Column[] {
  const end = tokens.findIndex(({ word, depth }) => word === ')' && depth === 0);
  return splitList(tokens.slice(1, end), 1).flatMap((item) => columnOf(item));
}

export function columnsOf({ action, tail }: Ddl): readonly Column[] {
  if (action === 'CREATE TABLE' && tail[0]?.word === '(') return listed(tail);
  if (action !== 'ALTER TABLE') return [];
  return splitList(tail, 0).flatMap(([verb, ...clause]) => {
    const rest = clause.slice(clause[0]?.word === 'COLUMN' ? 1 : 0);
    if (verb?.word === 'ADD') return rest[0]?.word === '(' ? listed(rest) : columnOf(rest);
    if (verb?.word === 'CHANGE') return columnOf(rest.toSpliced(1, 1), false);
    return verb?.word === 'MODIFY' ? columnOf(rest, false) : [];
  });
}
