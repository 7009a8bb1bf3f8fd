import { type Edit, edited, findWords, type Token } from '../../common/sql/dump-tokens.ts';
import { bytesOf } from '../../common/sql/latin1.ts';
import { quoted } from '../../common/sql/quote.ts';
import { readDefinition, spanOf } from './definition.ts';

const span = (tokens: readonly Token[], text = ''): Edit => ({
  ...spanOf(tokens),
  text,
});

/**
 * Adapts a table's definition for a copy. A foreign key to a live table would make the copy block or
 * follow the application's deletes, so those are removed.
 * @param sql the output of SHOW CREATE TABLE, as latin1
 * @param name the new name of a single table; undefined if its whole database is copied
 */
export function definitionOfCopy(sql: string, name: string | undefined): string {
  const { tokens, items } = readDefinition(sql);
  const edits = items.flatMap((item): readonly Edit[] => {
    const [first] = item;
    if (first?.word !== 'CONSTRAINT') return [];
    // The names of CHECK constraints must be unique in a database, so MySQL generates new ones.
    if (item[2]?.word === 'CHECK') return name === undefined ? [] : [span(item.slice(0, 2))];
    const isInOtherDatabase = item[findWords(item, 'REFERENCES') + 2]?.word === '.';
    const comma = tokens[tokens.indexOf(first) - 1] ?? first;
    return name !== undefined || isInOtherDatabase ? [span([comma, ...item])] : [];
  });
  const renaming = name === undefined ? [] : [span(tokens.slice(2, 3), bytesOf(quoted(name)))];
  return edited(sql, [...edits, ...renaming]);
}
