import { edited, findWords, removal, tokenize } from '../../common/sql/dump-tokens.ts';
import type { Quoting } from '../../common/sql/spans.ts';

/**
 * Rewrites CREATE EVENT or ALTER EVENT so that the event is disabled. An event must neither run nor
 * expire on the destination, because the origin's log already has its writes and its removal.
 * @param sql the statement as latin1, one character per byte
 */
export function disabledEvent(sql: string, quoting: Quoting): string {
  const all = [...tokenize(sql, quoting)];
  // None of the keywords below is reserved, so each could also be a name.
  let isName = false;
  const tokens = all.filter(({ word, depth }) => {
    const isKeyword = depth === 0 && !isName;
    isName = isKeyword && /^(?:EVENT|EXISTS|TO|[.=@])$/.test(word);
    return isKeyword;
  });
  const at = tokens.findIndex(({ word }) => /^(?:ENABLE|DISABLE|COMMENT|DO)$/.test(word));
  const next = tokens[at];
  // An ALTER EVENT without a status clause leaves the event disabled.
  if (next === undefined) return sql;
  const hasStatus = next.word.endsWith('ABLE');
  const length = findWords(tokens.slice(at), 'DISABLE ON') === 0 ? 3 : Number(hasStatus);
  return edited(sql, [
    { start: next.start, end: next.start, text: ' DISABLE ' },
    ...removal(tokens.slice(at, at + length)),
  ]);
}
