/** A replication position. Ordered by epoch, then by `n`, then by `tagged`. */
export interface Position {
  readonly epoch: number;
  /** The `server_uuid` of the member that was primary in `epoch`. */
  readonly serverUuid: string;
  /** The transaction number: the `n` in the GTID `serverUuid:n`. */
  readonly n: number;
  /**
   * A lower bound on the number of transactions of `serverUuid` with a tagged GTID; absent means 0.
   * Tagged transactions do not advance `n`, so they are counted here. All members apply
   * transactions in commit order, so two members with the same count have the same tagged
   * transactions.
   */
  readonly tagged?: number;
}

/** A position that precedes every write. */
export const LOWEST: Position = { epoch: 0, serverUuid: '', n: 0 };

/** @returns negative when a precedes b, 0 when they are equal, positive when a follows b */
export const comparePositions = (a: Position, b: Position): number =>
  a.epoch - b.epoch || a.n - b.n || (a.tagged ?? 0) - (b.tagged ?? 0);

/** Sets {@link Position.tagged}. */
export const withTagged = (position: Position, tagged: number): Position =>
  tagged === 0 ? position : { ...position, tagged };

/** The position's GTID, for `WAIT_FOR_EXECUTED_GTID_SET`. Empty before the first write. */
export const gtidOf = ({ serverUuid, n }: Position): string =>
  n === 0 ? '' : `${serverUuid}:${n}`;

/**
 * Returns the highest transaction number of one server UUID in a GTID set, ignoring tagged GTIDs.
 * @param set a GTID set in MySQL's text format, such as `uuid:1-5:7,uuid:1-3:tag:1-2`; a newline
 * may follow a comma
 * @returns 0 if the set has no untagged GTID of that server
 */
export function highestNumber(set: string, serverUuid: string): number {
  const numbers = /^(?::[\d-]+)*/.exec(partOf(set, serverUuid))?.[0] ?? '';
  return Number(numbers.split(/[:-]/).at(-1));
}

/** Returns the text that follows a server's UUID in a GTID set. */
const partOf = (set: string, serverUuid: string): string =>
  set
    .split(',')
    .map((part) => part.trim())
    .find(
      (part) =>
        part.slice(0, serverUuid.length + 1).toLowerCase() === `${serverUuid.toLowerCase()}:`,
    )
    ?.slice(serverUuid.length) ?? '';

/** Ranges of transaction numbers, both ends included, by tag. */
export type TaggedRanges = ReadonlyMap<string, readonly (readonly [first: number, last: number])[]>;

/**
 * Extracts the tagged GTIDs of one server UUID from a GTID set.
 * @param set a GTID set in MySQL's text format (see {@link highestNumber})
 */
export function taggedRanges(set: string, serverUuid: string): TaggedRanges {
  const own = partOf(set, serverUuid);
  const byTag = new Map<string, (readonly [number, number])[]>();
  for (const [, tag = '', numbers = ''] of own.matchAll(/:([a-z_]\w*):(\d[\d:-]*\d|\d)(?=:|$)/gi)) {
    const ranges = numbers.split(':').map((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      return [first, last] as const;
    });
    byTag.set(tag, ranges);
  }
  return byTag;
}

/** The number of transactions in the ranges. */
export const countTagged = (ranges: TaggedRanges): number =>
  [...ranges.values()].flat().reduce((sum, [first, last]) => sum + last - first + 1, 0);

const DASH = 0x2d;
const ZERO = 0x30;
const COLON = 0x3a;

/** Memoizes the last count. Untagged transactions do not change the tagged part of a GTID set. */
let lastCounted = { text: '', count: 0 };

/**
 * Counts the tagged GTIDs of one server UUID in a GTID set. Allocates no memory per tag, because
 * this runs on the read path, and a set can have tens of thousands of tags.
 * @param set a GTID set in MySQL's text format (see {@link highestNumber})
 */
export function countTaggedIn(set: string, serverUuid: string): number {
  const own = partOf(set, serverUuid);
  const start = own.search(/[a-z_]/i);
  if (start < 0) return 0;
  const text = own.slice(start);
  if (text !== lastCounted.text) lastCounted = { text, count: countIn(text) };
  return lastCounted.count;
}

/**
 * Counts the transactions in the tagged part of a GTID set.
 * @param text tags, each followed by its ranges, such as `a:1-5:7:b:3`
 */
function countIn(text: string): number {
  let sum = 0;
  let first = 0;
  let number = 0;
  let isTag = false;
  for (let at = 0; at <= text.length; at += 1) {
    const code = at < text.length ? text.charCodeAt(at) : COLON;
    if (code === COLON) {
      if (!isTag) sum += first === 0 ? 1 : number - first + 1;
      first = 0;
      number = 0;
      isTag = false;
    } else if (isTag || code > COLON) {
      isTag = true;
    } else if (code === DASH) {
      first = number;
      number = 0;
    } else {
      number = number * 10 + code - ZERO;
    }
  }
  return sum;
}

/**
 * Whether a GTID set has the transaction `serverUuid:tag:number`.
 * @param set a GTID set in MySQL's text format (see {@link highestNumber})
 */
export function hasTagged(set: string, serverUuid: string, tag: string, number: number): boolean {
  const own = partOf(set, serverUuid);
  const at = own.indexOf(`:${tag}:`);
  if (at < 0) return false;
  const [entry = ''] = /^:\w+(?::[\d-]+)+/.exec(own.slice(at)) ?? [];
  const ranges = taggedRanges(serverUuid + entry, serverUuid).get(tag) ?? [];
  return ranges.some(([first, last]) => first <= number && number <= last);
}
