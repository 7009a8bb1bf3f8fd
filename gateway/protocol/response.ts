import { ServerError } from '../errors.ts';
import { CLIENT_STATUS, COM, HEADER, MAX_PAYLOAD, STATUS } from './constants.ts';
import { eofPacket, Fields } from './packets.ts';
import type { Wire } from './wire.ts';

/*
 * Members send the current format: without EOF packets, and with session tracking. Clients get the
 * older one, which every driver reads.
 */

/** A response up to this size is held back until it is complete, so that it can be retried. */
const BUFFERED_BYTES = 64 * 1024;

/** What a member's session trackers reported. */
export interface Tracked {
  readonly variables: [name: string, value: Buffer][];
  schema?: Buffer;
  /** Also set for what has no tracker of its own, such as a temporary table. */
  hasChanged?: true;
  /** Of the last commit. */
  gtid?: string;
  /** Statements that restore the characteristics of the current or next transaction. */
  characteristics?: string | undefined;
  hasLockedTables?: boolean;
}

/** The response to one command. The numbers are those of its last result. */
export interface Response {
  /** For the client. Those that the sink has received are missing. */
  packets: Buffer[];
  error?: ServerError;
  status: number;
  warnings: number;
  /** -1 after rows or an error, like `ROW_COUNT()`. */
  affectedRows: bigint;
  insertId: bigint;
  readonly tracked: Tracked;
}

/** Takes the packets of a large response as they arrive. */
export type Sink = (packets: readonly Buffer[]) => Promise<void> | void;

export interface Reading {
  /** The command byte. */
  readonly type: number;
  /** The session's status before the command. */
  readonly status: number;
  readonly sink?: Sink | undefined;
}

const TRACKER = { variable: 0, schema: 1, change: 2, gtids: 3, characteristics: 4, state: 5 };

function readTrackers(fields: Fields, tracked: Tracked): void {
  while (!fields.isAtEnd) {
    const type = fields.integer(1);
    const data = new Fields(fields.string());
    if (type === TRACKER.variable) {
      const name = data.string().toString('latin1');
      // Every response reports it, and it cannot be set.
      if (name !== 'statement_id') tracked.variables.push([name, Buffer.from(data.string())]);
    } else if (type === TRACKER.schema) tracked.schema = Buffer.from(data.string());
    else if (type === TRACKER.change) tracked.hasChanged = true;
    else if (type === TRACKER.characteristics) tracked.characteristics = data.string().toString();
    else if (type === TRACKER.state) tracked.hasLockedTables = data.string().includes('L');
    else if (type === TRACKER.gtids) {
      data.integer(1);
      tracked.gtid = data.string().toString();
    }
  }
}

/** Reads the OK packet that ends a result. @returns what the client gets in its place */
export function readEnd(packet: Buffer, response: Response): Buffer {
  const fields = new Fields(packet, 1);
  const affectedRows = fields.bigInteger();
  const insertId = fields.bigInteger();
  const statusOffset = fields.offset;
  const status = fields.integer(2);
  response.status = status & CLIENT_STATUS;
  response.warnings = fields.integer(2);
  if (insertId !== 0n) response.insertId = insertId;
  const hasInfo = !fields.isAtEnd && fields.string().length > 0;
  const end = hasInfo ? fields.offset : statusOffset + 4;
  if (status & STATUS.sessionStateChanged)
    readTrackers(new Fields(fields.string()), response.tracked);
  const hasRows = packet[0] === HEADER.eof;
  response.affectedRows = hasRows ? -1n : affectedRows;
  if (hasRows) return eofPacket(response.status, response.warnings);
  packet.writeUInt16LE(response.status, statusOffset);
  return packet.subarray(0, end);
}

/** Changes the status that the last packet of a successful response reports. */
export function setStatus(response: Response, status: number): void {
  response.status = status;
  const packet = response.packets.at(-1);
  if (packet === undefined) return;
  const fields = new Fields(packet, 1);
  fields.bigInteger();
  fields.bigInteger();
  packet.writeUInt16LE(status, fields.offset);
}

export const emptyResponse = (status: number): Response => ({
  packets: [],
  status,
  warnings: 0,
  affectedRows: -1n,
  insertId: 0n,
  tracked: { variables: [] },
});

async function readDefinitions(wire: Wire, count: number, response: Response): Promise<void> {
  if (count === 0) return;
  for (let index = 0; index < count; index += 1)
    response.packets.push(wire.take() ?? (await wire.read()));
  response.packets.push(eofPacket(response.status));
}

/** A row can begin with the byte of EOF only if it fills a packet. */
const isEnd = (packet: Buffer): boolean =>
  packet[0] === HEADER.error || (packet[0] === HEADER.eof && packet.length < MAX_PAYLOAD);

/** @returns the packet after the last row */
async function readRows(wire: Wire, response: Response, sink: Sink | undefined): Promise<Buffer> {
  let bytes = 0;
  for (const packet of response.packets) bytes += packet.length;
  for (let isContinued = false; ;) {
    const packet = wire.take() ?? (await wire.read());
    if (!isContinued && isEnd(packet)) return packet;
    isContinued = packet.length === MAX_PAYLOAD;
    response.packets.push(packet);
    bytes += 4 + packet.length;
    if (sink === undefined || bytes < BUFFERED_BYTES) continue;
    await sink(response.packets);
    [response.packets, bytes] = [[], 0];
  }
}

/** @throws ConnectionLost, ProtocolError, or what the sink throws */
export async function readResponse(wire: Wire, { type, status, sink }: Reading): Promise<Response> {
  const response = emptyResponse(status);
  do {
    let packet = type === COM.fieldList ? await readRows(wire, response, sink) : await wire.read();
    let afterColumns: Buffer | undefined;
    if (packet[0] !== HEADER.error && (type === COM.prepare || type === COM.statistics)) {
      response.packets.push(packet);
      if (type === COM.statistics) return response;
      const counts = new Fields(packet, 5);
      const [columns, parameters] = [counts.integer(2), counts.integer(2)];
      await readDefinitions(wire, parameters, response);
      await readDefinitions(wire, columns, response);
      return response;
    }
    if (packet[0] !== HEADER.ok && !isEnd(packet)) {
      response.packets.push(packet);
      await readDefinitions(wire, Number(new Fields(packet).bigInteger()), response);
      afterColumns = response.packets.at(-1);
      packet = await readRows(wire, response, sink);
    }
    if (packet[0] === HEADER.error) {
      response.packets.push(packet);
      response.error = new ServerError(packet);
      response.affectedRows = -1n;
      return response;
    }
    response.packets.push(readEnd(packet, response));
    // Drivers recognize the OUT parameters of a procedure there.
    afterColumns?.writeUInt16LE(response.status, 3);
  } while (response.status & STATUS.moreResults);
  return response;
}

/** The values of the first row of a text result without NULL. */
export function firstRow({ packets }: Response): readonly string[] {
  const count = packets[0]?.[0] ?? 0;
  const row = new Fields(packets[count + 2] ?? Buffer.alloc(0));
  return Array.from({ length: count }, () => row.string().toString());
}
