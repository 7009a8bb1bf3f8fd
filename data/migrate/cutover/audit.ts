import { CHECKSUM, EVENT } from '../../../common/binlog/format.ts';
import { parseQueryEvent } from '../../../common/binlog/query-event.ts';
import { typeOf } from '../../../common/binlog/stream-events.ts';
import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { CURSOR } from '../cursor.ts';
import { classify } from '../ddl/classify.ts';
import type { Scope } from '../ddl/statement.ts';
import { Broken, Rejected } from '../errors.ts';
import { currentPosition, type MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import { StoredRow } from '../stored-row.ts';
import { versionIn } from '../stream/dump.ts';
import { loggedSince } from '../stream/logged-events.ts';
import { RowFilter } from '../stream/rows.ts';
import type { Control } from './control-lock.ts';

/*
 * Detects writes that did not come from the migration, such as an administrator's, by scanning the
 * destination server's binary log. Comparing the tables is not enough, because replication may have
 * overwritten the changed row.
 */

/**
 * A range of a server's binary log that has yet to be scanned for unexpected writes. Within this
 * range, only the migration should have written to the server.
 */
interface Period {
  readonly kind: Server['kind'];
  readonly from: MigrationPosition;
  /** The end of the range; undefined while the server still receives the migrated changes. */
  readonly until?: MigrationPosition;
}

export const AUDIT = new StoredRow<{
  readonly periods: readonly Period[];
  /**
   * The first warning about an unexpected write, keyed by server (`source` or `cluster`) and
   * changed object.
   */
  readonly warnings: Readonly<Record<string, string>>;
}>('audit');

const ROWS = new Set<number>([EVENT.write, EVENT.update, EVENT.partialUpdate, EVENT.delete]);
/**
 * The migration replays DDL under thread IDs of at least this value (see ddl/attempt.ts), so DDL
 * with a lower ID came from another session.
 */
const FIRST_OWN_THREAD = 2 ** 31;

/**
 * Records the position from which a server's binary log is scanned for unexpected writes. Call this
 * before the server starts to receive replicated changes. Idempotent.
 */
export async function beginPeriod(
  cluster: MigrationSession,
  side: MigrationSession,
): Promise<void> {
  const { kind } = side.server;
  const row = await AUDIT.read(cluster);
  if (!row || row.value.periods.some((one) => one.kind === kind && !one.until)) return;
  const periods = [...row.value.periods, { kind, from: await currentPosition(side) }];
  await AUDIT.replace(cluster, row, { ...row.value, periods });
}

export async function endPeriod(
  cluster: MigrationSession,
  kind: Server['kind'],
  until: MigrationPosition,
): Promise<void> {
  const row = await AUDIT.read(cluster);
  if (row === undefined) return;
  const periods = row.value.periods.map((one) => (one.kind === kind ? { until, ...one } : one));
  await AUDIT.replace(cluster, row, { ...row.value, periods });
}

/**
 * Scans the binary log events since the last call for writes that the migration did not make.
 * @returns all warnings since the migration started
 */
export async function audit(sides: Control, databases: readonly string[]): Promise<string[]> {
  const { cluster, signal } = sides;
  const row = await AUDIT.read(cluster);
  if (row === undefined)
    return [
      'Warning: writes of other sessions were not checked, because the record of the audit is missing.',
    ];
  const warnings = { ...row.value.warnings };
  const periods: Period[] = [];
  for (const period of row.value.periods) {
    const { kind, from } = period;
    const side = sides[kind];
    const until = side && (period.until ?? (await positionWhileFollowing(side)));
    if (!until || !period.until) periods.push({ ...period, from: until ?? from });
    if (!side || !until) continue;
    try {
      const events = loggedSince(side.server, from, signal, until);
      for await (const [object, event] of foreignWrites(side, events, databases))
        warnings[`${kind} ${object}`] ??=
          `Another session changed ${object} on the ${kind} while it followed, first at ` +
          `${new Date(event.readUInt32LE() * 1000).toISOString()}. That was not migrated. ` +
          `If you need it, recover it from the ${kind}'s binary log.`;
    } catch (error) {
      if (!(error instanceof Broken || error instanceof Rejected)) throw error;
      warnings[kind] ??=
        `A part of the ${kind}'s binary log is purged or unreadable, so it was not checked for writes of other sessions.`;
    }
  }
  if ((await AUDIT.read(cluster))?.sequence !== row.sequence) return await audit(sides, databases);
  if (row.value.periods.length > 0) await AUDIT.replace(cluster, row, { periods, warnings });
  return Object.values(warnings).map((text) => `Warning: ${printable(text)}`);
}

/**
 * Returns the server's binary log position, or undefined if the migration no longer replicates to
 * the server.
 * A cutover clears the stored replication position (CURSOR) before applications get access. So if
 * CURSOR still exists after the binary log position was read, that position precedes all
 * application writes.
 */
async function positionWhileFollowing(
  side: MigrationSession,
): Promise<MigrationPosition | undefined> {
  const position = await currentPosition(side);
  return (await CURSOR.read(side)) && position;
}

/**
 * Yields the writes that the migration did not make. The migration's own transactions are
 * recognized by their last change, which updates the stored replication position.
 */
async function* foreignWrites(
  side: MigrationSession,
  events: AsyncIterable<Buffer>,
  databases: readonly string[],
): AsyncGenerator<readonly [object: string, event: Buffer]> {
  const lowerCaseNames = (await side.value('SELECT @@lower_case_table_names')) !== '0';
  const scope = { databases, lowerCaseNames, version: 0 };
  const filter = new RowFilter([...databases, FOLLOW_DATABASE]);
  const changed = new Map<string, Buffer>();
  for await (const event of events) {
    const type = typeOf(event);
    if (type === EVENT.formatDescription) scope.version = versionIn(event);
    if (type === EVENT.tableMap) filter.addTableMap(event);
    const object = type === EVENT.query ? changedBy(event, scope) : undefined;
    if (object !== undefined) yield [object, event];
    const table = ROWS.has(type) ? filter.select(event)?.table : undefined;
    if (table?.startsWith(`${FOLLOW_DATABASE}.`)) changed.clear();
    else if (table !== undefined) changed.set(table, event);
    if (type !== EVENT.xid && type !== EVENT.xaPrepare) continue;
    yield* changed;
    changed.clear();
  }
}

function changedBy(event: Buffer, scope: Scope): string | undefined {
  const query = parseQueryEvent(event.subarray(0, -CHECKSUM));
  if (query.threadId >= FIRST_OWN_THREAD) return undefined;
  try {
    const statement = classify(query, scope);
    if (statement.kind === 'statement')
      return query.changedDatabases.find((name) => scope.databases.includes(name));
    // Ignore ALTER EVENT, which the operator runs after a failover to restore the status of
    // scheduled events.
    if (statement.kind !== 'ddl' || statement.action === 'ALTER EVENT') return undefined;
    return [statement.target.database, statement.target.name].filter(Boolean).join('.');
  } catch (error) {
    if (!(error instanceof Broken)) throw error;
    return query.changedDatabases.find((name) => scope.databases.includes(name));
  }
}
