import { BUILT_INS } from './built-ins.ts';
import { valueOf, type Outline } from './outline.ts';
import { SCHEMA_COLLATION, type Form, type Statement } from './statement.ts';
import { trackingForm } from './tracking-form.ts';

const SET: Form = { kind: 'set', isReadOnly: true };
const CHARACTER_SETS = ['names', 'char', 'character', 'charset'];

const isPlainName = (name: string): boolean => /^\w{1,64}$/.test(name);

/** The tokens of each assignment. */
function assignmentsOf(head: readonly string[]): readonly (readonly string[])[] {
  const assignments: string[][] = [[]];
  let depth = 0;
  for (const token of head.slice(1)) {
    if (token === '(' || token === ')') depth += token === '(' ? 1 : -1;
    if (token === ',' && depth === 0) assignments.push([]);
    else assignments.at(-1)?.push(token);
  }
  return assignments;
}

const hasNameFrom = (
  { names }: Pick<Statement, 'names'>,
  ...prefixes: readonly string[]
): boolean => names.values().some((name) => prefixes.some((prefix) => name.startsWith(prefix)));

/** Whether a SET may assign a character set or a collation. */
export const namesCharacterSet = (outline: Pick<Statement, 'names'>): boolean =>
  CHARACTER_SETS.some((word) => outline.names.has(word)) ||
  hasNameFrom(outline, 'character_set_', 'collation_');

function collationOf(outline: Outline): Pick<Form, 'collation' | 'pin'> {
  const all = assignmentsOf(outline.head).filter(([first = '']) => CHARACTER_SETS.includes(first));
  const unreported = all.find((tokens) => tokens[0] !== 'names' || tokens[2] === 'collate');
  if (unreported === undefined) return {};
  if (all.length > 1 || hasNameFrom(outline, 'character_set_', 'collation_'))
    return { pin: 'its collation' };
  const [first, characterSet = '', , collation = ''] = unreported.map(valueOf);
  if (first !== 'names') return { collation: SCHEMA_COLLATION };
  if (!isPlainName(characterSet) || !isPlainName(collation)) return { pin: 'its collation' };
  return { collation: `NAMES ${characterSet} COLLATE ${collation}` };
}

function pinOf(outline: Outline): string | undefined {
  const { head, length, reads } = outline;
  const mayHideOne = namesCharacterSet(outline) || hasNameFrom({ names: reads }, '@@transaction_');
  if (length > head.length && mayHideOne) return 'a long SET';
  const isForNext = assignmentsOf(head).some(
    ([first, name = '']) => first === '@@' && valueOf(name).startsWith('transaction_'),
  );
  return isForNext ? 'a variable for the next transaction' : undefined;
}

/** The form of a statement that begins with SET. */
export function setForm(outline: Outline, sql: Buffer): Form {
  const [, second] = outline.head;
  if (second === 'password' || second === 'default') return { kind: 'other' };
  if (second === 'role') return { kind: 'other', leavesState: true, isReadOnly: true };
  if (second === 'resource') return { kind: 'other', pin: 'a resource group' };
  const { calls, words, hasAmbiguousCall } = outline;
  // If the SET might call a stored function, directly or through a view, assume that the session
  // state changes in unknown ways. MySQL's session tracking does not distinguish the function's
  // changes from the SET's own assignments.
  const mayCallFunction = hasAmbiguousCall || !calls.isSubsetOf(BUILT_INS);
  const leavesState = mayCallFunction || words.has('from') || words.has('table');
  const pin = pinOf(outline);
  const form = { ...SET, leavesState, ...(pin === undefined ? collationOf(outline) : { pin }) };
  if (!hasNameFrom(outline, 'session_track_')) return form;
  return { ...form, ...trackingForm(outline, sql, assignmentsOf(outline.head)) };
}
