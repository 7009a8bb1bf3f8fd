import { Tokenizer, type Dialect } from '../../common/sql/tokenizer.ts';
import { BUILT_INS, setOf } from './built-ins.ts';
import { effectsOf } from './effects.ts';
import { formOf } from './forms.ts';
import { MAX_NAMES, Outline } from './outline.ts';
import { UNKNOWN_STATEMENT, type Form, type Statement, type Use } from './statement.ts';

/** There is a pause after every 32 KiB. */
const SLICE_BITS = 15;
/** A longer query with a definition is not searched for effects, but assumed to have them. */
const MAX_DEFINITION_BYTES = 2 ** 20;

const READS = new Map<string, Use>([
  ['row_count()', 'rowCount'],
  ['@@warning_count', 'warningCount'],
  ['@@error_count', 'warningCount'],
  ['found_rows()', 'foundRows'],
  ['last_insert_id()', 'lastInsertId'],
  ['@@last_insert_id', 'lastInsertId'],
  ['@@identity', 'lastInsertId'],
  ['connection_id()', 'connectionId'],
]);

/** Unlike the others, these outlast the next statement. */
const LASTING = new Set<Use>(['foundRows', 'lastInsertId', 'connectionId']);
const WITH_HIDDEN_SQL = setOf('call prepare execute');
const CONDITIONS = setOf('where on having');
const CHOICES = setOf('limit select table');
const LOCK_FUNCTIONS = setOf('get_lock service_get_read_locks service_get_write_locks');
/** In these, `@` is usually part of an account name. `SET` has rules of its own. */
const WITH_ACCOUNTS = setOf('create alter drop rename grant revoke show set');

export interface Context {
  readonly dialect: Dialect;
  /** Whether a user variable, in lower case, was assigned a literal. */
  readonly isKnown: (name: string) => boolean;
}

/** What the expressions of a statement can leave in the session. */
function pinOf(outline: Outline, { kind, literal }: Form, context: Context): string | undefined {
  const { verb, calls, userVariables, assignsUserVariable } = outline;
  if (calls.size > 0 && !calls.isDisjointFrom(LOCK_FUNCTIONS)) return 'a named lock';
  if (userVariables.size === 0 || literal !== undefined) return undefined;
  const readsKnown = kind !== 'other' && userVariables.values().every(context.isKnown);
  const isHarmless = !assignsUserVariable && (readsKnown || WITH_ACCOUNTS.has(verb));
  return isHarmless ? undefined : 'a user variable';
}

function statementOf(outline: Outline, sql: Buffer, context: Context): Statement {
  const form = formOf(outline, sql);
  const { verb, names, words, calls, reads, setsLastInsertId } = outline;
  if (form.defines !== undefined) return { ...form, uses: [], names };
  const uses = [...(form.uses ?? [])];
  for (const read of reads) {
    const use = READS.get(read);
    if (use !== undefined) uses.push(use);
  }
  return {
    ...form,
    pin: form.pin ?? pinOf(outline, form, context),
    uses,
    names,
    callsRoutine:
      WITH_HIDDEN_SQL.has(verb) || (form.kind !== 'ddl' && !calls.isSubsetOf(BUILT_INS)),
    hasLockingClause: words.has('update') || words.has('share'),
    bindsResults:
      (uses.includes('rowCount') || uses.includes('foundRows')) &&
      !words.isDisjointFrom(CONDITIONS),
    choosesRows: form.kind === 'write' && !words.isDisjointFrom(CHOICES),
    calculatesFoundRows: form.isQuery === true && words.has('sql_calc_found_rows'),
    setsLastInsertId,
  };
}

const isReplayable = ({ kind }: Statement): boolean =>
  kind === 'read' || kind === 'write' || kind === 'batch';

