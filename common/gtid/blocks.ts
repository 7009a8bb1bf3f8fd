import { memoize } from '../async/memoize.ts';
import { type GtidSet, type Interval, difference, merge, readSet, sumOf, writeSet } from './map.ts';

/*
 * MySQL never forgets a GTID tag, so a GTID set can have tens of thousands of `UUID:TAG` keys. Few
 * keys change between two polls. A Map would take ten times as much memory as the set's text, so
 * the set is kept as blocks of text. A hash of the tag decides where a block starts
 * (content-defined chunking). Similar sets therefore share most blocks, and an operation parses
 * only the blocks that differ.
 */

/**
 * A slice of a GTID set: consecutive keys (`UUID` or `UUID:TAG`) of one server, with their
 * intervals.
 */
interface Block {
  readonly id: number;
  /** The block's contents, as the text of a valid GTID set. */
  readonly text: string;
  readonly isCanonical: boolean;
  readonly firstKey: string;
  readonly lastKey: string;
  /** `size` is the number of keys, and `count` is the number of transactions. */
  readonly size: number;
  readonly count: number;
}

type Entry = [key: string, intervals: readonly Interval[]];

const UUID_LENGTH = 36;
const COLON = ':'.codePointAt(0) ?? 0;
/** A block has 2^BLOCK_BITS keys on average. */
const BLOCK_BITS = 6;

const entriesOf = memoize(600_000, readSet);

let lastId = 0;

const blockOf = memoize(3_000_000, (text): Block => {
  const set = entriesOf(text);
  const keys = [...set.keys()];
  lastId += 1;
  return {
    id: lastId,
    text,
    isCanonical: writeSet(set) === text,
    firstKey: keys[0] ?? '',
    lastKey: keys.at(-1) ?? '',
    size: set.size,
    count: sumOf(set),
  };
});

/**
 * Caches parsed blocks of GTID text, because the next poll of a member usually returns the same
 * blocks. The key is a block's first `UUID:TAG`, and only the latest block is kept for each key.
 */
const latest = new Map<string, Block>();
/**
 * Caches the results of block subtractions, keyed by block IDs, because each poll repeats the same
 * subtractions.
 */
const differences = new Map<string, readonly Block[]>();
const MOST_REMEMBERED = 5000;

function remember<T>(cache: Map<string, T>, key: string, value: T): T {
  if (cache.size >= MOST_REMEMBERED) cache.clear();
  cache.set(key, value);
  return value;
}

/** Returns the offset of the next colon that starts a block, or the text's length if none does. */
function nextBoundary(text: string, from: number): number {
  let colon = text.indexOf(':', from);
  if (colon < 0) return text.length;
  let hash = 0;
  for (let at = colon + 1; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    hash = Math.imul(hash ^ code, 0x9e_37_79_b1);
    if (code !== COLON) continue;
    // Split only before a tag, not before an interval. A tag starts with a letter or '_', which
    // follow ':' in ASCII. An interval starts with a digit, which precedes ':'.
    if (hash >>> (32 - BLOCK_BITS) === 0 && text.charCodeAt(colon + 1) > COLON) return colon;
    colon = at;
    hash = 0;
  }
  return text.length;
}

function blockAt(text: string, from: number): Block {
  const uuid = text.slice(0, UUID_LENGTH);
  // Try the cached block first: comparing strings is much faster than scanning for a boundary.
  const guess = latest.get(uuid + text.slice(from, text.indexOf(':', from + 1)));
  if (guess !== undefined) {
    const end = from + guess.text.length - UUID_LENGTH;
    if (uuid + text.slice(from, end) === guess.text && nextBoundary(text, end) === end)
      return guess;
  }
  const block = blockOf(uuid + text.slice(from, nextBoundary(text, from + 1)));
  return remember(latest, block.firstKey, block);
}

/**
 * Memoized, because only the primary's part of a set changes between two polls.
 * @param text the part of a set that belongs to one server
 */
const splitServer = memoize(1_500_000, (text): readonly Block[] => {
  const blocks: Block[] = [];
  let from = UUID_LENGTH;
  do {
    const block = blockAt(text, from);
    blocks.push(block);
    from += block.text.length - UUID_LENGTH;
  } while (from < text.length);
  return blocks;
});

function split(text: string): readonly Block[] {
  const blocks: Block[] = [];
  for (const part of text.split(',').map((one) => one.trim()))
    if (part !== '') for (const block of splitServer(part)) blocks.push(block);
  return blocks;
}

/** A large GTID set. Its blocks are sorted, and no key is in two of them. Immutable. */
export class BlockSet implements GtidSet {
  readonly size: number;
  readonly #blocks: readonly Block[];

