import { ProtocolError } from '../../common/errors/protocol-error.ts';
import { Fields, statusOffset, type Packets } from './packets.ts';
import { Scanner, type Request, type Response } from './scanner.ts';
import type { Report } from './trackers.ts';
import type { Wire } from './wire.ts';

export { emptyResponse, type Response } from './scanner.ts';
export type { Tracked } from './trackers.ts';

/**
 * A response up to this size is buffered until it is complete. The client has then seen none of it,
 * so the command can be retried if the member fails.
 */
const BUFFERED_BYTES = 64 * 1024;

/**
 * Receives the packets of a large response as they arrive.
 * @returns true if the caller may reuse the packets' buffer
 */
export type Sink = (packets: Packets, reports: readonly Report[]) => Promise<boolean> | void;

export interface Reading extends Request {
  readonly sink?: Sink | undefined;
  /**
   * Sends the file that a `LOAD DATA LOCAL` requests. Called after `sink` has received all earlier
   * results.
   */
  readonly sendFile?: ((request: Buffer) => Promise<void>) | undefined;
}

/**
 * Reads a member's response to one command.
 * @throws ConnectionLost, ProtocolError, or any error thrown by `reading.sink`
 */
export async function readResponse(wire: Wire, reading: Reading): Promise<Response> {
  const { sink } = reading;
  const scanner = new Scanner(wire.inbox, reading);
  for (;;) {
    const stop = scanner.scan(sink === undefined ? Infinity : BUFFERED_BYTES);
    if (stop === 'done') break;
    if (stop === 'starved') await wire.arrival();
    else if (stop === 'file') await serveFileRequest(wire, scanner, reading);
    else {
      const packets = scanner.flush();
      const reports = scanner.response.reports.splice(0);
      if ((await sink?.(packets, reports)) === true) wire.inbox.giveBack(packets.bytes);
    }
  }
  wire.resumeIfRead();
  return scanner.response;
}

async function serveFileRequest(wire: Wire, scanner: Scanner, reading: Reading): Promise<void> {
  const { sink, sendFile } = reading;
  if (sink === undefined || sendFile === undefined) {
    wire.destroy();
    throw new ProtocolError('A member has requested a file unexpectedly');
  }
  const earlier = scanner.flush();
  if (!earlier.isEmpty) await sink(earlier, scanner.response.reports.splice(0));
  await sendFile(await wire.read());
}

/**
 * Puts informational status flags, such as "no index used", back into the packets for the client.
 * Call this after computing the response's checksum, because these flags can differ when the
 * statement is replayed.
 */
export function withAdvisoryFlags({ packets, advisory }: Response): Packets {
  for (const { offset, flags } of advisory)
    packets.bytes.writeUInt16LE(packets.bytes.readUInt16LE(offset) | flags, offset);
  return packets;
}

/** Changes the status that the last packet of a successful response reports. */
export function setStatus(response: Response, status: number): void {
  response.status = status;
  const packet = response.packets.payloads().at(-1);
  packet?.writeUInt16LE(status, statusOffset(packet));
}

/** The values in the first row of a text result, which must not contain NULL. */
export function firstRow(response: Response): readonly string[] {
  const packets = response.packets.payloads();
  const count = packets[0]?.[0] ?? 0;
  const row = new Fields(packets[count + 2] ?? Buffer.alloc(0));
  return Array.from({ length: count }, () => row.text('utf8'));
}
