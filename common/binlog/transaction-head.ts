import { AT, EVENT, HEADER, integerAt } from './format.ts';
import { decodeGtidEvent, gtidOf, hasGtid } from './gtid-event.ts';
import { decompress, firstBlockOf } from './payload-start.ts';
import { hasXid, splitQuery } from './query-event.ts';

/* Decodes the first bytes of a transaction in a binary log. */

export interface TransactionHead {
  /** The file offset of the transaction's GTID event. */
  readonly offset: number;
  /** The total size of the transaction's events, in bytes. */
  readonly length: number;
  /** `UUID:NUMBER` or `UUID:TAG:NUMBER`. */
  readonly gtid: string;
  /**
   * Whether crash recovery can undo the whole transaction. Recovery rolls a transaction back if
   * InnoDB has prepared it (phase one of the commit) but the binary log does not contain it.
   */
  readonly isAtomic: boolean;
  /**
   * The number of bytes needed to determine `isAtomic`. `isTooShort` is set if fewer were given.
   */
  readonly headBytes: number;
  readonly isTooShort: boolean;
}

/**
 * Decodes the beginning of a transaction.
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

/**
 * Determines `isAtomic` from the event that follows the GTID event.
 * @param at that event's offset in `bytes`
 */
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
 * A transaction that starts with one of these statements leaves no changes behind if it is removed
 * from the end of a binlog before crash recovery. BEGIN starts an InnoDB transaction, which
 * recovery rolls back, and the other statements change no data. XA START is not listed, because
 * recovery would commit the removed transaction if the binlog has an earlier commit with the same
 * XA ID.
 */
const HARMLESS = /^(?:BEGIN|FLUSH |OPTIMIZE )/i;
/**
 * Statements that crash recovery may not undo completely. Recovery does not restore a discarded
 * tablespace, and on MySQL 8.4 it leaves a new database's directory behind.
 */
const CHANGES_FILES = /(?<![a-z_])(?:DATABASE|SCHEMA|TABLESPACE)/i;

function beginsAtomically(event: Uint8Array): boolean {
  if (event[AT.type] !== EVENT.query || integerAt(event, AT.length, 4) > event.length) return false;
  const query = splitQuery(event.subarray(HEADER, integerAt(event, AT.length, 4)));
  const sql = new TextDecoder().decode(query.sql);
  return HARMLESS.test(sql) || (hasXid(query.status) && !CHANGES_FILES.test(sql));
}
