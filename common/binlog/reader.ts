import { closeSync, fstatSync, openSync } from 'node:fs';
import { type GtidSet, union } from '../gtid/set.ts';
import {
  EVENT,
  type Event,
  HEADER,
  MAGIC,
  type Payload,
  type ReadAt,
  buffered,
  eventAt,
  isIntact,
  payloadOf,
} from './events.ts';
import { decodeGtidEvent } from './gtid-event.ts';

/* Finds the transactions in a binlog, compressed or not, also while it is being written. */

/** Bytes that are read of a statement, and of a GTID event. */
const TEXT = 4096;
const GTID = 256;

/**
 * Bytes of binlogs to parse between two turns of the event loop, which also serves the liveness
 * probe and starts uploads.
 */
export const SLICE_BYTES = 2_000_000;

/** One transaction of a binlog. */
export interface Transaction {
  /** `server_uuid` of the primary that made it, and its number there. */
  readonly uuid: string;
  readonly number: number;
  /** The tag of its GTID, if any. Each tag has its own sequence of numbers. */
  readonly tag?: string;
  /** By the primary's clock, milliseconds since 1970. */
  readonly committedAt: number;
  /** Whether it originated on the server that wrote this binlog, which then never replayed it. */
  readonly isOwn: boolean;
  /** Its first byte in the file, and the first one behind it. */
  readonly from: number;
  readonly to: number;
  /** The beginning of its text, where it changes tables and not rows. */
  readonly statement?: string;
  /** The default database of that statement; empty if it had none. */
  readonly database?: string;
  /** Where its events are, if it was written with `binlog_transaction_compression`. */
  readonly payload?: Payload;
}

/** What the last event of a transaction adds to it. */
type Ending = Pick<Transaction, 'statement' | 'database' | 'payload'>;

interface Draft extends Omit<Transaction, 'to' | 'isOwn' | keyof Ending> {
  /** Whether BEGIN was read: what follows are rows, up to the commit. */
  hasRows: boolean;
}

type Named = Pick<Transaction, 'uuid' | 'tag' | 'number'>;

/** Its key in a {@link GtidSet}. */
const keyOf = ({ uuid, tag }: Named): string => (tag === undefined ? uuid : `${uuid}:${tag}`);

/** The name of a transaction. */
export const gtidOf = (named: Named): string => `${keyOf(named)}:${named.number}`;

/** Whether a set has a transaction. */
export const holds = (set: GtidSet, named: Named): boolean =>
  set
    .get(keyOf(named))
    ?.some(({ first, last }) => first <= named.number && named.number <= last) === true;

/** One binlog, read from its start to its end, and on when it has grown. */
export class BinlogReader {
  readonly #path: string;
  #at = MAGIC;
  #whole = MAGIC;
  #hasMore = false;
  #draft: Draft | undefined;
  /** `server_id` of the file's writer, and of the current transaction's origin. */
  #writer: number | undefined;
  #origin = 0;

  constructor(path: string) {
    this.#path = path;
  }

  /** The file can be used up to this byte: behind it stands half a transaction. */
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
   * Reads the transactions that have become whole since it was last called.
   * @param mostBytes it stops at the first event after so many, also within a transaction
   * @throws Error when the file is damaged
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
    const { hasRows: _, ...rest } = this.#draft as Draft;
    this.#draft = undefined;
    this.#whole = this.#at;
    return { ...rest, to: this.#at, isOwn: this.#origin === this.#writer, ...ending };
  }

  /** @returns something when the transaction ends with this event */
  #take(event: Event, read: ReadAt): Ending | undefined {
    const draft = this.#draft;
    switch (event.type) {
      case EVENT.formatDescription:
        this.#writer ??= event.serverId;
        return undefined;
      case EVENT.gtid:
        this.#origin = event.serverId;
        this.#draft = draftOf(event);
        return undefined;
      case EVENT.taggedGtid:
        if (!isIntact(read, event)) throw this.#damaged();
        this.#origin = event.serverId;
        this.#draft = draftOf(event);
        return undefined;
      case EVENT.query:
        return draft === undefined ? undefined : endOf(draft, statementOf(event));
      case EVENT.payload:
        // One event holds the whole transaction, so no later header reveals a lost block.
        if (!isIntact(read, event)) throw this.#damaged();
        return { payload: payloadOf(event) };
      case EVENT.xid:
      case EVENT.xaPrepare:
        return {};
      default:
        return undefined;
    }
  }
}

function draftOf({ type, at, body }: Event): Draft {
  const { loggedAt: _, ...gtid } = decodeGtidEvent(type, body(GTID));
  return { ...gtid, from: at, hasRows: false };
}

interface Query {
  readonly statement: string;
  readonly database: string;
}

function statementOf({ body }: Event): Query {
  const bytes = body(TEXT);
  const [database = 0, status] = [bytes[8], bytes.readUInt16LE(11)];
  const from = 13 + status;
  const to = 13 + status + database;
  return { database: bytes.toString('utf8', from, to), statement: bytes.toString('utf8', to + 1) };
}

function endOf(draft: Draft, query: Query): Ending | undefined {
  const { statement: text } = query;
  if (draft.hasRows) return /^(COMMIT|ROLLBACK)$/.test(text) ? {} : undefined;
  if (text !== 'BEGIN' && !text.startsWith('XA START')) return query;
  draft.hasRows = true;
  return undefined;
}

/** Collects transactions, which mostly come in the order of their numbers. */
export class GtidTally {
  #base: GtidSet;
  readonly #added = new Map<string, { first: number; last: number }[]>();

  constructor(base: GtidSet = new Map()) {
    this.#base = base;
  }

  add(named: Named): void {
    const key = keyOf(named);
    const number = named.number;
    const intervals = this.#added.get(key);
    const last = intervals?.at(-1);
    if (last?.last === number - 1) last.last = number;
    else if (intervals !== undefined) intervals.push({ first: number, last: number });
    else this.#added.set(key, [{ first: number, last: number }]);
  }

  /** All of them. */
  get set(): GtidSet {
    if (this.#added.size > 0) this.#base = union(this.#base, this.#added);
    this.#added.clear();
    return this.#base;
  }
}

/** A statement on one line, for display. It ends before any password hash. */
export const summaryOf = (statement: string): string =>
  statement.replaceAll(/\s+/g, ' ').replace(/ IDENTIFIED (?:WITH|BY) .*/i, ' IDENTIFIED …');
