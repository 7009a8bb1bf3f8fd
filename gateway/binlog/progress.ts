import { createHash, type Hash } from 'node:crypto';
import { HEADER, EVENT } from '../../common/binlog/format.ts';
import { gtidOf } from '../../common/binlog/gtid-event.ts';
import { splitQuery } from '../../common/binlog/query-event.ts';
import { GtidTally } from '../../common/binlog/reader.ts';
import { bodyOf, endOf, seal, typeOf } from '../../common/binlog/stream-events.ts';
import type { GtidSet } from '../../common/gtid/set.ts';
import type { Part } from './assembler.ts';
import { refusal } from './refusal.ts';

const ROWS = new Set<number>([EVENT.write, EVENT.update, EVENT.delete, EVENT.partialUpdate]);
/** The body of a Table_map or rows event begins with the member's ID for the table, and flags. */
const TABLE_ID = 6;
const FLAGS = 2;

const tableIdOf = (event: Buffer): number => event.readUIntLE(HEADER, TABLE_ID);

/** A count and hash of a transaction's binlog events so far, as one member logged them. */
class Prefix {
  count = 0;
  /** The table IDs that the most recent statement uses. */
  tableIds: number[] = [];
  readonly #hash: Hash = createHash('sha256');
  #lastType = 0;

  add(event: Buffer): void {
    const type = typeOf(event);
    if (type === EVENT.tableMap && this.#lastType !== type) this.tableIds = [];
    if (type === EVENT.tableMap) this.tableIds.push(tableIdOf(event));
    this.#lastType = type;
    this.count += 1;
    this.#hash.update(Buffer.of(type));
    if (type === EVENT.query) this.#hash.update(splitQuery(bodyOf(event)).sql);
    else if (type === EVENT.tableMap || ROWS.has(type))
      this.#hash.update(bodyOf(event).subarray(TABLE_ID + FLAGS));
  }

  get digest(): string {
    return this.#hash.copy().digest('hex');
  }
}

/** A transaction of which the client has only the beginning. */
class Unfinished {
  readonly #gtid: string;
  readonly #sent = new Prefix();
  /** Set while a new dump repeats the events that the client has already received. */
  #repeated: Prefix | undefined;
  /**
   * Translates the table IDs in row events when a failover interrupts the stream in the middle of a
   * statement. The client already has the previous member's table IDs for that statement, so the
   * new member's IDs are mapped to those.
   */
  #tableIds: Map<number, number | undefined> | undefined;
  #end = 0;

  constructor({ gtid }: Part) {
    this.#gtid = gtidOf(gtid);
  }

  unsent({ gtid, events, isFirst, isLast }: Part): readonly Buffer[] {
    if (gtidOf(gtid) !== this.#gtid) this.#fail();
    if (isFirst && this.#sent.count > 0) this.#repeated = new Prefix();
    const unsent: Buffer[] = [];
    for (const event of events) {
      if (this.#repeated === undefined) unsent.push(this.#pass(event));
      else this.#compare(this.#repeated, event);
    }
    if (isLast && unsent.length === 0) this.#fail();
    return unsent;
  }

  #compare(repeated: Prefix, event: Buffer): void {
    repeated.add(event);
    if (repeated.count < this.#sent.count) return;
    if (repeated.digest !== this.#sent.digest) this.#fail();
    const known = this.#sent.tableIds;
    this.#tableIds = new Map(repeated.tableIds.map((id, index) => [id, known[index]]));
    this.#repeated = undefined;
  }

  #pass(event: Buffer): Buffer {
    this.#sent.add(event);
    if (this.#tableIds === undefined) {
      this.#end = endOf(event);
      return event;
    }
    if (typeOf(event) === EVENT.tableMap) this.#tableIds.clear();
    const id = ROWS.has(typeOf(event)) ? this.#tableIds.get(tableIdOf(event)) : undefined;
    if (id !== undefined) event.writeUIntLE(id, HEADER, TABLE_ID);
    // Set the event's log position to the last position sent before the failover. The client
    // believes that it is still reading the previous member's binlog file, in which the new
    // member's positions are meaningless.
    return seal(event, this.#end);
  }

  #fail(): never {
    throw refusal(
      `A failover interrupted the transaction ${this.#gtid}, and the next member has logged it ` +
        'differently. Discard its events, and reconnect after the last complete transaction',
    );
  }
}

/** Tracks which transactions and events a client has received, across dumps from all members. */
export class Progress {
  readonly #complete: GtidTally;
  #unfinished: Unfinished | undefined;

  constructor(gtids: GtidSet) {
    this.#complete = new GtidTally(gtids);
  }

  /** The transactions that the client has received completely. */
  get gtids(): GtidSet {
    return this.#complete.set;
  }

  get isInTransaction(): boolean {
    return this.#unfinished !== undefined;
  }

  /**
   * Records a transaction, or a part of one, as sent to the client.
   * @returns the binlog events of `part` that the client has not received yet
   * @throws ServerError if the events do not continue the client's unfinished transaction
   */
  advance(part: Part): readonly Buffer[] {
    if (!part.isLast) this.#unfinished ??= new Unfinished(part);
    const events = this.#unfinished?.unsent(part) ?? part.events;
    if (part.isLast) {
      this.#complete.add(part.gtid);
      this.#unfinished = undefined;
    }
    return events;
  }
}
