import { setOf } from '../../decide/built-ins.ts';
import type { AnalyzedProgram, Catalog } from '../../decide/programs.ts';
import type { Statement } from '../../decide/statement.ts';
import { isEvent, mayWrite, programsOf, writesAnyOf, type Scope } from '../../decide/writes.ts';
import type { Dependencies } from '../../dependent-tables.ts';
import { LOG_TIME_ZONE, SAVEPOINT } from '../../procedures/time-zone.ts';
import { ERRNO, STATUS } from '../../protocol/constants.ts';
import { queryPacket } from '../../protocol/packets.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Assignment } from '../commands/step.ts';
import type { SessionState } from '../state/state.ts';

/*
 * Replicas compute generated columns again, with the `sql_mode`, `lc_time_names` and `time_zone` in
 * a transaction's BEGIN event. MySQL writes that event at the first changed row, and omits the zone
 * unless that statement has used it. A replica then keeps the zone of some earlier transaction.
 * A SAVEPOINT event carries the same settings, so the gateway adds one before a write.
 */

/** After `XA END`, the step fails like the client's statement. */
const step = (sql: string): Assignment => ({
  packet: queryPacket(sql),
  accepts: ({ error }) => error === undefined || error.errno === ERRNO.xaState,
});

const NONE: readonly Assignment[] = [];
const WITHOUT_ZONE: readonly Assignment[] = [step(SAVEPOINT)];
/** The procedure logs its own `sql_mode`, which the second savepoint corrects. */
const WITH_ZONE: readonly Assignment[] = [step(`CALL ${LOG_TIME_ZONE}()`), ...WITHOUT_ZONE];

const refusal = (remedy: string): Command =>
  signal(ERRNO.notSupported, '42000', `Replicas could use another time_zone for this. ${remedy}`);
const SETS_ZONE = refusal('SET time_zone in a command of its own');
const IN_PROCEDURE = refusal(
  'Write in a procedure that begins with DECLARE z DATETIME DEFAULT NOW()',
);
const OUTSIDE_TRANSACTION = refusal(
  'Send one statement at a time, in a transaction, and without LOCK TABLES',
);

/** The words of the statements after which a command may continue in another transaction. */
const ENDING = setOf(`commit rollback transaction xa autocommit create alter drop rename truncate
  analyze optimize repair grant revoke flush tables`);
/** An assignment to the variable, and not to a column of that name. */
const ZONE_ASSIGNMENT =
  /\btime_zone(?<!(?:\b(?:update|select|insert|delete)\b[^;]*|\bnew\.\w*))`?\s*:?=/i;
/** Once a CALL has used the zone, MySQL logs it with each of its transactions. */
const USES_ZONE_FIRST = /^(?:\w+:\s*)?begin\s+declare\s+\w+\s+datetime\s+default\s+now\(\)\s*;/i;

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

/**
 * The statements that give the replicas the session's settings before a write.
 * @param canWrap whether the gateway can run an autocommit statement in a transaction of its own
 */
export function settingSteps(
  statement: Statement,
  state: SessionState,
  { catalog, dependencies }: Knowledge,
  canWrap = false,
): readonly Assignment[] {
  if (!canWrap && !hasTransaction(state)) return NONE;
  if (!mayWrite(statement) || isEvent(statement)) return NONE;
  const isNeeded =
    dependencies === undefined
      ? statement.kind === 'write'
      : needsZone({ statement, schema: state.schema, catalog }, dependencies);
  if (isNeeded) return WITH_ZONE;
  return state.hasSetInTransaction ? WITHOUT_ZONE : NONE;
}

const logsZone = ({ kind, body }: AnalyzedProgram): boolean =>
  kind === 'procedure' && USES_ZONE_FIRST.test(body);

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
  const { kind, names, dynamic, setsZone } = statement;
  const all = programsOf(scope);
  const isAssigning = (one: AnalyzedProgram): boolean =>
    one.names.has('time_zone') && ZONE_ASSIGNMENT.test(one.body);
  if (setsZone === true || dynamic?.names.has('time_zone') === true || all.some(isAssigning))
    return SETS_ZONE;

  const exact = new Set(all.filter(logsZone).map(({ handle }) => handle.toLowerCase()));
  const programs = exact.size === 0 ? all : programsOf(scope, names.difference(exact));
  const procedures = programs.filter((one) => one.kind === 'procedure');
  const runsDynamic = [statement, ...procedures].some((sql) => sql.names.has('execute'));
  const rest = {
    ...scope,
    statement: runsDynamic ? statement : { ...statement, dynamic: undefined },
  };
  if (!writesAnyOf(dependencies.zoned, 'written', rest, programs)) return undefined;

  const mayEnd = (sql?: Pick<Statement, 'names'>): boolean =>
    sql?.names.isDisjointFrom(ENDING) === false;
  if (isEvent(statement) || procedures.some(mayEnd)) return IN_PROCEDURE;
  const isOneStatement = kind === 'write' || kind === 'read' || kind === 'set';
  const isCovered =
    (canWrap || hasTransaction(state)) &&
    !state.handles.hasLockedTables &&
    (isOneStatement || !(mayEnd(statement) || mayEnd(dynamic) || names.has('begin')));
  if (isCovered) return undefined;
  return procedures.length > 0 ? IN_PROCEDURE : OUTSIDE_TRANSACTION;
}
