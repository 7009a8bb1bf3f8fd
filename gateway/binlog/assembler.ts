import { CHECKSUM, EVENT } from '../../common/binlog/format.ts';
import type { Gtid } from '../../common/binlog/gtid-event.ts';
import { bodyOf, gtidIn, typeOf } from '../../common/binlog/stream-events.ts';
import { TransactionBoundary } from '../../common/binlog/transaction-boundary.ts';
import { ProtocolError } from '../../common/errors/protocol-error.ts';

/** A transaction up to this size is held back until it is complete. */
const PART_BYTES = 1024 * 1024;
/** The code for CRC32 in the checksum algorithm field of a Format_description event. */
const CRC32 = 1;

/**
 * The binlog event types that are not forwarded to the client, because they describe one member's
 * files.
 */
const DROPPED = new Set<number>([
  EVENT.previousGtids,
  EVENT.stop,
  EVENT.heartbeat,
  EVENT.heartbeatV2,
]);

/** One binary log of a member. */
export interface LogFile {
  readonly serverUuid: string;
  readonly name: string;
  /** The file's Format_description event. */
  readonly format: Buffer;
}

/**
 * The binlog events of one transaction, or a consecutive run of them if the transaction is large. A
 * part never ends with a Table_map event.
 */
export interface Part {
  readonly gtid: Gtid;
  readonly file: LogFile;
  readonly events: readonly Buffer[];
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** Groups the binlog events of one replication stream into transactions. */
export class Assembler {
  /** The binary log file in which the replication stream began. */
  firstFile: LogFile | undefined;
  readonly #serverUuid: string;
  readonly #events: Buffer[] = [];
  #file: LogFile | undefined;
  #nextName = '';
  #gtid: Gtid | undefined;
  #isFirst = false;
  #boundary = new TransactionBoundary();
  #bytes = 0;

  constructor(serverUuid: string) {
    this.#serverUuid = serverUuid;
  }

  /**
   * Adds the next binlog event.
   * @returns the transaction, or the part of a large transaction, that this event completes, if any
   * @throws ProtocolError
   */
  add(event: Buffer): Part | undefined {
    const type = typeOf(event);
    if (type === EVENT.rotate) this.#nextName = bodyOf(event).toString('utf8', 8);
    else if (type === EVENT.formatDescription) this.#beginFile(Buffer.from(event));
    else if (!DROPPED.has(type)) return this.#addToTransaction(event);
    return undefined;
  }

  #beginFile(format: Buffer): void {
    if (format.at(-CHECKSUM - 1) !== CRC32)
      throw new ProtocolError('A binary log was written without binlog_checksum = CRC32');
    this.#file = { serverUuid: this.#serverUuid, name: this.#nextName, format };
    this.firstFile ??= this.#file;
  }

  #addToTransaction(event: Buffer): Part | undefined {
    const next = gtidIn(event);
    if (next !== undefined) {
      if (this.#gtid !== undefined) throw new ProtocolError('A transaction has no end');
      this.#gtid = next;
      this.#isFirst = true;
      this.#boundary = new TransactionBoundary();
    }
    const gtid = this.#gtid;
    const file = this.#file;
    const isFirst = this.#isFirst;
    if (gtid === undefined || file === undefined)
      throw new ProtocolError(`An event of type ${typeOf(event)} has no GTID`);
    this.#events.push(event);
    this.#bytes += event.length;
    // An Incident event, which marks changes that are missing from the binary log, is forwarded
    // too, so that the client learns of the gap.
    const isLast = this.#boundary.add(typeOf(event), () => bodyOf(event)) !== undefined;
    if (isLast) this.#gtid = undefined;
    else if (this.#bytes < PART_BYTES || typeOf(event) === EVENT.tableMap) return undefined;
    this.#isFirst = false;
    this.#bytes = 0;
    return { gtid, file, events: this.#events.splice(0), isFirst, isLast };
  }
}
