import { DEFAULT_DIALECT, Tokenizer } from '../../../common/sql/tokenizer.ts';
import { LOCK_FUNCTIONS, TIME_FUNCTIONS } from '../statements/built-ins.ts';
import { isUserVariable, textOf, valueOf } from '../statements/outline.ts';
import { TargetFinder, type Targets } from '../statements/targets.ts';
import { UNLOGGED_VARIABLES } from './unlogged-variables.ts';

/**
 * An effect of a stored program that neither the calling statement nor session tracking shows.
 * - `leavesState`: uses a named lock, assigns a user variable other than by SET, or fills a new
 * temporary table.
 * - `prepares`: has a PREPARE without a DEALLOCATE.
 * - `temporary`: creates or drops a temporary table.
 * - `savepoint`: sets a savepoint.
 * - `time`: reads the current time.
 * - `inserts`: may generate an AUTO_INCREMENT value.
 * - `catches`: has a handler that can catch the error of a write.
 * - `overrides`: may set a variable that the binlog does not record.
 * - `alters`: has an ALTER statement, perhaps in a string.
 * - Each of {@link RESULTS}: reads that result of an earlier statement.
 */
export type Effect =
  | 'leavesState'
  | 'prepares'
  | 'temporary'
  | 'savepoint'
  | 'time'
  | 'inserts'
  | 'catches'
  | 'overrides'
  | 'alters'
  | (typeof RESULTS)[number];

export const RESULTS = ['rowCount', 'foundRows', 'lastInsertId', 'connectionId'] as const;

/** The effects for which a gateway must act before a statement, or its result may be wrong. */
export const CHECKED_EFFECTS: readonly Effect[] = ['rowCount', 'overrides', 'alters'];

export interface Body {
  readonly effects: Set<Effect>;
  readonly names: Set<string>;
  readonly targets: Targets;
}

/** The other ways to write the condition NOT FOUND. */
const NOT_FOUND = /\bsqlstate\s+(?:value\s+)?'02000'|(?<=\bhandler\s+for\s+)1329\b/gi;

const OPENERS = ["'", '"', '`', '#', '--', '/*', '$$'];

/** Whether the list of variables after the INTO at index `into` contains a user variable. */
function isIntoUserVariable(tokens: readonly string[], into: number): boolean {
  let index = into + 1;
  while (!isUserVariable(tokens[index] ?? '') && tokens[index + 1] === ',') index += 2;
  return isUserVariable(tokens[index] ?? '');
}

function leavesState(tokens: readonly string[]): boolean {
  const call = tokens.indexOf('call');
  const diagnostics = tokens.indexOf('diagnostics');
  if (diagnostics >= 0 && tokens.findLastIndex(isUserVariable) > diagnostics) return true;
  const isFilled =
    tokens.includes('select') ||
    tokens.includes('values') ||
    tokens.indexOf('table') < tokens.lastIndexOf('table');
  return tokens.some((token, index) => {
    const before = tokens[index - 1];
    const after = tokens[index + 1];
    const isArgument = call >= 0 && index > call && (before === '(' || before === ',');
    if (isUserVariable(token)) return isArgument || (after === ':=' && before !== 'set');
    if (token === 'into') return before !== ',' && isIntoUserVariable(tokens, index);
    if (token === 'temporary') return before === 'create' && isFilled;
    const name = valueOf(token);
    return LOCK_FUNCTIONS.has(name) || name.startsWith('session_track_');
  });
}

/** Whether a handler's conditions, which begin at `index`, are only NOT FOUND and SQLWARNING. */
function isWithoutErrors(tokens: readonly string[], index: number): boolean {
  const isNotFound = tokens[index] === 'not' && tokens[index + 1] === 'found';
  if (!isNotFound && tokens[index] !== 'sqlwarning') return false;
  const next = index + (isNotFound ? 2 : 1);
  return tokens[next] !== ',' || isWithoutErrors(tokens, next + 1);
}

