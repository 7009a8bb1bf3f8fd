import { randomFrom } from '../../../common/values/random.ts';

/** One request of a load. */
export interface TrafficRequest {
  readonly method: 'GET' | 'POST' | 'PUT';
  /** The URL path, including the query string. */
  readonly path: string;
  /** JSON on one line. */
  readonly body?: string;
}

/** The requests of a load. They are sent in order, in a loop. */
export type Traffic = readonly [TrafficRequest, ...TrafficRequest[]];

export const get = (path: string): TrafficRequest => ({ method: 'GET', path });

/**
 * Converts a list of requests to the non-empty type {@link Traffic}.
 * @throws RangeError if the list is empty
 */
export function trafficOf([first, ...rest]: readonly TrafficRequest[]): Traffic {
  if (first === undefined) throw new RangeError('A load needs at least one request.');
  return [first, ...rest];
}

/** Describes a mix of reads and writes. */
interface Mix {
  readonly pages: readonly string[];
  readonly writes: readonly TrafficRequest[];
  /** The fraction of requests that are writes, from 0 to 1. */
  readonly writeShare: number;
  readonly count: number;
  readonly seed: number;
}

/**
 * Generates random requests. The n-th page is requested 1/n as often as the first, as is usual for
 * web pages (Zipf's law; Breslau et al., 1999).
 */
export function mixed({ pages, writes, writeShare, count, seed }: Mix): Traffic {
  const random = randomFrom(seed);
  let sum = 0;
  const sums = pages.map((_, index) => (sum += 1 / (index + 1)));
  return trafficOf(
    Array.from({ length: count }, (): TrafficRequest => {
      if (random() < writeShare && writes.length > 0) {
        const write = writes[Math.floor(random() * writes.length)];
        if (write !== undefined) return write;
      }
      const point = random() * sum;
      return get(pages[sums.findIndex((reached) => reached > point)] ?? '/');
    }),
  );
}
