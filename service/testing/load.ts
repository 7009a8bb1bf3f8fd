import { randomUUID } from 'node:crypto';
import { Clients } from '../../testing/harness/clients.ts';
import { ask } from './http.ts';

/** The results of a load run. */
export interface LoadResult {
  /** The `address` of each property whose POST returned 201. */
  readonly acknowledged: readonly string[];
  /** Every unexpected response and every connection error. */
  readonly failures: readonly string[];
  readonly reads: number;
  /** The number of responses that were marked as possibly stale. */
  readonly olderReads: number;
  /** Maximum write latency in milliseconds. */
  readonly slowestWrite: number;
}

export interface LoadSize {
  /** The number of clients that create properties, each with a unique address. */
  readonly writers: number;
  /** The number of clients that read the list. */
  readonly readers: number;
  /** Delay between a response and the next request. Without it, the load would saturate the CPU. */
  readonly pauseMs?: number;
}

/**
 * Starts closed-loop clients: each waits for a response before its next request, and never retries.
 * @param urls used in round-robin order
 * @returns a function that stops the load, waits for requests in flight, and returns the results
 */
export function startLoad(
  urls: readonly string[],
  { writers, readers, pauseMs = 5 }: LoadSize,
): () => Promise<LoadResult> {
  const clients = new Clients<string>();
  const failures: string[] = [];
  let reads = 0;
  let olderReads = 0;
  let slowestWrite = 0;
  let turn = 0;
  const next = (): string => urls[turn++ % urls.length] ?? '';

  const write = async (): Promise<string | undefined> => {
    const address = `load ${randomUUID()}`;
    const request = { method: 'POST', body: { address } };
    const { status, body, ms } = await ask(next(), '/api/property', request);
    slowestWrite = Math.max(slowestWrite, ms);
    if (status === 201) return address;
    failures.push(`POST ${status} after ${Math.round(ms)} ms: ${body}`);
    return undefined;
  };
  const read = async (): Promise<void> => {
    const path = `/api/property?limit=${1 + (reads % 50)}`;
    const { status, body, ms, headers } = await ask(next(), path);
    reads += 1;
    if (headers['x-freshness'] !== undefined) olderReads += 1;
    if (status !== 200) failures.push(`GET ${status} after ${Math.round(ms)} ms: ${body}`);
  };
  const onError = (error: unknown): void => void failures.push(String(error));
  const pacing = { pauseMs, errorPauseMs: pauseMs, onError };
  for (let writer = 0; writer < writers; writer += 1) clients.add(pacing, write);
  for (let reader = 0; reader < readers; reader += 1) clients.add(pacing, read);
  return async () => {
    await clients.stop();
    return { acknowledged: clients.acknowledged, failures, reads, olderReads, slowestWrite };
  };
}
