import { BUILT_INS } from './built-ins.ts';
import { isUserVariable, valueOf, type Outline } from './outline.ts';
import { SCHEMA_COLLATION, type Form } from './statement.ts';

const SET: Form = { kind: 'set', isReadOnly: true };
const MAX_LITERAL_BYTES = 1002;

const isPlainName = (name: string): boolean => /^\w{1,64}$/.test(name);

/** `SET @name = literal`, with a value that means the same in every character set and `sql_mode`. */
function literalOf(outline: Outline, sql: Buffer): Form['literal'] {
  const { head, length } = outline;
  const [, variable = '', operator] = head;
  const name = valueOf(variable);
  if (!isUserVariable(variable) || !isPlainName(name)) return undefined;
  const sign = head[3] === '-' ? '-' : '';
  const last = head.at(-1) ?? '';
  if ((operator !== '=' && operator !== ':=') || length !== 4 + sign.length) return undefined;
  const value = outline.sourceOf(sql, length - 1);
  const isLiteral = last === 'null' || last.startsWith('#') || value[0] === 0x27;
  if (!isLiteral || value.length > MAX_LITERAL_BYTES) return undefined;
  if (value.some((byte) => byte < 0x20 || byte > 0x7e || byte === 0x5c)) return undefined;
  return { name, sql: `SET @${name} = ${sign}${value.toString()}` };
}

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

const hasNameFrom = ({ names }: Outline, ...prefixes: readonly string[]): boolean =>
  names.values().some((name) => prefixes.some((prefix) => name.startsWith(prefix)));

function collationOf(outline: Outline): Pick<Form, 'collation' | 'pin'> {
  const all = assignmentsOf(outline.head).filter(([first = '']) =>
    ['names', 'char', 'character', 'charset'].includes(first),
  );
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
  const { head, length, words, calls, userVariables } = outline;
  if (userVariables.size > 0) return 'a user variable';
  if (length > head.length) return 'a long SET';
  // A tracker does not report that it was turned off.
  if (hasNameFrom(outline, 'session_track_')) return 'its own session tracking';
  // Session tracking cannot tell what a function, also in a view, has changed from what the SET has.
  if (!calls.isSubsetOf(BUILT_INS) || words.has('from') || words.has('table'))
    return 'a function called by SET';
  const isForNext = assignmentsOf(head).some(
    ([first, name = '']) => first === '@@' && valueOf(name).startsWith('transaction_'),
  );
  return isForNext ? 'a variable for the next transaction' : undefined;
}

/** The form of a statement that begins with SET. */
export function setForm(outline: Outline, sql: Buffer): Form {
  const [, second] = outline.head;
  if (second === 'password' || second === 'default') return { kind: 'other' };
  if (second === 'role' || second === 'resource')
    return { kind: 'other', pin: 'a role or resource group', isReadOnly: second === 'role' };
  const literal = literalOf(outline, sql);
  if (literal !== undefined) return { ...SET, literal };
  const pin = pinOf(outline);
  return { ...SET, ...(pin === undefined ? collationOf(outline) : { pin }) };
}
