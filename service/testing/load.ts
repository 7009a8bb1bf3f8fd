import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ask } from './http.ts';

/** What became of a load. */
export interface LoadResult {
  /** Addresses of properties whose POST was answered with 201. */
  readonly acknowledged: readonly string[];
  /** Every answer that was none of the expected ones, and every broken connection. */
  readonly failures: readonly string[];
  readonly reads: number;
  /** Answers that said that they may be older. */
  readonly olderReads: number;
  /** Milliseconds. */
  readonly slowestWrite: number;
}

export interface LoadSize {
  /** They add properties with addresses of their own. */
  readonly writers: number;
  /** They read the list. */
  readonly readers: number;
  /** Between an answer and the next question. Without a pause the load would fill all cores. */
  readonly pauseMs?: number;
}

/**
 * Clients that each wait for one answer before they ask anew, without retries.
 * @param urls asked in turn
 * @returns ends the load, waits for the last answers, and says how it went
 */
export function startLoad(
  urls: readonly string[],
  { writers, readers, pauseMs = 5 }: LoadSize,
): () => Promise<LoadResult> {
  const acknowledged: string[] = [];
  const failures: string[] = [];
  const over = new AbortController();
  let reads = 0;
  let olderReads = 0;
  let slowestWrite = 0;
  let turn = 0;
  const next = (): string => urls[turn++ % urls.length] ?? '';

  const write = async (): Promise<void> => {
    const address = `load ${randomUUID()}`;
    const request = { method: 'POST', body: { address } };
    const { status, body, ms } = await ask(next(), '/api/property', request);
    slowestWrite = Math.max(slowestWrite, ms);
    if (status === 201) acknowledged.push(address);
    else failures.push(`POST ${status} after ${Math.round(ms)} ms: ${body}`);
  };
  const read = async (): Promise<void> => {
    const path = `/api/property?limit=${1 + (reads % 50)}`;
    const { status, body, ms, headers } = await ask(next(), path);
    reads += 1;
    if (headers['x-freshness'] !== undefined) olderReads += 1;
    if (status !== 200) failures.push(`GET ${status} after ${Math.round(ms)} ms: ${body}`);
  };
  const repeat = async (once: () => Promise<void>): Promise<void> => {
    while (!over.signal.aborted) {
      await once().catch((error: unknown) => void failures.push(String(error)));
      await sleep(pauseMs);
    }
  };
  const loops = [
    ...Array.from({ length: writers }, () => repeat(write)),
    ...Array.from({ length: readers }, () => repeat(read)),
  ];
  return async () => {
    over.abort();
    await Promise.all(loops);
    return { acknowledged, failures, reads, olderReads, slowestWrite };
  };
}
