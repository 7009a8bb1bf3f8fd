import { decompress, firstBlockOf } from './payload-start.ts';
import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/*
 * Decodes the first bytes of a transaction in a binary log. The simulation also runs this module in
 * a browser, so it does not import events.ts, and uses Buffer only for tagged GTIDs and payloads.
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

const HEADER = 19;
const TYPE = { query: 2, gtid: 33, payload: 40 } as const;

/**
 * Reads an unsigned little-endian integer.
 * @throws RangeError if the buffer is too short
 */
function integer(bytes: Uint8Array, at: number, length: number): number {
  if (at + length > bytes.length) throw new RangeError('The binary log event is incomplete');
  return bytes.subarray(at, at + length).reduceRight((value, byte) => value * 256 + byte, 0);
}

const uuidOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))
    .join('')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/**
 * @returns undefined unless the bytes begin with a complete GTID event whose position is `offset`
 */
export function decodeHead(offset: number, bytes: Uint8Array): TransactionHead | undefined {
  try {
    const size = integer(bytes, 9, 4);
    if (integer(bytes, 13, 4) !== (offset + size) % 2 ** 32) return undefined;
    const decode = bytes[4] === TYPE.gtid ? untagged : tagged;
    return { offset, ...decode(bytes.subarray(HEADER, size)), ...inspect(bytes, size) };
  } catch {
    return undefined;
  }
}

type Identity = Pick<TransactionHead, 'gtid' | 'length'>;

/** The width in bytes of a length-encoded integer, by its prefix byte. */
const ENCODED_BYTES: Readonly<Record<number, number>> = { 252: 2, 253: 3, 254: 8 };

function untagged(body: Uint8Array): Identity {
  // The highest bit of the commit time says that the original commit time follows.
  const at = integer(body, 48, 1) < 128 ? 49 : 56;
  const prefix = integer(body, at, 1);
  const width = ENCODED_BYTES[prefix];
  return {
    gtid: `${uuidOf(body.subarray(1, 17))}:${integer(body, 17, 8)}`,
    length: width === undefined ? prefix : integer(body, at + 1, width),
  };
}

function tagged(body: Uint8Array): Identity {
  const { uuid, tag, number, length } = decodeTaggedGtid(Buffer.from(body));
  return { gtid: `${uuidOf(uuid)}:${tag}:${number}`, length };
}

/** @param at the offset of the event that follows the GTID event */
function inspect(bytes: Uint8Array, at: number): Omit<TransactionHead, keyof Identity | 'offset'> {
  const event = bytes.subarray(at);
  const unknown = { isAtomic: false, headBytes: bytes.length, isTooShort: false };
  try {
    const block = event[4] === TYPE.payload ? firstBlockOf(event) : undefined;
    const needed = block?.to ?? integer(event, 9, 4);
    if (needed > event.length) return { ...unknown, headBytes: at + needed, isTooShort: true };
    return { ...unknown, isAtomic: beginsAtomically(block ? decompress(event, block) : event) };
  } catch {
    return unknown;
  }
}

/**
 * Statements that begin an InnoDB transaction, or change no data. XA START is not among them:
 * recovery commits an XA transaction if the log has an earlier commit with the same ID.
 */
const HARMLESS = /^(?:BEGIN|FLUSH |OPTIMIZE )/i;
/**
 * Statements that crash recovery may not undo completely: it does not restore a discarded
 * tablespace, and MySQL 8.4 leaves a new database's directory behind.
 */
const CHANGES_FILES = /(?<![a-z_])(?:DATABASE|SCHEMA|TABLESPACE)/i;
const STATUS_VARIABLES = HEADER + 13;

function beginsAtomically(event: Uint8Array): boolean {
  if (event[4] !== TYPE.query || integer(event, 9, 4) > event.length) return false;
  const end = STATUS_VARIABLES + integer(event, HEADER + 11, 2);
  const text = event.subarray(end + integer(event, HEADER + 8, 1) + 1, integer(event, 9, 4));
  const sql = new TextDecoder().decode(text);
  if (HARMLESS.test(sql)) return true;
  return hasXid(event.subarray(STATUS_VARIABLES, end)) && !CHANGES_FILES.test(sql);
}

const STATUS = { timeZone: 5, catalog: 6, invoker: 11, databases: 12, xid: 17 } as const;
/** The sizes in bytes of the fixed-length status variables that can precede the XID, by code. */
const STATUS_BYTES: Readonly<Record<number, number>> = {
  0: 4,
  1: 8,
  3: 4,
  4: 6,
  7: 2,
  8: 2,
  9: 8,
  13: 3,
  16: 1,
};
const TOO_MANY_DATABASES = 254;

/** Atomic DDL takes part in the two-phase commit, and so is logged with an XID. */
function hasXid(variables: Uint8Array): boolean {
  let at = 0;
  while (at < variables.length && variables[at] !== STATUS.xid) at = skipVariable(variables, at);
  return at < variables.length;
}

/** @returns the offset of the next status variable; Infinity if it is unknown */
function skipVariable(variables: Uint8Array, at: number): number {
  const [code = -1, first = 0] = variables.subarray(at);
  const afterText = (from: number): number => from + 1 + (variables[from] ?? Infinity);
  if (code === STATUS.timeZone || code === STATUS.catalog) return afterText(at + 1);
  if (code === STATUS.invoker) return afterText(afterText(at + 1));
  if (code !== STATUS.databases) return at + 1 + (STATUS_BYTES[code] ?? Infinity);
  let next = at + 2;
  for (let names = first === TOO_MANY_DATABASES ? 0 : first; names > 0; names -= 1)
    next = variables.indexOf(0, next) + 1 || Infinity;
  return next;
}
