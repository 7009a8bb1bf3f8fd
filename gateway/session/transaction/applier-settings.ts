import type { Dependencies } from '../../catalog/dependent-tables.ts';
import { writes, type AnalyzedProgram, type Catalog } from '../../decide/schema/programs.ts';
import { setOf } from '../../decide/statements/built-ins.ts';
import type { Statement } from '../../decide/statements/statement.ts';
import {
  isEvent,
  mayWrite,
  programsOf,
  writesAnyOf,
  type Scope,
} from '../../decide/statements/writes.ts';
import { LOG_TIME_ZONE } from '../../procedures/time-zone.ts';
import { ERRNO, STATUS } from '../../protocol/constants.ts';
import { queryPacket } from '../../protocol/packets.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Assignment } from '../commands/step.ts';
import { LoggedZone } from '../state/logged-zone.ts';
import type { SessionState } from '../state/state.ts';

/*
 * Replicas compute generated columns again, with the `sql_mode`, `lc_time_names` and `time_zone` in
 * a transaction's BEGIN event. MySQL writes that event at the first changed row, and omits the zone
 * unless that statement has used it. A replica then keeps the zone of some earlier transaction.
 * So a transaction that may need the zone begins with a marker row that uses it. A SAVEPOINT event
 * carries the other two settings at any later point. It cannot carry the zone, because a replica
 * omits that when it logs the savepoint again.
 */

/** After `XA END`, the step fails like the client's statement. */
const step = (sql: string, onSuccess?: () => void): Assignment => ({
  packet: queryPacket(sql),
  accepts: ({ error }) => {
    if (error === undefined) onSuccess?.();
    return error === undefined || error.errno === ERRNO.xaState;
  },
});

const NONE: readonly Assignment[] = [];
const SAVEPOINT: readonly Assignment[] = [step('SAVEPOINT holdfast_settings')];

/** The procedure logs its own `sql_mode`, which the savepoint corrects. */
const markerSteps = ({ loggedZone, snapshot }: SessionState): readonly Assignment[] => [
  step(`CALL ${LOG_TIME_ZONE}()`, () => loggedZone.mark(snapshot.settings.zone)),
  ...SAVEPOINT,
];

const refusal = (remedy: string): Command =>
  signal(ERRNO.notSupported, '42000', `Replicas could use another time_zone for this. ${remedy}`);
const SETS_ZONE = refusal('SET time_zone in a command of its own');
const TOO_LATE = refusal('The transaction has written without this zone. Begin a new one');
const IN_PROCEDURE = refusal(`Write in a transaction that begins with CALL ${LOG_TIME_ZONE}()`);
const OUTSIDE_TRANSACTION = refusal(
  'Send one statement at a time, in a transaction, and without LOCK TABLES',
);

/** The words of the statements after which a command may continue in another transaction. */
const ENDING = setOf(`commit rollback transaction xa autocommit create alter drop rename truncate
  analyze optimize repair grant revoke flush tables`);
