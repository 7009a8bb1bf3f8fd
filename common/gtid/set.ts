import { hash } from 'node:crypto';
import { memoize } from '../async/memoize.ts';
import { BlockSet } from './blocks.ts';
import {
  type GtidSet,
  type Interval,
  difference,
  everyInterval,
  keyOf,
  merge,
  readSet,
  readSets,
  sumOf,
  writeSet,
} from './map.ts';

export type { GtidSet, Interval };

export const EMPTY_GTID_SET: GtidSet = new Map();

/** A set that exceeds either limit is stored as a {@link BlockSet}. */
const SMALL = { characters: 2048, keys: 128 };

/** Memoized, because successive polls of the members often return the same sets. */
const parseSmall = memoize(32_000, readSet);

/**
 * Parses the text format of `@@gtid_executed`, such as `UUID:1-5:7:tag:1-3,UUID:…`. Line breaks are
 * allowed.
 * @throws Error that names the invalid part of the text
 */
export const parseGtidSet = (text: string): GtidSet =>
  text.length > SMALL.characters ? BlockSet.parse(text) : parseSmall(text);

/**
 * Parses the union of sets. For many sets this is much faster than {@link union}.
 * @throws Error that names the invalid part of a text
 */
export const parseUnion = (texts: readonly string[]): GtidSet =>
  parseGtidSet(writeSet(readSets(texts)));

/**
 * MySQL's text form: `UUID:1-5:7:tag:1-3,UUID:…`, without line breaks, sorted. The empty set is
 * ''.
 */
export const formatGtidSet = (set: GtidSet): string =>
  set instanceof BlockSet ? set.text : writeSet(set);

/** The maximum number of characters of a set to show in a message. */
const SHOWN = 500;

/** Formats a set for messages. A long set is truncated at an interval boundary. */
export function abbreviateGtidSet(set: GtidSet): string {
  const text = formatGtidSet(set);
  if (text.length <= SHOWN) return text;
  const [shown = ''] = /^.*:[\d-]+(?=[:,])/.exec(text.slice(0, SHOWN)) ?? [];
  const rest = count(set) - count(parseGtidSet(shown));
  // Use join(), which copies its parts. With concatenation, V8 would keep the whole GTID text in
  // memory.
  return [shown, 'and', rest, 'more'].join(' ');
}

/** A text that identifies a set and fits in a command-line argument: a long set is hashed. */
export function identifyGtidSet(set: GtidSet): string {
  const text = formatGtidSet(set);
  if (text.length <= SHOWN) return text;
  return `${count(set)}-${hash('sha256', text).slice(0, 8)}`;
}

/** Returns the transactions that are in any of the sets. */
export function union(...sets: readonly GtidSet[]): GtidSet {
  const large = sets.filter((set) => set instanceof BlockSet).sort((a, b) => b.count - a.count);
  const rest = merge(...sets.filter((set) => !(set instanceof BlockSet)));
  const [largest, ...others] = large;
  if (largest === undefined) return rest.size > SMALL.keys ? BlockSet.from(rest) : rest;
  let all = largest;
  for (const set of [...others, rest]) all = all.add(subtract(set, all));
  return all;
}

/** Every transaction of `from` that is not in `what`. */
export function subtract(from: GtidSet, what: GtidSet): GtidSet {
  if (from === what) return EMPTY_GTID_SET;
  if (!(from instanceof BlockSet)) return difference(from, what);
  const left = from.subtract(BlockSet.from(what));
  return left.size > SMALL.keys ? left : new Map(left);
}

/** Returns the transactions that are in both sets. */
export const intersection = (a: GtidSet, b: GtidSet): GtidSet => subtract(a, subtract(a, b));

/**
 * Returns the tagged and untagged transactions that originated on one server.
 * @param uuid its `server_uuid`
 */
export const ofServer = (set: GtidSet, uuid: string): GtidSet =>
  set instanceof BlockSet
    ? set.ofServer(uuid.toLowerCase())
    : new Map([...set].filter(([key]) => key.split(':')[0] === uuid.toLowerCase()));

/** Whether every transaction of `inner` is in `outer`. */
export function contains(outer: GtidSet, inner: GtidSet): boolean {
  if (inner === outer) return true;
  if (inner instanceof BlockSet) return inner.isWithin(BlockSet.from(outer));
  return inner.entries().every(([key, intervals]) => {
    const holders = outer.get(key) ?? [];
    return intervals.every(({ first, last }) =>
      holders.some((holder) => holder.first <= first && last <= holder.last),
    );
  });
}

/** Like {@link contains}, for a set that is not worth parsing: it stops at the first missing GTID. */
export const containsText = (outer: GtidSet, inner: string): boolean =>
  everyInterval(inner, (uuid, tag, { first, last }) => {
    const holders = outer.get(keyOf(uuid, tag)) ?? [];
    return holders.some((holder) => holder.first <= first && last <= holder.last);
  });

/** Whether the text of a set has a transaction of another set. See {@link containsText}. */
export const overlapsText = (set: GtidSet, text: string): boolean =>
  !everyInterval(text, (uuid, tag, { first, last }) =>
    (set.get(keyOf(uuid, tag)) ?? []).every((one) => one.last < first || last < one.first),
  );

/** Whether both hold the same transactions. */
export const sameGtidSet = (a: GtidSet, b: GtidSet): boolean => contains(a, b) && contains(b, a);

/** How many transactions the set holds. */
export const count = (set: GtidSet): number => (set instanceof BlockSet ? set.count : sumOf(set));

/**
 * Returns one server's highest untagged transaction number in the set, or 0 if there is none.
 * @param uuid the server's `server_uuid`
 */
export const highest = (set: GtidSet, uuid: string): number =>
  set.get(uuid.toLowerCase())?.at(-1)?.last ?? 0;
