import { BUILT_INS } from './built-ins.ts';
import { isUserVariable, valueOf, type Outline } from './outline.ts';
import { OWN_TRACKING, type Form } from './statement.ts';

/* Statements on the `session_track_*` variables, whose values on a member are the gateway's. */

const SESSION_SCOPE = new Set(['@@', 'session', 'local', '.']);
/** These also apply to the assignments that follow. */
const OTHER_SCOPES = new Set(['global', 'persist', 'persist_only']);

const isTracking = (token: string): boolean => valueOf(token).startsWith('session_track_');

/** It can run no stored program, so it changes nothing that only a tracker would show. */
const isSelfContained = ({ calls, words }: Outline): boolean =>
  calls.isSubsetOf(BUILT_INS) && !words.has('from') && !words.has('table');

/** Whether a statement can, and must, run with the client's values. */
export function readsTracking(outline: Outline): boolean {
  const { verb, head, words, reads } = outline;
  const isNamed =
    verb === 'show'
      ? words.has('variables') && head.some((token) => /^'.*(?:session|track)/.test(token))
      : verb === 'select' && reads.values().some((read) => read.startsWith('@@session_track_'));
  return isNamed && isSelfContained(outline);
}

/** For a SET that names one of the variables. @param assignments the tokens of each */
export function trackingForm(
  outline: Outline,
  sql: Buffer,
  assignments: readonly (readonly string[])[],
): Pick<Form, 'pin' | 'readsTracking' | 'setsTracking'> {
  const pinned = { pin: OWN_TRACKING };
  if (outline.length > outline.head.length || !isSelfContained(outline)) return pinned;
  if (assignments.every(([first = '']) => isUserVariable(first))) return { readsTracking: true };
  const ranges: (readonly [number, number])[] = [];
  let next = 1;
  let isLast = false;
  for (const tokens of assignments) {
    const range = outline.rangeOf(next, next + tokens.length - 1);
    next += tokens.length + 1;
    if (OTHER_SCOPES.has(tokens[0] ?? '')) return pinned;
    isLast = tokens.some((token) => isTracking(token) && !isUserVariable(token));
    if (!isLast) continue;
    const at = tokens.findIndex((token) => !SESSION_SCOPE.has(token));
    const [target = '', , ...value] = tokens.slice(at);
    const isSeparable =
      !value.includes('?') &&
      !value.includes(':=') &&
      !/\/\*|\*\//.test(sql.toString('latin1', ...range));
    if (!isTracking(target) || isUserVariable(target) || !isSeparable) return pinned;
    ranges.push(range);
  }
  const text = ranges.map((range) => sql.toString('latin1', ...range)).join();
  return { setsTracking: { sql: Buffer.from(`SET ${text}`, 'latin1'), ranges, isLast } };
}
