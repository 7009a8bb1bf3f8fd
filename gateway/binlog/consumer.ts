import { CHECKSUM, HEADER, MAGIC, AT } from '../../common/binlog/format.ts';
import {
  endOf,
  gtidIn,
  seal,
  startOf,
  type BinlogPosition,
} from '../../common/binlog/stream-events.ts';
import { MAX_PAYLOAD } from '../protocol/constants.ts';
import { join } from '../protocol/packets.ts';
import type { Wire } from '../protocol/wire.ts';
import { heartbeat, rotation } from './artificial-events.ts';
import type { LogFile } from './assembler.ts';
import { qualify } from './positions.ts';
import type { Preferences } from './preferences.ts';
import type { Request } from './request.ts';

const PLAIN = Buffer.of(0);
/**
 * The header that a semisynchronous replica expects before each binlog event. The final 0 means
 * that the replica need not acknowledge the event.
 */
const SEMISYNCHRONOUS = Buffer.of(0, 0xef, 0);
/**
 * The offset of the creation time in a Format_description event. The gateway sets that time to 0,
 * because clients interpret any other value as a server restart.
 */
const CREATED_AT = HEADER + 52;

/** The binlog events of one transaction. */
export interface Delivery {
  readonly file: LogFile;
  readonly events: readonly Buffer[];
}

const serverIdOf = ({ format }: LogFile): number => format.readUInt32LE(AT.serverId);

/** The Format_description event as MySQL sends it when a dump starts in the middle of a file. */
const formatOf = ({ format }: LogFile): Buffer =>
  seal(format.fill(0, CREATED_AT, CREATED_AT + 4), 0);

/**
 * Writes a binary log stream to a client. Rotate and heartbeat events tell the client its binlog
 * position. The gateway generates those events itself, so that the position always lies between the
 * last transaction sent and the next one.
 */
export class Consumer {
  readonly #client: Wire;
  readonly #request: Request;
  readonly #preferences: Preferences;
  #file: LogFile | undefined;
  #position: BinlogPosition;
  #timer: NodeJS.Timeout | undefined;
  #isSending = false;

  constructor(client: Wire, request: Request, preferences: Preferences) {
    this.#client = client;
    this.#request = request;
    this.#preferences = preferences;
    this.#position = request;
  }

  /** Sends the initial Rotate and Format_description events, unless they were already sent. */
  async begin(file: LogFile): Promise<void> {
    if (this.#file !== undefined) return;
    const { heartbeatMs, checksum } = this.#preferences;
    // The client may have requested a position in another member's binlog file. A Rotate event must
    // then announce this member's file before the first transaction. That event is sent whenever a
    // transaction's file is not the same object as `#file`, so storing a copy forces it.
    this.#file = this.#request.file === '' ? file : { ...file };
    if (this.#request.file === '') this.#position = { file: this.#nameOf(file), offset: MAGIC };
    let first = rotation(serverIdOf(file), this.#position, 0);
    if (checksum !== 'CRC32') {
      first = first.subarray(0, -CHECKSUM);
      first.writeUInt32LE(first.length, AT.length);
    }
    if (heartbeatMs > 0) this.#timer = setInterval(() => this.#beat(), heartbeatMs);
    await this.#write([first, formatOf(file)]);
  }

  /** Resolves when the client has accepted the events, or has disconnected. */
  async send(deliveries: readonly Delivery[]): Promise<void> {
    const events = deliveries.flatMap((delivery) => this.#withRotation(delivery));
    if (events.length > 0) await this.#write(events);
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }

  #nameOf({ serverUuid, name }: LogFile): string {
    const { gtids, file } = this.#request;
    return gtids !== undefined && file === '' ? name : qualify(serverUuid, name);
  }

  #withRotation({ file, events }: Delivery): readonly Buffer[] {
    const first = events[0];
    const last = events.at(-1);
    if (first === undefined || last === undefined) return [];
    const rotates = file !== this.#file && gtidIn(first) !== undefined;
    const name = rotates ? this.#nameOf(file) : this.#position.file;
    this.#position = { file: name, offset: endOf(last) };
    if (!rotates) return events;
    this.#file = file;
    const start = { file: name, offset: startOf(first) };
    return [
      // Send an extra Rotate event with a timestamp, because some clients discard their cached
      // table IDs only on a Rotate event that has one.
      rotation(serverIdOf(file), start, first.readUInt32LE(AT.timestamp)),
      rotation(serverIdOf(file), start, 0),
      formatOf(file),
      ...events,
    ];
  }

  get #prefix(): Buffer {
    return this.#preferences.isSemisynchronous ? SEMISYNCHRONOUS : PLAIN;
  }

  #beat(): void {
    if (this.#file === undefined || this.#isSending || this.#client.isCongested) return;
    this.#client.reply([join(this.#prefix, heartbeat(serverIdOf(this.#file), this.#position))]);
  }

  async #write(events: readonly Buffer[]): Promise<void> {
    const client = this.#client;
    const prefix = this.#prefix;
    const packets: Buffer[] = [];
    const room = MAX_PAYLOAD - prefix.length;
    this.#isSending = true;
    for (const event of events) {
      packets.push(Buffer.concat([prefix, event.subarray(0, room)]));
      for (let offset = room; offset <= event.length; offset += MAX_PAYLOAD) {
        client.reply(packets.splice(0));
        await client.drained();
        packets.push(event.subarray(offset, offset + MAX_PAYLOAD));
      }
    }
    client.reply(packets);
    await client.drained();
    this.#isSending = false;
    this.#timer?.refresh();
  }
}
