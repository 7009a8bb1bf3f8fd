import { hash } from 'node:crypto';
import type { Situation } from '../decide/recovery.ts';
import { ERRNO } from '../protocol/constants.ts';
import { frame } from '../protocol/packets.ts';
import type { Response } from '../protocol/response.ts';
import type { Replays } from '../replays.ts';
import type { Command } from './command.ts';

/** For the statements of one transaction. */
const LOG_BYTES = 4 * 2 ** 20;
/** What an entry costs in addition to its packets. */
const ENTRY_BYTES = 512;
/** A shorter response is its own checksum: calling the hash function costs more than keeping it. */
const VERBATIM_BYTES = 256;

/** A replay would wait again, and get another result. */
const TIMEOUTS = new Set<number>([
  ERRNO.lockWaitTimeout,
  ERRNO.interrupted,
  ERRNO.executionTimeout,
]);

/** A checksum of all that a client has received for a command. */
export class Digest {
  #value = '';

  add(packets: readonly Buffer[]): this {
    const bytes = frame(this.#value === '' ? packets : [Buffer.from(this.#value), ...packets], 0);
    this.#value =
      bytes.length <= VERBATIM_BYTES ? bytes.toString('latin1') : hash('sha256', bytes, 'base64');
    return this;
  }

  value(): string {
    return this.#value;
  }
}

export interface LoggedCommand {
  readonly command: Command;
  readonly digest: string;
  /** The first AUTO_INCREMENT value that it may have generated; 0: none. */
  readonly insertId: bigint;
}

const bytesOf = ({ packet, prepared, longData = [] }: Command): number =>
  longData.reduce(
    (sum, { length }) => sum + length,
    ENTRY_BYTES + packet.length + (prepared?.bytes ?? 0),
  );

/** The commands of the open transaction. */
export class TransactionLog {
  readonly #replays: Replays;
  #entries: LoggedCommand[] = [];
  #bytes = 0;
  #state: Situation['transaction'] = 'none';

  constructor(replays: Replays) {
    this.#replays = replays;
  }

  get state(): Situation['transaction'] {
    return this.#state;
  }

  get entries(): readonly LoggedCommand[] {
    return this.#entries;
  }

  /** @param digest has the packets that were sent before the rest of the response */
  add(command: Command, response: Response, digest: Digest): void {
    if (this.#state === 'unreplayable') return;
    const bytes = bytesOf(command);
    const { kind, isUpsert = false } = command.statement ?? {};
    const isSafe = kind !== 'other' && kind !== 'ddl' && !TIMEOUTS.has(response.error?.errno ?? 0);
    if (!isSafe || this.#bytes + bytes > LOG_BYTES || !this.#replays.reserve(bytes)) {
      this.abandon();
      return;
    }
    this.#bytes += bytes;
    this.#state = 'replayable';
    // An upsert that has changed a row reports that row's ID. Forcing it could change another row.
    const isInsert = kind === 'write' && (!isUpsert || response.affectedRows === 1n);
    const insertId = isInsert ? response.insertId : 0n;
    this.#entries.push({ command, digest: digest.add(response.packets).value(), insertId });
  }

  /** The open transaction will not be replayed. */
  abandon(): void {
    this.clear();
    this.#state = 'unreplayable';
  }

  clear(): void {
    if (this.#state === 'none') return;
    this.#replays.release(this.#bytes);
    [this.#entries, this.#bytes, this.#state] = [[], 0, 'none'];
  }
}