function effectAt(tokens: readonly string[], index: number, isView: boolean): Effect | undefined {
  const isCall = tokens[index + 1] === '(';
  const name = valueOf(tokens[index] ?? '');
  if (UNLOGGED_VARIABLES.has(name)) return 'overrides';
  switch (name) {
    case 'alter':
      return 'alters';
    case 'handler':
      return tokens[index + 1] === 'for' && !isWithoutErrors(tokens, index + 2)
        ? 'catches'
        : undefined;
    case 'insert':
    case 'replace':
      return isCall ? undefined : 'inserts';
    case 'row_count':
      return isCall || tokens[index - 1] === '=' ? 'rowCount' : undefined;
    case 'temporary':
      return tokens[index + 1]?.startsWith('table') === true ? 'temporary' : undefined;
    case 'savepoint':
      return 'savepoint';
    case 'execute':
      return 'lastInsertId';
    case 'found_rows':
      return 'foundRows';
    case 'connection_id':
      return isCall ? 'connectionId' : undefined;
    case 'identity':
      return tokens[index - 1] === '@@' || tokens[index - 3] === '@@' ? 'lastInsertId' : undefined;
    case 'last_insert_id':
      if (!isCall || tokens[index + 2] === ')') return 'lastInsertId';
      // In a view, LAST_INSERT_ID(expr) changes the session's last insert ID. In a function or
      // trigger the call has no lasting effect, because MySQL restores the ID afterward.
      return isView ? 'leavesState' : undefined;
    default:
      return TIME_FUNCTIONS.has(tokens[index] ?? '') ? 'time' : undefined;
  }
}

function* statementsOf(text: string): Generator<readonly string[]> {
  const tokens = new Tokenizer(Buffer.from(text), DEFAULT_DIALECT);
  let statement: string[] = [];
  while (tokens.next() !== 'end') {
    const token = textOf(tokens, statement.at(-1) ?? '');
    if (token !== ';') statement.push(token);
    else {
      yield statement;
      statement = [];
    }
  }
  yield statement;
}

function addTo(
  { effects, names }: Body,
  targets: TargetFinder,
  text: string,
  isView: boolean,
): void {
  let hasOwnFoundRows = false;
  const prepared = new Set<string>();
  for (const tokens of statementsOf(text)) {
    if (leavesState(tokens)) effects.add('leavesState');
    for (const [index, token] of tokens.entries()) {
      const effect = effectAt(tokens, index, isView);
      if (effect !== undefined && !(effect === 'foundRows' && hasOwnFoundRows)) effects.add(effect);
      names.add(valueOf(token));
      targets.add(token, /^`|^[\w$\x80-\uffff]/.test(token) ? valueOf(token) : undefined);
      if (tokens[index - 1] !== 'prepare') continue;
      if (tokens[index + 1] === 'from') prepared.add(valueOf(token));
      else if (['deallocate', 'drop'].includes(tokens[index - 2] ?? ''))
        prepared.delete(valueOf(token));
    }
    targets.add(';');
    hasOwnFoundRows ||= tokens.includes('sql_calc_found_rows');
  }
  if (prepared.size > 0) effects.add('prepares');
}

/**
 * Finds a stored program's own effects (see {@link Effect}), and the identifiers in its body. MySQL
 * returns the body with the escapes removed from string literals, so the tokenizer could mistake
 * code for part of a string. The body is therefore scanned a second time, with strings and comments
 * treated as code.
 */
export function effectsOf(sql: string, isView = false): Body {
  const text = sql.replaceAll(NOT_FOUND, 'NOT FOUND');
  const finder = new TargetFinder();
  const body: Body = { effects: new Set(), names: new Set(), targets: finder.found };
  const flat = OPENERS.reduce((rest, opener) => rest.replaceAll(opener, ' '), text);
  for (const version of [text, flat]) addTo(body, finder, version, isView);
  return body;
}
