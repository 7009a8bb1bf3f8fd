import { LOWEST, type Position } from '../../common/mysql-client/index.ts';
import { HTTP } from '../../common/names.ts';
import { SeenCookie } from '../http/headers.ts';

/**
 * Holds one replication position per shard. Extends `Position`, so that the HTTP code for
 * read-your-writes cookies and caching can pass the value along without knowing about shards.
 */
interface Positions extends Position {
  readonly byShard?: readonly (Position | undefined)[];
}

export const combined = (byShard: readonly (Position | undefined)[]): Positions => ({
  ...LOWEST,
  byShard,
});

/** The inverse of {@link combined}. */
export const byShard = (positions: Positions | undefined): readonly (Position | undefined)[] =>
  positions?.byShard ?? [];

export const onShard = (shard: number, position: Position): Positions =>
  combined([...Array.from({ length: shard }, () => undefined), position]);

/**
 * Returns a shard's read-your-writes cookie. Each shard has its own cookie, so that concurrent
 * writes to two shards do not overwrite each other's replication position.
 */
export const cookieOf = (secret: string, shard: number): SeenCookie =>
  new SeenCookie(secret, shard === 0 ? '' : `_${shard}`);

const NUMBERED = new RegExp(String.raw`${HTTP.seenCookie}_(\d{1,3})=`, 'g');

/** Presents the read-your-writes cookies of all shards as a single cookie. */
export class AllCookies {
  readonly #secret: string;
  readonly #shards: number;

  constructor(secret: string, shards: number) {
    this.#secret = secret;
    this.#shards = shards;
  }

  /**
   * Reads each shard's replication position from the cookies, including shards that this process
   * does not know yet.
   */
  read(header: string | undefined): Position | undefined {
    if (header === undefined) return undefined;
    const positions: (Position | undefined)[] = [];
    const named = header.matchAll(NUMBERED).map(([, shard]) => Number(shard));
    for (const shard of new Set([0, ...named.take(this.#shards)])) {
      const position = cookieOf(this.#secret, shard).read(header);
      if (position !== undefined) positions[shard] = position;
    }
    return combined(positions);
  }

  /**
   * Builds the read-your-writes cookie for the shard that handled a write.
   * @param position the write's replication position, wrapped by {@link onShard} to identify the
   * shard. An unwrapped position refers to shard 0
   */
  write(position: Position, isHttps: boolean): string {
    const all = byShard(position);
    return cookieOf(this.#secret, Math.max(0, all.length - 1)).write(
      all.at(-1) ?? position,
      isHttps,
    );
  }
}
