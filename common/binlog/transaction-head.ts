import { AT, EVENT, HEADER, integerAt } from './format.ts';
import { decodeGtidEvent, gtidOf, hasGtid } from './gtid-event.ts';
import { decompress, firstBlockOf } from './payload-start.ts';
import { hasXid, splitQuery } from './query-event.ts';

/*
 * Decodes the first bytes of a transaction in a binary log. The simulation also runs this module in
 * a browser, so neither it nor its imports may load a module of Node.js.
 */

export interface TransactionHead {
  /** The file offset of the transaction's GTID event. */
  readonly offset: number;
  /** The total size of the transaction's events, in bytes. */
  readonly length: number;
  /** `UUID:NUMBER` or `UUID:TAG:NUMBER`. */
  readonly gtid: string;
  /**
   * Whether crash recovery rolls the transaction back completely if it is prepared but missing from
   * the binary log.
   */
  readonly isAtomic: boolean;
  /**
   * The number of bytes needed to determine `isAtomic`. `isTooShort` is set if fewer were given.
   */
  readonly headBytes: number;
  readonly isTooShort: boolean;
}

/**
 * @returns undefined unless the bytes begin with a complete GTID event whose position is `offset`
 */
export function decodeHead(offset: number, bytes: Uint8Array): TransactionHead | undefined {
  try {
    const size = integerAt(bytes, AT.length, 4);
    if (integerAt(bytes, AT.end, 4) !== (offset + size) % 2 ** 32) return undefined;
    const type = integerAt(bytes, AT.type, 1);
    if (!hasGtid(type)) return undefined;
    const event = decodeGtidEvent(type, bytes.subarray(HEADER, size));
    return { offset, gtid: gtidOf(event), length: event.length, ...inspect(bytes, size) };
  } catch {
    return undefined;
  }
}

/** @param at the offset of the event that follows the GTID event */
function inspect(
  bytes: Uint8Array,
  at: number,
): Omit<TransactionHead, 'gtid' | 'length' | 'offset'> {
  const event = bytes.subarray(at);
  const unknown = { isAtomic: false, headBytes: bytes.length, isTooShort: false };
  try {
    const block = event[AT.type] === EVENT.payload ? firstBlockOf(event) : undefined;
    const needed = block?.to ?? integerAt(event, AT.length, 4);
    if (needed > event.length) return { ...unknown, headBytes: at + needed, isTooShort: true };
    return { ...unknown, isAtomic: beginsAtomically(block ? decompress(event, block) : event) };
  } catch {
    return unknown;
  }
}

/**
 * Statements that are safe to remove from the end of a binlog before crash recovery: they begin an
 * InnoDB transaction, or change no data. XA START is unsafe, because recovery commits an XA
 * transaction if the log has an earlier commit with the same ID.
 */
const HARMLESS = /^(?:BEGIN|FLUSH |OPTIMIZE )/i;
/**
 * Statements that crash recovery may not undo completely: it does not restore a discarded
 * tablespace, and MySQL 8.4 leaves a new database's directory behind.
 */
const CHANGES_FILES = /(?<![a-z_])(?:DATABASE|SCHEMA|TABLESPACE)/i;

function beginsAtomically(event: Uint8Array): boolean {
  if (event[AT.type] !== EVENT.query || integerAt(event, AT.length, 4) > event.length) return false;
  const query = splitQuery(event.subarray(HEADER, integerAt(event, AT.length, 4)));
  const sql = new TextDecoder().decode(query.sql);
  return HARMLESS.test(sql) || (hasXid(query.status) && !CHANGES_FILES.test(sql));
}