/** @param names those of `before`, to which this adds */
function combine(before: Statement, next: Statement, names: Set<string>): Statement {
  if (names.size <= MAX_NAMES) for (const name of next.names) names.add(name);
  const either = (flag: keyof Statement): boolean => before[flag] === true || next[flag] === true;
  const isFresh = (use: Use): boolean => use === 'foundRows' && before.isQuery === true;
  const isInherited = (use: Use): boolean =>
    LASTING.has(use) ? !isFresh(use) : before.isDiagnostic === true && use !== 'rowCount';
  const hasSettings =
    (before.literal ?? next.literal ?? before.collation ?? next.collation) !== undefined;
  const pin = names.size > MAX_NAMES ? 'a query with too many names' : (before.pin ?? next.pin);
  return {
    kind: isReplayable(before) && isReplayable(next) ? 'batch' : 'other',
    pin: pin ?? (hasSettings ? 'a SET among several statements' : undefined),
    isReadOnly: before.isReadOnly === true && next.isReadOnly === true,
    uses: [...new Set([...before.uses, ...next.uses.filter(isInherited)])],
    names,
    locksTables: next.locksTables ?? before.locksTables,
    choosesRows: either('choosesRows'),
    isQuery: either('isQuery'),
    isSavepoint: next.kind !== 'commit' && next.kind !== 'rollback' && either('isSavepoint'),
    isDiagnostic: before.isDiagnostic === true && next.isDiagnostic === true,
    kill: (before.kill ?? next.kill) && { scope: 'CONNECTION', id: undefined },
    callsRoutine: either('callsRoutine'),
    hasLockingClause: either('hasLockingClause'),
    setsLastInsertId: either('setsLastInsertId'),
  };
}

/** The session could run a program that it defines, and drop it before any gateway has listed it. */
function withDefinition(statement: Statement, sql: Buffer): Statement {
  if (sql.length > MAX_DEFINITION_BYTES)
    return { ...statement, changesCatalog: true, pin: UNKNOWN_STATEMENT };
  const { defines } = statement;
  const { effects } = effectsOf(sql.toString('latin1'), defines === 'view');
  const leavesState = effects.has('leavesState') && defines !== 'procedure' && defines !== 'event';
  return {
    ...statement,
    uses: effects.has('lastInsertId') ? [...statement.uses, 'lastInsertId'] : statement.uses,
    changesCatalog:
      effects.has('leavesState') || effects.has('rowCount') || effects.has('connectionId'),
    pin: statement.pin ?? (leavesState ? 'a stored program' : undefined),
  };
}

/** MySQL strips semicolons and white space. A comment after a semicolon is a statement with an OK. */
function lengthWithoutTrailer(sql: Buffer): number {
  return sql.findLastIndex((byte) => byte !== 0x3b && byte !== 0x20 && (byte < 9 || byte > 13)) + 1;
}

/** Reads up to the next semicolon. */
function* nextOutline(tokens: Tokenizer): Generator<void, Outline> {
  const outline = new Outline();
  for (let isOpen = true; isOpen;) {
    const slice = tokens.end >> SLICE_BITS;
    isOpen = tokens.next() !== 'end' && outline.add(tokens);
    if (tokens.end >> SLICE_BITS !== slice) yield;
  }
  return outline;
}

/**
 * Classifies a query, which may have several statements, in linear time and bounded memory.
 * @yields after each slice of a long text, so that the caller can serve other sessions
 */
export function* describe(sql: Buffer, context: Context): Generator<void, Statement> {
  const tokens = new Tokenizer(sql, context.dialect);
  const length = lengthWithoutTrailer(sql);
  const first = statementOf(yield* nextOutline(tokens), sql, context);
  const afterFirst = tokens.end;
  const numberedTables = [...(first.numberedTables ?? [])];
  let all = first;
  let names: Set<string> | undefined;
  let hasDefinition = first.defines !== undefined;
  while (tokens.end < length) {
    const next = statementOf(yield* nextOutline(tokens), sql, context);
    numberedTables.push(...(next.numberedTables ?? []));
    hasDefinition ||= next.defines !== undefined;
    all = combine(all, next, (names ??= new Set(first.names)));
  }
  if (first.defines !== undefined && all !== first)
    all = { ...all, ifSingle: withDefinition(first, sql) };
  if (first.listing !== undefined && all !== first) all = { ...all, afterListing: afterFirst };
  if (numberedTables.length > 0) all = { ...all, numberedTables };
  if (tokens.dependsOnVersion) all = { ...all, dependsOnVersion: true };
  return hasDefinition ? withDefinition(all, sql) : all;
}