/** An assignment to the variable, and not to a column of that name. */
const ZONE_ASSIGNMENT =
  /\btime_zone(?<!(?:\b(?:update|select|insert|delete)\b[^;]*|\bnew\.\w*))`?\s*:?=/i;
/** The body of a procedure that is one transaction, and takes the marker steps itself. */
const MARKED_BODY = new RegExp(
  String.raw`^begin\s+start\s+transaction\s*;\s*call\s+${LOG_TIME_ZONE}\(\)\s*;\s*savepoint\s+\w+\s*;(.*;)\s*commit\s*;\s*end$`,
  'is',
);

interface Knowledge {
  readonly catalog: Catalog;
  /** Undefined while the gateway has no complete list of the tables. */
  readonly dependencies: Dependencies | undefined;
}

/** Whether a statement may write a table whose expressions depend on the time zone. */
function needsZone(scope: Scope, { zoned }: Dependencies): boolean {
  return zoned.size > 0 && writesAnyOf(zoned, 'written', scope, programsOf(scope));
}

/** Whether the session's next statement belongs to a transaction that outlasts it. */
const hasTransaction = (state: SessionState): boolean =>
  state.isInTransaction || (state.status & STATUS.autocommit) === 0;

const hasEnding = (sql?: Pick<Statement, 'names'>): boolean =>
  sql?.names.isDisjointFrom(ENDING) === false;

const isProcedure = ({ kind }: AnalyzedProgram): boolean => kind === 'procedure';

/** Whether a command may end its transaction, or roll back a part of it, before one of its writes. */
const mayEnd = (
  { kind, names, dynamic }: Statement,
  programs: readonly AnalyzedProgram[],
): boolean =>
  kind !== 'write' &&
  kind !== 'read' &&
  kind !== 'set' &&
  (names.has('begin') || [{ names }, dynamic, ...programs.filter(isProcedure)].some(hasEnding));

/** Whether the next write of a transaction needs a marker, because any later one may need the zone. */
function needsMarker(scope: Scope, { loggedZone }: SessionState, hasZoned: boolean): boolean {
  const { statement } = scope;
  if (loggedZone.isUnknown) return false;
  if (hasZoned && loggedZone.isMarked && statement.kind === 'write') return false;
  const programs = hasZoned ? programsOf(scope) : [];
  if (!hasZoned || mayEnd(statement, programs)) {
    loggedZone.isUnknown = true;
    return false;
  }
  const writesRows =
    (statement.targets ?? statement.dynamic) !== undefined || programs.some(writes);
  return writesRows && !loggedZone.isMarked;
}

/**
 * The statements that give the replicas the session's settings before a write. Call it for every
 * statement that is about to run, because it also updates `state.loggedZone`.
 * @param canWrap whether the gateway can run an autocommit statement in a transaction of its own
 */
export function settingSteps(
  statement: Statement,
  state: SessionState,
  { catalog, dependencies }: Knowledge,
  canWrap = false,
): readonly Assignment[] {
  if (!state.isInTransaction) state.loggedZone = new LoggedZone();
  if (!mayWrite(statement) || isEvent(statement)) {
    state.loggedZone.isMarked &&= !statement.names.has('begin') && !hasEnding(statement);
    return NONE;
  }
  // Such a command can leave a transaction open, in which it has written.
  state.loggedZone.isUnknown ||= !canWrap && !hasTransaction(state);
  const scope = { statement, schema: state.schema, catalog };
  const isNeeded = hasTransaction(state)
    ? needsMarker(scope, state, dependencies?.zoned.size !== 0)
    : canWrap && (dependencies === undefined || needsZone(scope, dependencies));
  if (isNeeded) return markerSteps(state);
  return state.hasSetInTransaction ? SAVEPOINT : NONE;
}

/** Whether a program's writes are all in a transaction that it has marked itself. */
function marksItself(program: AnalyzedProgram, catalog: Catalog): boolean {
  const work = isProcedure(program) ? MARKED_BODY.exec(program.body)?.[1] : undefined;
  if (work === undefined) return false;
  const names = new Set(work.toLowerCase().match(/\w+/g));
  return [{ names }, ...catalog.reachedBy(program.names, program.schema).filter(isProcedure)].every(
    (sql) => !hasEnding(sql) && !sql.names.has('execute'),
  );
}

/**
 * Refuses a write that {@link settingSteps} cannot cover, because they would not be in its
 * transaction, or would not have its zone.
 */
export function refusalForZone(
  statement: Statement,
  state: SessionState,
  { catalog, dependencies }: Knowledge,
  canWrap: boolean,
): Command | undefined {
  const scope = { statement, schema: state.schema, catalog };
  if (dependencies === undefined || !needsZone(scope, dependencies)) return undefined;
  const { names, dynamic, setsZone } = statement;
  const all = programsOf(scope);
  const isAssigning = (one: AnalyzedProgram): boolean =>
    one.names.has('time_zone') && ZONE_ASSIGNMENT.test(one.body);
  if (setsZone === true || dynamic?.names.has('time_zone') === true || all.some(isAssigning))
    return SETS_ZONE;

  const exact = new Set(
    all.filter((one) => marksItself(one, catalog)).map(({ handle }) => handle.toLowerCase()),
  );
  const programs = exact.size === 0 ? all : programsOf(scope, names.difference(exact));
  const procedures = programs.filter(isProcedure);
  const runsDynamic = [statement, ...procedures].some((sql) => sql.names.has('execute'));
  const rest = {
    ...scope,
    statement: runsDynamic ? statement : { ...statement, dynamic: undefined },
  };
  if (!writesAnyOf(dependencies.zoned, 'written', rest, programs)) return undefined;

  if (isEvent(statement) || procedures.some(hasEnding)) return IN_PROCEDURE;
  const isCovered =
    (canWrap || hasTransaction(state)) && !state.handles.hasLockedTables && !mayEnd(statement, all);
  if (!isCovered) return procedures.length > 0 ? IN_PROCEDURE : OUTSIDE_TRANSACTION;
  const isTooLate = state.isInTransaction && !state.loggedZone.allows(state.snapshot.settings.zone);
  return isTooLate ? TOO_LATE : undefined;
}
