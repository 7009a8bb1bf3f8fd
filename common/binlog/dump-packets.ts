import type { Socket } from 'node:net';
import type { Connection } from 'mysql2';

/*
 * Packet framing for a binlog dump. mysql2 can neither encode GTID tags nor return raw events. So
 * mysql2 is used only to log in, and this module then takes over the socket.
 */

/** A packet with a payload of this length is continued in the next one. */
export const FULL_PACKET = 0xff_ff_ff;
const PACKET_HEADER = 4;
/** The first payload byte of an OK packet and of an ERR packet. */
export const OK = 0;
export const ERR = 0xff;
/** The offset of the message in an error packet. */
export const MESSAGE_AT = 9;

/** Sends a dump request, and returns the socket after detaching the driver from it. */
export function startDump(connection: Connection, request: Buffer): Socket {
  const { stream: socket } = connection as unknown as { readonly stream: Socket };
  socket.removeAllListeners('data');
  send(socket, request);
  return socket;
}

function send(socket: Socket, payload: Buffer): void {
  for (let sequence = 0; sequence * FULL_PACKET <= payload.length; sequence += 1) {
    const part = payload.subarray(sequence * FULL_PACKET, (sequence + 1) * FULL_PACKET);
    const header = Buffer.of(0, 0, 0, sequence);
    header.writeUIntLE(part.length, 0, 3);
    socket.write(Buffer.concat([header, part]));
  }
}

/** Yields the payloads of complete packets, in batches as they arrive. */
export async function* payloadsOf(
  socket: AsyncIterable<Buffer>,
): AsyncGenerator<readonly Buffer[]> {
  let chunks: Buffer[] = [];
  let missing = PACKET_HEADER;
  for await (const chunk of socket) {
    chunks.push(chunk);
    missing -= chunk.length;
    if (missing > 0) continue;
    const payloads: Buffer[] = [];
    let rest = Buffer.concat(chunks);
    for (;;) {
      const end = PACKET_HEADER + (rest.length < PACKET_HEADER ? 0 : rest.readUIntLE(0, 3));
      missing = end - rest.length;
      if (missing > 0) break;
      payloads.push(rest.subarray(PACKET_HEADER, end));
      rest = rest.subarray(end);
    }
    chunks = [rest];
    yield payloads;
  }
}
