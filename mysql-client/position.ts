/** A replication position. Ordered by epoch, then by `n`, then by `tagged`. */
export interface Position {
  readonly epoch: number;
  /** The primary of that epoch. */
  readonly serverUuid: string;
  /** The transaction's number in `serverUuid:n`, its GTID. */
  readonly n: number;
  /**
   * A lower bound on the number of transactions of `serverUuid` with a tagged GTID; absent means 0.
   * They do not advance `n`. Members apply transactions in commit order, so a count identifies them.
   */
  readonly tagged?: number;
}

/** Before every write. */
export const LOWEST: Position = { epoch: 0, serverUuid: '', n: 0 };

/** @returns negative when a precedes b, 0 when they are equal, positive when a follows b */
export const comparePositions = (a: Position, b: Position): number =>
  a.epoch - b.epoch || a.n - b.n || (a.tagged ?? 0) - (b.tagged ?? 0);

/** Sets {@link Position.tagged}. */
export const withTagged = (position: Position, tagged: number): Position =>
  tagged === 0 ? position : { ...position, tagged };

/** What a member that has this write has, as `WAIT_FOR_EXECUTED_GTID_SET` takes it. */
export const gtidOf = ({ serverUuid, n }: Position): string =>
  n === 0 ? '' : `${serverUuid}:${n}`;

/**
 * The highest number that one server has in a GTID set.
 * @param set as MySQL writes it: `uuid:1-5:7,\nuuid:1-3:tag:1-2`; numbers with a tag are left out
 * @returns 0 when the server has none
 */
export function highestNumber(set: string, serverUuid: string): number {
  const numbers = new RegExp(`(?:^|,\\s*)${serverUuid}((?::[\\d-]+)*)`, 'i').exec(set)?.[1] ?? '';
  return Number(numbers.split(/[:-]/).at(-1));
}

/** Ranges of transaction numbers, both ends included, by tag. */
export type TaggedRanges = ReadonlyMap<string, readonly (readonly [first: number, last: number])[]>;

/**
 * The transactions with a tagged GTID that one server has in a GTID set.
 * @param set as for {@link highestNumber}
 */
export function taggedRanges(set: string, serverUuid: string): TaggedRanges {
  const own = new RegExp(`(?:^|,\\s*)${serverUuid}(:[^,]*)`, 'i').exec(set)?.[1] ?? '';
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
