import { decompressed } from '../../common/binlog/decompress.ts';
import { EVENT } from '../../common/binlog/format.ts';
import { lengthOf, typeOf } from '../../common/binlog/stream-events.ts';
import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { ServerError } from '../errors.ts';
import { HEADER, MAX_PAYLOAD } from '../protocol/constants.ts';
import type { Wire } from '../protocol/wire.ts';

const BATCH_BYTES = 256 * 1024;

/**
 * Extracts the binlog event from a packet. If the event spans several packets, only the first part
 * is returned.
 * @returns undefined at the end of the binlog stream
 * @throws ServerError if the packet is an error packet
 */
export function eventIn(packet: Buffer): Buffer | undefined {
  if (packet[0] === HEADER.error) throw new ServerError(packet);
  return packet[0] === HEADER.ok ? packet.subarray(1) : undefined;
}

/** The bytes of the event that begins with `head`, one packet at a time. @throws ConnectionLost */
export async function* chunksOf(source: Wire, head: Buffer): AsyncGenerator<Buffer> {
  yield head;
  for (let length = 1 + head.length; length === MAX_PAYLOAD;) {
    const packet = await source.read();
    ({ length } = packet);
    yield packet;
  }
}

async function whole(source: Wire, head: Buffer): Promise<Buffer> {
  const event = Buffer.allocUnsafe(lengthOf(head));
  let filled = 0;
  for await (const chunk of chunksOf(source, head)) filled += chunk.copy(event, filled);
  if (filled < event.length) throw new ProtocolError('A binary log event is truncated');
  return event;
}

/**
 * Yields the decompressed events of a binlog stream in batches, as they arrive. A slow consumer
 * applies backpressure to the member.
 * @throws ServerError, ConnectionLost or ProtocolError if the stream fails
 */
export async function* batchesOf(source: Wire): AsyncGenerator<readonly Buffer[]> {
  const batch: Buffer[] = [];
  let bytes = 0;
  const add = (event: Buffer): void => {
    batch.push(event);
    bytes += event.length;
  };
  const flush = (): readonly Buffer[] => {
    bytes = 0;
    return batch.splice(0);
  };
  for (;;) {
    const packet = source.take();
    if (packet === undefined || bytes > BATCH_BYTES) yield flush();
    const head = eventIn(packet ?? (await source.read()));
    if (head === undefined) break;
    if (typeOf(head) !== EVENT.payload) {
      add(1 + head.length < MAX_PAYLOAD ? head : await whole(source, head));
      continue;
    }
    for await (const event of decompressed(head, chunksOf(source, head))) {
      add(event);
      if (bytes > BATCH_BYTES) yield flush();
    }
  }
  yield flush();
}
