import { Tokenizer, type Dialect } from '../../../common/sql/tokenizer.ts';
import { CHECKED_EFFECTS, effectsOf } from '../schema/effects.ts';
import { UNLOGGED_VARIABLES } from '../schema/unlogged-variables.ts';
import { BUILT_INS, LOCK_FUNCTIONS, setOf, TIME_FUNCTIONS } from './built-ins.ts';
import { Combination } from './combination.ts';
import { formOf } from './forms.ts';
import { Outline, valueOf } from './outline.ts';
import { reachOf } from './reach.ts';
import { UNKNOWN_STATEMENT, type Form, type Statement, type Use } from './statement.ts';
import { trackingReadOf } from './tracking-form.ts';

/** The classifier pauses after every 2^15 bytes (32 KiB) of SQL, so that other sessions can run. */
const SLICE_BITS = 15;
/**
 * The size limit for analyzing a query that defines a stored program. A longer query is assumed to
 * have side effects.
 */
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

const WITH_HIDDEN_SQL = setOf('call prepare execute');
const CONDITIONS = setOf('where on having');
const CHOICES = setOf('limit select table');
/**
 * The statements, besides DDL, in which `@` belongs to an account name (`user@host`) and not to a
 * user variable.
 */
const WITH_ACCOUNTS = setOf('grant revoke');

function timeOf(outline: Outline, { kind }: Form, callsRoutine: boolean): Statement['time'] {
  const { hintsTime, words, reads } = outline;
  if (hintsTime || (kind !== 'read' && kind !== 'write' && kind !== 'set')) return 'running';
  const isNamed = reads.has('@@timestamp') || !words.isDisjointFrom(TIME_FUNCTIONS);
  return kind === 'write' || callsRoutine || isNamed ? 'once' : undefined;
}

function overridesOf({ verb, names, hintsDivision }: Outline): Pick<Statement, 'overrides'> {
  if (hintsDivision) return { overrides: ['div_precision_increment'] };
  if (verb !== 'set' || names.isDisjointFrom(UNLOGGED_VARIABLES)) return {};
  return { overrides: [...names.intersection(UNLOGGED_VARIABLES)] };
}

function routinesOf({ verb, head, calls }: Outline): Pick<Statement, 'routines'> {
  const called = verb === 'call' ? [valueOf(head[head[2] === '.' ? 3 : 1] ?? '')] : [];
  const functions = calls.difference(BUILT_INS).values();
  return { routines: [...called, ...functions.map((name) => name.replace(/^\./, ''))] };
}

/** Whether a table's new definition may have an expression that depends on a session variable. */
const addsExpression = ({ verb, head, hasExpression }: Outline): boolean =>
  hasExpression && (verb === 'create' || verb === 'alter') && head[1] !== 'temporary';

const hasOnlyKnownEffects = ({ kind, leavesState, pin, setsTracking }: Form): boolean =>
  (kind === 'set' || kind === 'read' || kind === 'write') &&
  leavesState !== true &&
  (pin ?? setsTracking) === undefined;

function statementOf(outline: Outline, sql: Buffer): Statement {
  const form = formOf(outline, sql);
  const { verb, names, words, calls, reads, setsLastInsertId, targets } = outline;
  if (form.defines !== undefined)
    return { ...form, uses: [], names, time: 'running', reach: 'commit' };
  const uses = [...(form.uses ?? [])];
  for (const read of reads) {
    const use = READS.get(read);
    if (use !== undefined) uses.push(use);
  }
  const callsRoutine =
    WITH_HIDDEN_SQL.has(verb) || (form.kind !== 'ddl' && !calls.isSubsetOf(BUILT_INS));
  const usesNamedLock = callsRoutine && !calls.isDisjointFrom(LOCK_FUNCTIONS);
  const { userVariables, assignsUserVariable } = outline;
  // LOAD DATA assigns the variables in its column list.
  const assignsVariable = assignsUserVariable || (verb === 'load' && userVariables.size > 0);
  return {
    ...form,
    ...(form.kind !== 'ddl' && !WITH_ACCOUNTS.has(verb) && { variables: userVariables }),
    ...trackingReadOf(outline),
    ...overridesOf(outline),
    ...(targets && { targets: targets.found }),
    ...((outline.hintsZone || (verb === 'set' && names.has('time_zone'))) && { setsZone: true }),
    ...(callsRoutine && (form.kind !== 'other' || verb === 'call') && routinesOf(outline)),
    ...(addsExpression(outline) && { needsAnnouncement: true }),
    leavesState: form.leavesState === true || assignsVariable || usesNamedLock,
    assignsVariable,
    onlyAssigns:
      assignsVariable && !callsRoutine && hasOnlyKnownEffects(form) ? outline.assigned : undefined,
    usesNamedLock,
    time: timeOf(outline, form, callsRoutine),
    uses,
    names,
    callsRoutine,
    reach: reachOf(outline, form),
    hasLockingClause: words.has('update') || words.has('share'),
    bindsResults:
      (uses.includes('rowCount') || uses.includes('foundRows')) &&
      !words.isDisjointFrom(CONDITIONS),
    choosesRows: form.kind === 'write' && !words.isDisjointFrom(CHOICES),
    calculatesFoundRows: words.has('sql_calc_found_rows'),
    hasOffset: outline.hasOffset,
    setsLastInsertId,
  };
}

