import { BUILT_INS } from './built-ins.ts';
import { isUserVariable, valueOf, type Outline } from './outline.ts';
import { OWN_TRACKING, type Form } from './statement.ts';

/*
 * Classifies statements that read or set the `session_track_*` variables. These statements need
 * special handling, because the gateway sets the variables on the MySQL connection for its own use,
 * in place of the client's values.
 */

const SESSION_SCOPE = new Set(['@@', 'session', 'local', '.']);
/** Scope keywords that also apply to the later assignments of the same SET. */
const OTHER_SCOPES = new Set(['global', 'persist', 'persist_only']);

const isTracking = (token: string): boolean => valueOf(token).startsWith('session_track_');

/**
 * Whether the statement is certain not to run a stored program. Only such a statement can safely
 * run with the client's `session_track_*` values. With those values, MySQL might not tell the
 * gateway that a stored program has changed the session state.
 */
const isSelfContained = ({ calls, words }: Outline): boolean =>
  calls.isSubsetOf(BUILT_INS) && !words.has('from') && !words.has('table');

/** Classifies a statement other than SET that reads `session_track_*`. */
export function trackingReadOf(outline: Outline): Pick<Form, 'readsTracking'> {
  const { verb, head, words, reads } = outline;
  const isShown =
    verb === 'show' &&
    words.has('variables') &&
    head.some((token) => /^'.*(?:session|track)/.test(token));
  const isRead = verb !== 'set' && reads.values().some((one) => one.startsWith('@@session_track_'));
  if ((isShown || (isRead && verb === 'select')) && isSelfContained(outline))
    return { readsTracking: 'alone' };
  return isRead ? { readsTracking: 'mixed' } : {};
}

/**
 * Classifies a SET that names a `session_track_*` variable.
 * @param assignments the tokens of each assignment
 */
export function trackingForm(
  outline: Outline,
  sql: Buffer,
  assignments: readonly (readonly string[])[],
): Pick<Form, 'pin' | 'readsTracking' | 'setsTracking'> {
  const pinned = { pin: OWN_TRACKING };
  if (outline.length > outline.head.length || !isSelfContained(outline)) return pinned;
  if (assignments.every(([first = '']) => isUserVariable(first))) return { readsTracking: 'alone' };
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
