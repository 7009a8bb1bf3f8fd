import { count, intersection, subtract, union, type GtidSet } from '../../common/gtid/set.ts';
import { gtidsBefore, originOf } from './positions.ts';
import type { Request } from './request.ts';
import { dumpFile, type Upstream } from './upstream.ts';

const taggedIn = (set: GtidSet): GtidSet => new Map([...set].filter(([key]) => key.includes(':')));

/**
 * Returns the GTIDs of the transactions before a request's starting point.
 * @returns undefined while no member has the requested file
 * @throws ServerError, ConnectionLost, ProtocolError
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
  // Some clients cannot send tagged GTIDs, and would always seem to lack the purged ones. A client
  // that has any unpurged transaction is already past those, so add them to its set.
  const isPastPurged = count(intersection(gtids, subtract(executed, purged))) > 0;
  return isPastPurged && taggedIn(gtids).size === 0 ? union(gtids, taggedIn(purged)) : gtids;
}
