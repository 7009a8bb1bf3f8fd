import { GtidTally } from '../../../common/binlog/reader.ts';
import { gtidIn } from '../../../common/binlog/stream-events.ts';
import { contains, parseGtidSet } from '../../../common/gtid/set.ts';
import { currentPosition, hasReached, type MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import { MigrationSession } from '../session.ts';
import { dump, isHeartbeat } from './dump.ts';
import { positionAfter } from './file-position.ts';

/**
 * Yields the binlog events from {@link dump} up to `until`, or up to the current position. MySQL's
 * non-blocking dump mode would stop by itself, but is not used: in that mode, a killed dump looks
 * the same as a complete one.
 */
export async function* loggedSince(
  server: Server,
  from: MigrationPosition,
  signal: AbortSignal,
  until?: MigrationPosition,
): AsyncGenerator<Buffer> {
  using session = await MigrationSession.open(server, signal);
  const goal = until ?? (await currentPosition(session));
  if (hasReached(from, goal)) return;
  const seen = new GtidTally(parseGtidSet(from.kind === 'gtid' ? from.executed : ''));
  const wanted = goal.kind === 'gtid' && parseGtidSet(goal.executed);
  let end = from.kind === 'file' ? from : undefined;
  for await (const event of dump(session, from)) {
    const gtid = gtidIn(event);
    const isBetween = gtid !== undefined || isHeartbeat(event);
    if (wanted && isBetween && contains(seen.set, wanted)) return;
    if (end && hasReached(end, goal)) return;
    if (gtid !== undefined) seen.add(gtid);
    end &&= positionAfter(end, event);
    yield event;
  }
}
