import { MAGIC, EVENT } from '../../common/binlog/format.ts';
import { GtidTally } from '../../common/binlog/reader.ts';
import {
  bodyOf,
  endOf,
  gtidIn,
  typeOf,
  type BinlogPosition,
} from '../../common/binlog/stream-events.ts';
import type { GtidSet } from '../../common/gtid/set.ts';
import type { Wire } from '../protocol/wire.ts';
import { valuesIn } from './preferences.ts';
import { chunksOf, eventIn } from './reader.ts';
import { refusal } from './refusal.ts';
import { decodeGtidSet, type Request } from './request.ts';

/*
 * Binary log files have the same names on all members, but different contents. For a client that
 * uses file positions instead of GTIDs, the gateway therefore prefixes each file name with the
 * member's server UUID. A re-seeded member gets a new UUID, so its new files cannot be mistaken for
 * its old ones.
 */

const QUALIFIED = /^([\da-f-]{36})-(.+)$/;
const SHOW_STATUS = /^\s*SHOW\s+BINARY\s+LOG\s+STATUS[\s;]*$/i;
const SHOW_STATUS_BYTES = 32;

/**
 * The binary log event types at which a stream may start without splitting a transaction's rows.
 */
const BOUNDARIES = new Set<number>([
  EVENT.gtid,
  EVENT.taggedGtid,
  EVENT.xid,
  EVENT.rotate,
  EVENT.stop,
]);

export const qualify = (serverUuid: string, name: string): string => `${serverUuid}-${name}`;

/**
 * Splits a binlog file name of the form `<server UUID>-<name>` into those two parts. Returns an
 * empty array if the file name has no UUID prefix.
 */
export const originOf = (file: string): readonly string[] => QUALIFIED.exec(file)?.slice(1) ?? [];

/**
 * The binary log position that a session last read with `SHOW BINARY LOG STATUS`, and the member
 * that reported it.
 */
export interface Reported extends BinlogPosition {
  readonly serverUuid: string;
}

/** Whether a COM_QUERY is `SHOW BINARY LOG STATUS`. */
export const asksForPosition = (packet: Buffer): boolean =>
  packet.length <= SHOW_STATUS_BYTES && SHOW_STATUS.test(packet.toString('latin1', 1));

/**
 * Parses the binary log position that a member reported.
 * @param packets the response to `SHOW BINARY LOG STATUS`
 */
export function reportedIn(packets: readonly Buffer[], serverUuid: string): Reported | undefined {
  const [file, offset] = valuesIn(packets, 2);
  return file === undefined ? undefined : { serverUuid, file, offset: Number(offset) };
}

/**
 * Determines which member's binary log file a dump request refers to.
 * @returns the request, with a file name that is empty or prefixed with that member's UUID
 * @throws ServerError if the member cannot be determined, or the request has both a file name and
 * GTIDs
 */
export function withOrigin(request: Request, reported: Reported | undefined): Request {
  const { file, offset, gtids } = request;
  if (file === '' && (offset <= MAGIC || gtids !== undefined)) return request;
  if (gtids !== undefined && gtids.size > 0)
    throw refusal('File names differ between members. Send the GTID set with an empty file name');
  if (originOf(file).length > 0) return request;
  if (file === reported?.file && (offset === reported.offset || offset === MAGIC))
    return { ...request, file: qualify(reported.serverUuid, file) };
  throw refusal(
    'Binary log positions differ between members, and this one does not name its member. ' +
      'Use GTID auto-positioning',
  );
}

/**
 * Returns the GTIDs of the transactions before an offset in a binary log file.
 * @param dump a connection that streams the file from its start, in non-blocking mode
 * @throws ServerError if, for example, the offset is not the end of a transaction
 * @throws ConnectionLost or ProtocolError if the connection fails
 */
export async function gtidsBefore(dump: Wire, offset: number): Promise<GtidSet> {
  let tally: GtidTally | undefined;
  let reached = 0;
  let target = offset;
  for (;;) {
    const head = eventIn(await dump.read());
    const type = head === undefined ? EVENT.stop : typeOf(head);
    if (tally !== undefined && reached === target && BOUNDARIES.has(type)) return tally.set;
    if (head === undefined || (tally !== undefined && (reached >= target || type === EVENT.rotate)))
      throw refusal(
        `The position ${offset} is not the end of a transaction. ` +
          'Store positions only after a commit event, or use GTID auto-positioning',
      );
    reached = endOf(head);
    if (type === EVENT.previousGtids) {
      tally = new GtidTally(decodeGtidSet(bodyOf(head)));
      if (offset === MAGIC) target = reached;
    }
    const gtid = gtidIn(head);
    if (gtid !== undefined) tally?.add(gtid);
    for await (const _ of chunksOf(dump, head));
  }
}
