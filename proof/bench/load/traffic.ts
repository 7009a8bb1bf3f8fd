import { randomFrom } from '../../../common/values/random.ts';

/** One request of a load. */
export interface Asked {
  readonly method: 'GET' | 'POST' | 'PUT';
  /** With the query. */
  readonly path: string;
  /** JSON on one line. */
  readonly body?: string;
}

/** The requests of a load, again and again from the first to the last. */
export type Traffic = readonly [Asked, ...Asked[]];

export const get = (path: string): Asked => ({ method: 'GET', path });

/** @throws RangeError when there are none */
export function trafficOf([first, ...rest]: readonly Asked[]): Traffic {
  if (first === undefined) throw new RangeError('A load needs at least one request.');
  return [first, ...rest];
}

/** Reads and writes. */
interface Mix {
  readonly pages: readonly string[];
  readonly writes: readonly Asked[];
  /** Of all requests, 0 to 1. */
  readonly writeShare: number;
  readonly count: number;
  readonly seed: number;
}

/**
 * Random requests. The first page is the most popular; the n-th is asked for 1/n as often, as is
 * usual for web pages (Zipf's law; Breslau et al., 1999).
 */
export function mixed({ pages, writes, writeShare, count, seed }: Mix): Traffic {
  const random = randomFrom(seed);
  let sum = 0;
  const sums = pages.map((_, index) => (sum += 1 / (index + 1)));
  return trafficOf(
    Array.from({ length: count }, (): Asked => {
      if (random() < writeShare && writes.length > 0) {
        const write = writes[Math.floor(random() * writes.length)];
        if (write !== undefined) return write;
      }
      const point = random() * sum;
      return get(pages[sums.findIndex((reached) => reached > point)] ?? '/');
    }),
  );
}
