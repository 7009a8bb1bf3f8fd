import { gtidOf } from '../../common/binlog/gtid-event.ts';
import { gtidIn } from '../../common/binlog/stream-events.ts';
import { abbreviateGtidSet, formatGtidSet, parseGtidSet, subtract } from '../../common/gtid/set.ts';
import { literal } from '../../common/sql/quote.ts';
import { Broken, Unavailable } from '../errors.ts';
import {
  currentPosition,
  type GtidPosition,
  hasReached,
  type MigrationPosition,
} from '../position.ts';
import type { MigrationSession } from '../session.ts';
import { loggedSince } from './logged.ts';

/**
 * Checks that the origin still has every applied transaction. MySQL itself checks only the GTIDs
 * with its own UUID.
 * @returns the end of the origin's log
 * @throws Broken if a failover, crash or reset has lost applied transactions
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
    // Retry on a read-only server: a replica that is about to be promoted may still be applying the
    // missing transactions.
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
