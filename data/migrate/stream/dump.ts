import { crc32 } from 'node:zlib';
import type { Connection } from 'mysql2';
import { decompressed } from '../../../common/binlog/decompress.ts';
import {
  ERR,
  FULL_PACKET,
  MESSAGE_AT,
  OK,
  payloadsOf,
  startDump,
} from '../../../common/binlog/dump-packets.ts';
import { dumpRequest, fileDumpRequest } from '../../../common/binlog/dump-request.ts';
import { CHECKSUM, EVENT } from '../../../common/binlog/format.ts';
import { bodyOf, endOf, seal, typeOf } from '../../../common/binlog/stream-events.ts';
import { parseGtidSet } from '../../../common/gtid/set.ts';
import { Broken, Unavailable } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import type { MigrationSession } from '../session.ts';

/**
 * The server ID of this binlog client. A fixed value is safe even if a real replica has the same
 * ID. MySQL disconnects duplicates by server ID only among clients that send no UUID, and this
 * client sends one.
 */
const SERVER_ID = 4002;
const HEARTBEAT_NS = 250_000_000;
const SILENCE_MS = 30_000;
const ER_SOURCE_FATAL_ERROR_READING_BINLOG = 1236;
/**
 * The code for CRC32 in the algorithm byte, which precedes the checksum of a Format_description
 * event.
 */
const CRC32 = 1;

/**
 * Prepares a session for streaming the binary log. Variables are also set under their `slave` and
 * `master` names for MySQL before 8.0.26. The write timeout is long because the stream is not read
 * while long DDL is replayed.
 */
const SETUP = `SET @replica_uuid = UUID(), @slave_uuid = UUID(),
  @source_binlog_checksum = 'CRC32', @master_binlog_checksum = 'CRC32',
  @source_heartbeat_period = ${HEARTBEAT_NS}, @master_heartbeat_period = ${HEARTBEAT_NS},
  net_write_timeout = 3600`;

/**
 * Streams the binary log events after a position, with backpressure. Events are decompressed, and
 * always have a checksum, even if the log has none. The session cannot be reused afterward.
 */
export async function* dump(
  session: MigrationSession,
  from: MigrationPosition,
): AsyncGenerator<Buffer, never> {
  const { kind } = session.server;
  await session.query(SETUP);
  const packets = packetsOf(session, requestFor(from));
  let hasChecksum = true;
  for (;;) {
    const head = eventIn((await packets.next()).value, kind);
    if (typeOf(head) === EVENT.payload) {
      yield* decompressed(head, chunksOf(head, packets), hasChecksum);
      continue;
    }
    const event =
      1 + head.length < FULL_PACKET
        ? head
        : Buffer.concat(await Array.fromAsync(chunksOf(head, packets)));
    if (typeOf(event) === EVENT.formatDescription) {
      hasChecksum = event.at(-CHECKSUM - 1) === CRC32;
      event[event.length - CHECKSUM - 1] = CRC32;
      yield seal(event, endOf(event));
    } else if (!hasChecksum)
      yield seal(Buffer.concat([event], event.length + CHECKSUM), endOf(event));
    else if (isIntact(event)) yield event;
    else throw new Broken(`An event in the binary log of the ${kind} does not match its checksum.`);
  }
}

export const isHeartbeat = (event: Buffer): boolean =>
  typeOf(event) === EVENT.heartbeat || typeOf(event) === EVENT.heartbeatV2;

/** Reads the server version, such as 80033, from a Format_description event. */
export function versionIn(format: Buffer): number {
  const numbers = bodyOf(format).toString('latin1', 2, 52).split(/\D/, 3);
  return numbers.reduce((version, number) => version * 100 + Number(number), 0);
}

const isIntact = (event: Buffer): boolean =>
  crc32(event.subarray(0, -CHECKSUM)) === event.readUInt32LE(event.length - CHECKSUM);

function requestFor(from: MigrationPosition): Buffer {
  if (from.kind === 'gtid') return dumpRequest(SERVER_ID, parseGtidSet(from.executed));
  if (from.offset < 2 ** 32) return fileDumpRequest(SERVER_ID, from.file, from.offset);
  throw new Broken(`MySQL cannot resume ${from.file} beyond 4 GiB. Enable GTIDs on the source.`);
}

function eventIn(packet: Buffer, kind: string): Buffer {
  if (packet[0] === OK) return packet.subarray(1);
  if (packet[0] !== ERR) throw new Unavailable(`The ${kind} has ended the binary log stream`);
  const reason = packet.toString('utf8', MESSAGE_AT);
  // MySQL also uses this error number for a network send failure, which is retryable.
  if (
    packet.readUInt16LE(1) !== ER_SOURCE_FATAL_ERROR_READING_BINLOG ||
    /net_|unknown error/i.test(reason)
  )
    throw new Unavailable(`Reading the binary log of the ${kind} failed: ${reason}`);
  if (!/purged|find first log file/.test(reason))
    throw new Broken(`The ${kind} cannot send the changes that are not applied yet: ${reason}`);
  throw new Broken(
    `The ${kind} has purged binary logs with changes that are not applied yet. ` +
      (kind === 'source'
        ? 'Raise its binlog_expire_logs_seconds, run npx holdfast migrate cancel, and start again.'
        : 'The way back is lost. Run npx holdfast migrate finish.'),
  );
}

/** Yields the bytes of the binary log event that begins with `head`, one packet at a time. */
async function* chunksOf(
  head: Buffer,
  packets: AsyncIterator<Buffer, never>,
): AsyncGenerator<Buffer> {
  yield head;
  for (let length = 1 + head.length; length === FULL_PACKET;) {
    const { value: packet } = await packets.next();
    ({ length } = packet);
    yield packet;
  }
}

async function* packetsOf(
  session: MigrationSession,
  request: Buffer,
): AsyncGenerator<Buffer, never> {
  const { connection } = session.connection as unknown as { readonly connection: Connection };
  const socket = startDump(connection, request);
  socket.once('timeout', () => socket.destroy(new Error('it sends no heartbeats')));
  let reason = 'it has closed the connection';
  try {
    for await (const packets of payloadsOf(socket.setTimeout(SILENCE_MS))) {
      // Disable the timeout while the consumer is busy, because a socket that is not being read
      // also appears idle.
      socket.setTimeout(0);
      yield* packets;
      socket.setTimeout(SILENCE_MS);
    }
  } catch (error) {
    reason = (error as Error).message;
  }
  throw new Unavailable(`Reading the binary log of the ${session.server.kind} failed: ${reason}`);
}
