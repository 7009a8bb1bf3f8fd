import { closeSync, fstatSync, openSync } from 'node:fs';
import { type GtidSet, union } from '../gtid/set.ts';
import {
  type Event,
  type Payload,
  type ReadAt,
  buffered,
  eventAt,
  isIntact,
  payloadOf,
} from './file-events.ts';
import { EVENT, HEADER, MAGIC } from './format.ts';
import { decodeGtidEvent, type Gtid, hasGtid, keyOf } from './gtid-event.ts';
import { splitQuery } from './query-event.ts';
import { TransactionBoundary } from './transaction-boundary.ts';

/* Reads compressed and uncompressed transactions from a binlog, even while it is being written. */

/** The maximum number of bytes to read from a Query event and from a GTID event. */
const TEXT = 4096;
const GTID = 256;

/**
 * The binlog event types whose checksum is verified. Among small events, a lost disk block usually
 * shows as an invalid event header. A compressed transaction is one large event, so the block can
 * lie entirely inside it, and only the checksum reveals the loss.
 */
const CHECKSUMMED = new Set<number>([EVENT.taggedGtid, EVENT.payload]);

/**
 * The number of binlog bytes to parse before yielding to the event loop, which must also serve the
 * liveness probe and start uploads.
 */
export const SLICE_BYTES = 2_000_000;

/** One transaction of a binlog. */
export interface Transaction {
  /** The GTID consists of the originating primary's `server_uuid` and a sequence number. */
  readonly uuid: string;
  readonly number: number;
  /** The GTID's tag, if any. Each tag has its own sequence numbers. */
  readonly tag?: string;
  /** The commit time by the primary's clock (Unix time in ms). */
  readonly committedAt: number;
  /**
   * Whether the transaction originated on the server that wrote this binlog, rather than being
   * applied there by replication.
   */
  readonly isOwn: boolean;
  /** The transaction's byte range in the file. `to` is exclusive. */
  readonly from: number;
  readonly to: number;
  /** The beginning of the SQL text, for a statement such as DDL. Absent for row changes. */
  readonly statement?: string;
  /** The default database of `statement`, or an empty string if it had none. */
  readonly database?: string;
  /** The location of the events, if they were written with `binlog_transaction_compression`. */
  readonly payload?: Payload;
}

/** The fields that come from a transaction's last event. */
type Ending = Pick<Transaction, 'statement' | 'database' | 'payload'>;

interface Draft extends Omit<Transaction, 'to' | 'isOwn' | keyof Ending> {
  readonly boundary: TransactionBoundary;
}

/** Whether a GTID set contains a transaction. */
export const holds = (set: GtidSet, gtid: Gtid): boolean =>
  set.get(keyOf(gtid))?.some(({ first, last }) => first <= gtid.number && gtid.number <= last) ===
  true;

/** Reads one binlog incrementally. Each read resumes where the previous one stopped. */
export class BinlogReader {
  readonly #path: string;
  #at = MAGIC;
  #whole = MAGIC;
  #hasMore = false;
  #draft: Draft | undefined;
  /** The `server_id` of the server that wrote the file, and of the current transaction's origin. */
  #writer: number | undefined;
  #origin = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** The offset up to which the file is known to contain only complete transactions. */
  get whole(): number {
    return this.#whole;
  }

  /** Offset of the first event that has not been read. */
  get position(): number {
    return this.#at;
  }

  /** Whether the last {@link read} stopped at its limit, before the end of the file. */
  get hasMore(): boolean {
    return this.#hasMore;
  }

  /**
   * Yields the transactions that have become complete since the last call.
   * @param mostBytes stop at the first event after this many bytes, even within a transaction
   * @throws Error if the file is corrupt
   */
  *read(mostBytes = Infinity): Generator<Transaction> {
    const file = openSync(this.#path, 'r');
    try {
      const { size } = fstatSync(file);
      const read = buffered(file);
      const limit = this.#at + mostBytes;
      this.#hasMore = false;
      while (this.#at + HEADER <= size) {
        this.#hasMore = this.#at >= limit;
        if (this.#hasMore) return;
        const event = eventAt(read, this.#at);
        if (event.length < HEADER) throw this.#damaged();
        if (event.at + event.length > size) return;
        const isOver = this.#take(event, read);
        this.#at += event.length;
        if (isOver && this.#draft !== undefined) yield this.#finished(isOver);
        if (this.#draft === undefined) this.#whole = this.#at;
      }
    } finally {
      closeSync(file);
    }
  }

  #damaged(): Error {
    return new Error(`The binary log ${this.#path} is corrupt at offset ${this.#at}`);
  }

  #finished(ending: Ending): Transaction {
    const { boundary: _, ...rest } = this.#draft as Draft;
    this.#draft = undefined;
    this.#whole = this.#at;
    return { ...rest, to: this.#at, isOwn: this.#origin === this.#writer, ...ending };
  }

  /** Processes one event. Returns undefined unless the event ends the transaction. */
  #take(event: Event, read: ReadAt): Ending | undefined {
    const { type, body } = event;
    if (CHECKSUMMED.has(type) && !isIntact(read, event)) throw this.#damaged();
    if (type === EVENT.formatDescription) this.#writer ??= event.serverId;
    if (hasGtid(type)) {
      this.#origin = event.serverId;
      this.#draft = draftOf(event);
    }
    const end = this.#draft?.boundary.add(type, () => body(TEXT));
    // An Incident event means that MySQL could not log the transaction's changes, so do not report
    // the transaction as complete.
    if (end === undefined || end === 'incident') return undefined;
    if (end === 'statement') return statementOf(event);
    return type === EVENT.payload ? { payload: payloadOf(event) } : {};
  }
}

function draftOf({ type, at, body }: Event): Draft {
  const { loggedAt: _, length: __, ...gtid } = decodeGtidEvent(type, body(GTID));
  return { ...gtid, from: at, boundary: new TransactionBoundary() };
}

function statementOf({ body }: Event): Ending {
  const { database, sql } = splitQuery(body(TEXT));
  return { database: database.toString(), statement: sql.toString() };
}

/** Accumulates GTIDs into a set. It is optimized for consecutive sequence numbers. */
export class GtidTally {
  #base: GtidSet;
  readonly #added = new Map<string, { first: number; last: number }[]>();

  constructor(base: GtidSet = new Map()) {
    this.#base = base;
  }

  add(gtid: Gtid): void {
    const key = keyOf(gtid);
    const number = gtid.number;
    const intervals = this.#added.get(key);
    const last = intervals?.at(-1);
    if (last?.last === number - 1) last.last = number;
    else if (intervals !== undefined) intervals.push({ first: number, last: number });
    else this.#added.set(key, [{ first: number, last: number }]);
  }

  /** The initial set plus all added GTIDs. */
  get set(): GtidSet {
    if (this.#added.size > 0) this.#base = union(this.#base, this.#added);
    this.#added.clear();
    return this.#base;
  }
}

/** Formats a statement on one line for display, truncated before any password hash. */
export const summaryOf = (statement: string): string =>
  statement.replaceAll(/\s+/g, ' ').replace(/ IDENTIFIED (?:WITH|BY) .*/i, ' IDENTIFIED …');
