import { decodeTaggedGtid } from './tagged-gtid-event.ts';

/*
 * Decodes the first bytes of a transaction in a binary log. The simulation also runs this module in
 * a browser, so it does not import events.ts, and uses Buffer only for tagged GTIDs.
 */

export interface TransactionHead {
  /** Of its GTID event in the file. */
  readonly offset: number;
  /** Bytes of all its events. */
  readonly length: number;
  /** `UUID:NUMBER` or `UUID:TAG:NUMBER`. */
  readonly gtid: string;
  /** Whether it leaves no trace if crash recovery finds it prepared, and not in the binary log. */
  readonly isAtomic: boolean;
}

const HEADER = 19;
const TYPE = { query: 2, gtid: 33, payload: 40 } as const;

/** An unsigned little-endian integer. @throws RangeError if the bytes end before it does */
function integer(bytes: Uint8Array, at: number, length: number): number {
  if (at + length > bytes.length) throw new RangeError('The binary log event is incomplete');
  return bytes.subarray(at, at + length).reduceRight((value, byte) => value * 256 + byte, 0);
}

const uuidOf = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0'))
    .join('')
    .replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');

/** @returns undefined unless the bytes begin with a whole GTID event that belongs at this offset */
export function decodeHead(offset: number, bytes: Uint8Array): TransactionHead | undefined {
  try {
    const size = integer(bytes, 9, 4);
    if (integer(bytes, 13, 4) !== (offset + size) % 2 ** 32) return undefined;
    const decode = bytes[4] === TYPE.gtid ? untagged : tagged;
    const isAtomic = beginsAtomically(bytes.subarray(size));
    return { offset, ...decode(bytes.subarray(HEADER, size)), isAtomic };
  } catch {
    return undefined;
  }
}

type Identity = Pick<TransactionHead, 'gtid' | 'length'>;

/** Bytes of a length-encoded integer, by its prefix. */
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

/** Statements that begin an InnoDB transaction, or change no data. */
const HARMLESS = /^(?:BEGIN|XA START |FLUSH |OPTIMIZE )/i;
/** MySQL 8.4 leaves the directory behind, so that the statement can never succeed again. */
const CREATES_DIRECTORY = /\bCREATE\s+(?:DATABASE|SCHEMA)\b/i;
const STATUS_VARIABLES = HEADER + 13;

function beginsAtomically(event: Uint8Array): boolean {
  // MySQL compresses only transactional changes.
  if (event[4] === TYPE.payload) return true;
  if (event[4] !== TYPE.query || event.length < STATUS_VARIABLES) return false;
  const end = STATUS_VARIABLES + integer(event, HEADER + 11, 2);
  const text = event.subarray(end + integer(event, HEADER + 8, 1) + 1, integer(event, 9, 4));
  const sql = String.fromCharCode(...text);
  if (HARMLESS.test(sql)) return true;
  return hasXid(event.subarray(STATUS_VARIABLES, end)) && !CREATES_DIRECTORY.test(sql);
}

const STATUS = { timeZone: 5, catalog: 6, invoker: 11, databases: 12, xid: 17 } as const;
/** Bytes of the other status variables that can precede the XID, by their code. */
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