  private constructor(blocks: readonly Block[]) {
    this.#blocks = blocks;
    this.size = blocks.reduce((sum, { size }) => sum + size, 0);
  }

  /** @throws Error that names the invalid part of the text */
  static parse(text: string): BlockSet {
    const blocks = split(text);
    const isCanonical = blocks.every(
      (block, index) => block.isCanonical && (blocks[index - 1]?.lastKey ?? '') < block.firstKey,
    );
    return new BlockSet(isCanonical ? blocks : split(writeSet(readSet(text))));
  }

  /** The canonical text. */
  get text(): string {
    const pieces = this.#blocks.map(({ text }, index) => {
      const previous = this.#blocks[index - 1]?.text;
      if (previous === undefined) return text;
      return previous.startsWith(text.slice(0, UUID_LENGTH)) ? text.slice(UUID_LENGTH) : `,${text}`;
    });
    return pieces.join('');
  }

  /** The number of transactions. */
  get count(): number {
    return this.#blocks.reduce((sum, { count }) => sum + count, 0);
  }

  /** @param uuid a `server_uuid` in lowercase */
  ofServer(uuid: string): BlockSet {
    return new BlockSet(this.#blocks.filter(({ text }) => text.startsWith(`${uuid}:`)));
  }

  static from(set: GtidSet): BlockSet {
    return set instanceof BlockSet ? set : BlockSet.parse(writeSet(set));
  }

  /** Every transaction that is not in the other set. */
  subtract(other: BlockSet): BlockSet {
    return new BlockSet(this.#notIn(other).flatMap((block) => other.#missingOf(block)));
  }

  isWithin(other: BlockSet): boolean {
    return this.#notIn(other).every((block) => other.#missingOf(block).length === 0);
  }

  /** Omits the blocks that both sets begin or end with, which in two similar sets are nearly all. */
  #notIn(other: BlockSet): readonly Block[] {
    const [own, others] = [this.#blocks, other.#blocks];
    const shift = others.length - own.length;
    let start = 0;
    let end = own.length;
    while (start < end && own[start] === others[start]) start += 1;
    while (start < end && own[end - 1] === others[end - 1 + shift]) end -= 1;
    return own.slice(start, end);
  }

  /** The transactions of a block that this set lacks. */
  #missingOf(block: Block): readonly Block[] {
    const start = this.#indexOf(block.firstKey);
    if (this.#blocks[start]?.text === block.text) return [];
    const overlapping = this.#blocks
      .slice(start, this.#indexOf(block.lastKey) + 1)
      .filter(({ firstKey, lastKey }) => firstKey <= block.lastKey && block.firstKey <= lastKey);
    if (overlapping.length === 0) return [block];
    const key = [block, ...overlapping].map(({ id }) => id).join();
    const known = differences.get(key);
    if (known !== undefined) return known;
    const missing = difference(entriesOf(block.text), new BlockSet(overlapping));
    return remember(differences, key, split(writeSet(missing)));
  }

  /**
   * Returns the union of this set and `other`. Only the blocks that receive keys from `other` are
   * rebuilt.
   */
  add(other: GtidSet): BlockSet {
    if (other.size === 0) return this;
    if (this.size === 0) return BlockSet.from(other);
    const byBlock = Map.groupBy(other, ([key]) => this.#blocks[this.#indexOf(key)]);
    return new BlockSet(
      this.#blocks.flatMap((block) => {
        const added = byBlock.get(block);
        if (added === undefined) return block;
        return split(writeSet(merge(entriesOf(block.text), new Map(added))));
      }),
    );
  }

  /** Returns the index of the last block that starts at or before a key, or 0 if there is none. */
  #indexOf(key: string): number {
    let low = 0;
    let high = this.#blocks.length - 1;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if ((this.#blocks[middle]?.firstKey ?? '') <= key) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  get(key: string): readonly Interval[] | undefined {
    return entriesOf(this.#blocks[this.#indexOf(key)]?.text ?? '').get(key);
  }

  has(key: string): boolean {
    return this.get(key) !== undefined;
  }

  *entries(): MapIterator<Entry> {
    for (const { text } of this.#blocks) yield* entriesOf(text);
  }

  keys(): MapIterator<string> {
    return this.entries().map(([key]) => key);
  }

  values(): MapIterator<readonly Interval[]> {
    return this.entries().map(([, intervals]) => intervals);
  }

  forEach(visit: (intervals: readonly Interval[], key: string, set: GtidSet) => void): void {
    for (const [key, intervals] of this) visit(intervals, key, this);
  }

  [Symbol.iterator](): MapIterator<Entry> {
    return this.entries();
  }
}
