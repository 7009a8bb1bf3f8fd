import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { gtidIn } from '../../../common/binlog/stream-events.ts';
import {
  abbreviateGtidSet,
  formatGtidSet,
  parseGtidSet,
  subtract,
} from '../../../common/gtid/set.ts';
import { literal } from '../../../common/sql/quote.ts';
import { Broken, Unavailable } from '../errors.ts';
import {
  currentPosition,
  type GtidPosition,
  hasReached,
  type MigrationPosition,
} from '../position.ts';
import type { MigrationSession } from '../session.ts';
import { loggedSince } from './logged-events.ts';

/**
 * Checks that the server being replicated from (`origin`) still has every transaction that the
 * destination has applied. MySQL makes a similar check when a replica connects, but only for GTIDs
 * with the origin's own UUID.
 * @returns the end position of the origin's binary log
 * @throws Broken if the origin has lost such transactions in a failover, crash or reset
 */
export async function checkHistory(
  origin: MigrationSession,
  applied: MigrationPosition,
  signal: AbortSignal,
): Promise<MigrationPosition> {
  const isReadOnly = (await origin.value('SELECT @@global.read_only')) === '1';
  const end = await currentPosition(origin);
  const lacks = (what: string): string =>
    `The ${origin.server.kind} lacks transactions that are already applied (${what}), ` +
    'as after a failover, a crash or a reset of its binary log.';
  if (!hasReached(end, applied)) {
    // If `origin` is read-only, it may be a replica that will apply the missing transactions before
    // being promoted. In that case, throw the retryable error `Unavailable`.
    throw new (isReadOnly ? Unavailable : Broken)(lacks(missing(applied, end)));
  }
  if (applied.kind === 'gtid' && (await hasReusedGtid(origin, applied, signal)))
    throw new Broken(lacks(`${applied.last?.gtid} is now another transaction`));
  return end;
}

function missing(applied: MigrationPosition, end: MigrationPosition): string {
  if (applied.kind === 'file') return `up to ${applied.file}:${applied.offset}`;
  const { executed } = end as GtidPosition;
  return abbreviateGtidSet(subtract(parseGtidSet(applied.executed), parseGtidSet(executed)));
}

async function hasReusedGtid(
  origin: MigrationSession,
  { executed, last }: GtidPosition,
  signal: AbortSignal,
): Promise<boolean> {
  if (last === undefined) return false;
  const isPurged = await origin.value(
    `SELECT GTID_SUBSET(${literal(last.gtid)}, @@global.gtid_purged)`,
  );
  if (isPurged === '1') return false;
  const before = formatGtidSet(subtract(parseGtidSet(executed), parseGtidSet(last.gtid)));
  for await (const event of loggedSince(
    origin.server,
    { kind: 'gtid', executed: before },
    signal,
  )) {
    const gtid = gtidIn(event);
    if (gtid !== undefined && gtidOf(gtid) === last.gtid)
      return gtid.committedAt !== last.committedAt;
  }
  return true;
}
