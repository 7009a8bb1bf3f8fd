/* GTID sets as plain maps, processed key by key. Other code should use the API in set.ts. */

/** Transaction numbers `first` to `last`, both included. */
export interface Interval {
  readonly first: number;
  readonly last: number;
}

/**
 * A set of GTIDs. A key is a lowercase `UUID`, or `UUID:TAG` for tagged transactions (since MySQL
 * 8.3). A key's intervals are sorted, and neither overlapping nor adjacent.
 */
export type GtidSet = ReadonlyMap<string, readonly Interval[]>;

const UUID = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/;
const TAG = /^[a-z_][a-z0-9_]{0,31}$/;
const NUMBERS = /^(\d+)(?:-(\d+))?$/;

const COLON = ':'.codePointAt(0) ?? 0;

/**
 * Tests the intervals in the text of a GTID set, until one fails.
 * @param test gets an empty `tag` for untagged transactions
 * @throws Error that names the invalid part of the text
 */
export function everyInterval(
  text: string,
  test: (uuid: string, tag: string, interval: Interval) => boolean,
): boolean {
  for (const part of text.toLowerCase().replaceAll(/\s/g, '').split(',')) {
    if (part === '') continue;
    const pieces = part.split(':');
    const uuid = pieces.shift() ?? '';
    if (!UUID.test(uuid) || pieces.length === 0)
      throw new Error(`Reading a GTID set: expected UUID:NUMBERS, not ${JSON.stringify(part)}`);
    let tag = '';
    for (const piece of pieces) {
      // Digits precede the colon in ASCII, and the first character of a tag follows it.
      if (piece.charCodeAt(0) > COLON && TAG.test(piece)) tag = piece;
      else if (!test(uuid, tag, readInterval(piece))) return false;
    }
  }
  return true;
}

export const keyOf = (uuid: string, tag: string): string => (tag === '' ? uuid : `${uuid}:${tag}`);

/**
 * Parses the union of GTID sets. Intervals that continue each other are joined at once, so the
 * sets of consecutive binary logs need no more memory than one.
 * @throws Error that names the invalid part of a text
 */
export function readSets(texts: readonly string[]): GtidSet {
  const servers = new Map<string, Map<string, Interval[]>>();
  const add = (uuid: string, tag: string, next: Interval): true => {
    let tags = servers.get(uuid);
    if (tags === undefined) servers.set(uuid, (tags = new Map<string, Interval[]>()));
    const intervals = tags.get(tag);
    const before = intervals?.at(-1);
    if (intervals === undefined) tags.set(tag, [next]);
    else if (before?.last !== next.first - 1) intervals.push(next);
    else intervals[intervals.length - 1] = { first: before.first, last: next.last };
    return true;
  };
  for (const text of texts) everyInterval(text, add);
  const set = new Map<string, Interval[]>();
  for (const [uuid, tags] of servers)
    for (const [tag, intervals] of tags) set.set(keyOf(uuid, tag), intervals);
  return normalised(set);
}

/**
 * Parses the text of a GTID set.
 * @throws Error that names the invalid part of the text
 */
export const readSet = (text: string): GtidSet => readSets([text]);

function readInterval(piece: string): Interval {
  const match = NUMBERS.exec(piece);
  const from = match?.[1];
  const first = Number(from);
  const last = Number(match?.[2] ?? from);
  if (first >= 1 && last >= first && Number.isSafeInteger(last)) return { first, last };
  const wanted =
    from === undefined
      ? 'expected a number, FIRST-LAST or a tag, not'
      : 'no range from 1 up to 2^53 is';
  throw new Error(`Reading a GTID set: ${wanted} ${JSON.stringify(piece)}`);
}

/** Sorts intervals, and merges adjacent or overlapping ones. */
function joined(intervals: readonly Interval[]): readonly Interval[] {
  if (
    intervals.every(
      ({ first }, index) => index === 0 || first > (intervals[index - 1]?.last ?? 0) + 1,
    )
  )
    return intervals;
  const result: Interval[] = [];
  for (const next of [...intervals].sort((a, b) => a.first - b.first)) {
    const before = result.at(-1);
    if (before === undefined || next.first > before.last + 1) result.push(next);
    else
      result[result.length - 1] = { first: before.first, last: Math.max(before.last, next.last) };
  }
  return result;
}

/** Sorts keys and intervals, and drops keys without an interval. */
function normalised(set: ReadonlyMap<string, readonly Interval[]>): GtidSet {
  const result = new Map<string, readonly Interval[]>();
  for (const key of [...set.keys()].sort()) {
    const intervals = joined(set.get(key) ?? []);
    if (intervals.length > 0) result.set(key, intervals);
  }
  return result;
}

/** The canonical text: sorted, in lower case, without line breaks. */
export function writeSet(set: GtidSet): string {
  const sources = new Map<string, string[]>();
  for (const [key, intervals] of [...set].sort(([a], [b]) => (a < b ? -1 : 1))) {
    const [uuid = '', tag] = key.split(':');
    const pieces = sources.getOrInsertComputed(uuid, () => [uuid]);
    if (tag !== undefined) pieces.push(tag);
    for (const { first, last } of intervals)
      pieces.push(first === last ? `${first}` : `${first}-${last}`);
  }
  return [...sources.values()].map((pieces) => pieces.join(':')).join(',');
}

/** How many transactions a set holds, counted key by key. */
export const sumOf = (set: GtidSet): number =>
  [...set.values()].flat().reduce((sum, { first, last }) => sum + last - first + 1, 0);

/** Returns the union of the sets. */
export function merge(...sets: readonly GtidSet[]): GtidSet {
  const all = new Map<string, readonly Interval[]>();
  for (const set of sets)
    for (const [key, intervals] of set) all.set(key, all.get(key)?.concat(intervals) ?? intervals);
  return normalised(all);
}

/** Every transaction of `from` that is not in `what`. */
export function difference(from: GtidSet, what: GtidSet): GtidSet {
  const rest = new Map<string, readonly Interval[]>();
  for (const [key, intervals] of from) {
    const holes = what.get(key) ?? [];
    const left =
      holes.length === 0 ? intervals : intervals.flatMap((interval) => cut(interval, holes));
    if (left.length > 0) rest.set(key, left);
  }
  return rest;
}

function cut(interval: Interval, holes: readonly Interval[]): readonly Interval[] {
  const parts: Interval[] = [];
  let first = interval.first;
  for (const hole of holes) {
    if (hole.last < first || hole.first > interval.last) continue;
    if (hole.first > first) parts.push({ first, last: hole.first - 1 });
    first = hole.last + 1;
  }
  return first <= interval.last ? [...parts, { first, last: interval.last }] : parts;
}
