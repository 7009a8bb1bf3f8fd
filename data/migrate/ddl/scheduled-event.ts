import { edited, findWords, removal, tokenize } from '../../../common/sql/dump-tokens.ts';
import type { Quoting } from '../../../common/sql/spans.ts';

/**
 * Rewrites CREATE EVENT or ALTER EVENT so that the scheduled event is disabled. The event must
 * neither run nor expire on the destination, because the event's writes and its removal are already
 * replicated from the origin.
 * @param sql the statement as latin1, one character per byte
 */
export function disabledEvent(sql: string, quoting: Quoting): string {
  const all = [...tokenize(sql, quoting)];
  // Filter out names first, because ENABLE, DISABLE, COMMENT and DO are not reserved words, and
  // could be the name of an event or account.
  let isName = false;
  const tokens = all.filter(({ word, depth }) => {
    const isKeyword = depth === 0 && !isName;
    isName = isKeyword && /^(?:EVENT|EXISTS|TO|[.=@])$/.test(word);
    return isKeyword;
  });
  const at = tokens.findIndex(({ word }) => /^(?:ENABLE|DISABLE|COMMENT|DO)$/.test(word));
  const next = tokens[at];
  // An ALTER EVENT without a status clause needs no rewrite, since the event is already disabled on
  // the destination.
  if (next === undefined) return sql;
  const hasStatus = next.word.endsWith('ABLE');
  const length = findWords(tokens.slice(at), 'DISABLE ON') === 0 ? 3 : Number(hasStatus);
  return edited(sql, [
    { start: next.start, end: next.start, text: ' DISABLE ' },
    ...removal(tokens.slice(at, at + length)),
  ]);
}