/**
 * If the query defines a stored program, adds the program's side effects to the query's
 * classification. Gateways normally learn about stored programs by polling, but the session could
 * run and drop this program before the next poll.
 */
function withDefinition(statement: Statement, sql: Buffer): Statement {
  if (sql.length > MAX_DEFINITION_BYTES)
    return { ...statement, hasDefinition: true, changesCatalog: true, pin: UNKNOWN_STATEMENT };
  const { defines } = statement;
  const { effects, names, targets } = effectsOf(sql.toString('latin1'), defines === 'view');
  return {
    ...statement,
    uses: effects.has('lastInsertId') ? [...statement.uses, 'lastInsertId'] : statement.uses,
    hasDefinition: true,
    targets,
    needsAnnouncement:
      statement.needsAnnouncement === true ||
      CHECKED_EFFECTS.some((effect) => effects.has(effect)) ||
      (effects.has('temporary') && (names.has('memory') || names.has('heap'))),
    changesCatalog:
      names.has('rollback') || effects.values().some((effect) => effect !== 'inserts'),
    leavesState: defines === undefined,
  };
}

/**
 * The query's length without trailing semicolons and white space, which MySQL strips. A comment
 * after a semicolon still counts, because MySQL treats it as a separate statement with its own OK
 * packet.
 */
function lengthWithoutTrailer(sql: Buffer): number {
  return sql.findLastIndex((byte) => byte !== 0x3b && byte !== 0x20 && (byte < 9 || byte > 13)) + 1;
}

const isServedSeparately = (statement: Statement): boolean =>
  (statement.kill?.id ?? statement.setsTracking ?? statement.readsTracking) !== undefined ||
  // The statements that follow are checked against the new value.
  (statement.kind === 'set' && statement.overrides !== undefined);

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
export function* describe(sql: Buffer, dialect: Dialect): Generator<void, Statement> {
  const tokens = new Tokenizer(sql, dialect);
  const length = lengthWithoutTrailer(sql);
  const first = statementOf(yield* nextOutline(tokens), sql);
  // Split a multi-statement query after its first statement if the gateway may have to respond to
  // that statement in place of MySQL. The gateway does so for SHOW WARNINGS when it has saved the
  // warnings, and for the ROLLBACK of an already aborted transaction.
  const mayNeedGateway = first.listing !== undefined || first.kind === 'rollback';
  let splitAt = mayNeedGateway || isServedSeparately(first) ? tokens.end : undefined;
  let combination: Combination | undefined;
  let lastVerb = '';
  while (tokens.end < length) {
    const start = tokens.end;
    const outline = yield* nextOutline(tokens);
    const next = statementOf(outline, sql);
    lastVerb = outline.verb || lastVerb;
    (combination ??= new Combination(first)).add(next);
    if (isServedSeparately(next) && !combination.hasDefinition) splitAt ??= start;
  }
  let all = combination?.whole(sql) ?? first;
  const hasDefinition = combination?.hasDefinition ?? first.defines !== undefined;
  if (first.defines !== undefined && all !== first) {
    // Only the body of a stored program can have a statement that begins with END.
    const isOneDefinition = combination?.definitions === 1 && lastVerb === 'end';
    all = { ...all, ifSingle: withDefinition(first, sql), isOneDefinition };
  }
  if (splitAt !== undefined && all !== first) all = { ...all, splitAt };
  if (tokens.dependsOnVersion) all = { ...all, dependsOnVersion: true };
  return hasDefinition ? withDefinition(all, sql) : all;
}
