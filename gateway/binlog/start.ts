import { count, intersection, subtract, union, type GtidSet } from '../../common/gtid/set.ts';
import { gtidsBefore, originOf } from './positions.ts';
import type { Request } from './request.ts';
import { dumpFile, type Upstream } from './upstream.ts';

const taggedIn = (set: GtidSet): GtidSet => new Map([...set].filter(([key]) => key.includes(':')));

/**
 * Returns the GTIDs of the transactions that precede the position from which a client asks to
 * stream the binary log.
 * @returns undefined while no member has the requested binary log file
 * @throws ServerError, ConnectionLost or ProtocolError if reading from a member fails
 */
export async function precedingGtids(
  upstream: Upstream,
  { file, offset, gtids }: Request,
): Promise<GtidSet | undefined> {
  const [origin, name] = originOf(file);
  if (name !== undefined) {
    const source = await upstream.find(({ serverUuid }) => serverUuid === origin);
    if (source === undefined) return undefined;
    dumpFile(source, name);
    return gtidsBefore(source.backend, offset).finally(() => source.backend.destroy());
  }
  const { executed, purged } = await upstream.history();
  if (gtids === undefined) return purged;
  // Some clients cannot include tagged GTIDs in the GTID set that they send, and so appear to need
  // tagged transactions that were purged. If such a client has any transaction that is still in the
  // binary log, the client has already read the older, purged ones. In that case, add the purged
  // tagged GTIDs to the client's set.
  const isPastPurged = count(intersection(gtids, subtract(executed, purged))) > 0;
  return isPastPurged && taggedIn(gtids).size === 0 ? union(gtids, taggedIn(purged)) : gtids;
}
