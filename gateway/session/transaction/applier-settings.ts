import { namesAnyOf } from '../../decide/accesses.ts';
import { isSameZone } from '../../decide/dependencies.ts';
import { writes, type Catalog } from '../../decide/programs.ts';
import { runsHiddenSql, type Statement } from '../../decide/statement.ts';
import type { Dependencies } from '../../dependent-tables.ts';
import { LOG_TIME_ZONE, SAVEPOINT } from '../../procedures/sessions.ts';
import { ERRNO } from '../../protocol/constants.ts';
import { queryPacket } from '../../protocol/packets.ts';
import { signal, type Command } from '../commands/command.ts';
import type { Assignment } from '../commands/step.ts';
import type { SessionState } from '../state/state.ts';

/*
 * Replicas compute generated columns again, with the `sql_mode`, `lc_time_names` and `time_zone` in
 * a transaction's BEGIN event. MySQL writes that event at the first changed row, and omits the zone
 * unless that statement has used it. A replica then keeps the zone of some earlier transaction.
 * A SAVEPOINT event carries the same settings, so the gateway adds one before a later write.
 */

/** After `XA END`, the step fails like the client's statement. */
const step = (sql: string): Assignment => ({
  packet: queryPacket(sql),
  accepts: ({ error }) => error === undefined || error.errno === ERRNO.xaState,
});

/** The procedure logs its own `sql_mode`, which the second savepoint corrects. */
const STEPS: readonly Assignment[] = [step(`CALL ${LOG_TIME_ZONE}()`), step(SAVEPOINT)];
const NONE: readonly Assignment[] = [];
const WRITES = new Set(['insert', 'replace', 'update', 'delete', 'load']);

const INDIRECT = signal(
  ERRNO.notSupported,
  '42000',
  "Replicas could compute this table's columns in another time_zone. Write it in a single statement, or SET time_zone = DEFAULT",
);

interface Knowledge {
  readonly catalog: Catalog;
  /** Undefined while the gateway has no complete list of the tables. */
  readonly dependencies: Dependencies | undefined;
}

/** Whether a statement may write rows that replicas evaluate. */
export const mayWrite = (statement: Statement): boolean =>
  statement.kind === 'read' || statement.kind === 'set'
    ? statement.callsRoutine === true
    : statement.kind === 'write' ||
      statement.kind === 'batch' ||
      runsHiddenSql(statement) ||
      (statement.kind === 'other' &&
        statement.hasDefinition !== true &&
        !statement.names.isDisjointFrom(WRITES));

/** How a statement may write a table whose expressions depend on the time zone. */
function zoneWrite(
  statement: Statement,
  state: SessionState,
  catalog: Catalog,
  { zoned }: Dependencies,
): 'direct' | 'indirect' | undefined {
  if (zoned.size === 0) return undefined;
  const { kind, names } = statement;
  const schema = state.schema.toString();
  const hasWrite = kind !== 'read' && !names.isDisjointFrom(WRITES);
  if (hasWrite && namesAnyOf(zoned, { names, schema })) {
    const [verb] = names;
    return kind === 'write' || verb === 'load' ? 'direct' : 'indirect';
  }
  const programs = catalog.reachedBy(
    names,
    schema,
    hasWrite || catalog.writesFor(statement, state.schema),
  );
  const naming = programs.filter((one) => namesAnyOf(zoned, one));
  if (naming.some(writes)) return 'indirect';
  return hasWrite && naming.length > 0 ? 'direct' : undefined;
}

/** The statements that give the replicas the session's settings before a write in a transaction. */
export function settingSteps(
  statement: Statement,
  state: SessionState,
  { catalog, dependencies }: Knowledge,
): readonly Assignment[] {
  if (!state.isInTransaction || !mayWrite(statement)) return NONE;
  const isNeeded =
    state.hasSetInTransaction ||
    (dependencies === undefined
      ? statement.kind === 'write'
      : zoneWrite(statement, state, catalog, dependencies) !== undefined ||
        (dependencies.zoned.size > 0 && runsHiddenSql(statement)));
  return isNeeded ? STEPS : NONE;
}

/**
 * Refuses a write in the session's own time zone that another write of the same command may precede,
 * because the gateway cannot add a savepoint between them.
 */
export function refusalForZone(
  statement: Statement,
  state: SessionState,
  { catalog, dependencies }: Knowledge,
): Command | undefined {
  const { timeZone } = state.snapshot.settings;
  if (timeZone === undefined || dependencies === undefined) return undefined;
  if (isSameZone(timeZone, String(dependencies.globals['time_zone']))) return undefined;
  return zoneWrite(statement, state, catalog, dependencies) === 'indirect' ? INDIRECT : undefined;
}
