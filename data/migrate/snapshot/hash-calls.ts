import { type Edit, edited, tokenize } from '../../../common/sql/dump-tokens.ts';
import { HASH_FUNCTIONS } from '../../../common/sql/hash-calls.ts';
import { bytesOf, textOf } from '../../../common/sql/latin1.ts';

/**
 * Writes the calls of MD5() and SHA1() in a view's stored query as MySQL 8 does. Where they are
 * loadable functions, MySQL gives the argument an alias, and does not shorten `sha1` to `sha`.
 */
export function withBuiltInHashCalls(query: string): string {
  if (!/(?:md5|sha1?)\(/i.test(query)) return query;
  const sql = bytesOf(query);
  const tokens = [...tokenize(sql, { hasEscapes: true, hasAnsiQuotes: false })];
  const edits = tokens.flatMap(({ word, start, end, depth }, at): readonly Edit[] => {
    if (!HASH_FUNCTIONS.includes(word) || tokens[at + 1]?.word !== '(') return [];
    const name = { start, end, text: word === 'MD5' ? 'md5' : 'sha' };
    const close = tokens.findIndex((token, index) => index > at + 1 && token.depth === depth);
    const [last, keyword, alias] = tokens.slice(close - 3, close);
    if (!last || !alias || keyword?.word !== 'AS' || alias.word !== '') return [name];
    return [name, { start: last.end, end: alias.end, text: '' }];
  });
  return textOf(edited(sql, edits));
}
