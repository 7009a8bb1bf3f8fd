/*
 * The HTTP load generator for drills and the dashboard. `workload.ts` chooses each request,
 * `client.ts` sends it, and `requests.ts` computes the failure and latency statistics.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { HTTP } from '../../../common/names.ts';
import { actionOf, idIn, jsonIn, type RequestRecorder } from '../history/record-requests.ts';
import { Client, type LoadResponse, type Registry } from './client.ts';
import type { Requests, TimedRequest } from './requests.ts';
import { Workload, type PlannedRequest } from './workload.ts';

/** The number of clients, their request rate and their timeout. */
export interface LoadOptions {
  readonly writers: number;
  readonly readers: number;
  /** The number of clients that compete to write the same few rows. */
  readonly contenders: number;
  /** A client's mean pause between a response and its next request. */
  readonly writePauseMs: number;
  readonly readPauseMs: number;
  /**
   * The request timeout. It exceeds all of the service's timeouts, so that a client receives the
   * service's error response instead of timing out.
   */
  readonly timeoutMs: number;
}

/** About 240 writes and 310 reads per second, which two cores can sustain alongside the servers. */
export const DRILL_LOAD: LoadOptions = {
  writers: 16,
  readers: 32,
  contenders: 4,
  writePauseMs: 60,
  readPauseMs: 100,
  timeoutMs: 20_000,
};

/**
 * A lighter load for Kubernetes, where the same cores also run a control plane, three nodes and two
 * operators.
 */
export const CLUSTER_LOAD: LoadOptions = {
  ...DRILL_LOAD,
  writers: 8,
  readers: 16,
  contenders: 2,
  writePauseMs: 150,
  readPauseMs: 300,
};

/** Returns the same load with its pauses multiplied by `factor`. */
export const slowed = (load: LoadOptions, factor: number): LoadOptions => ({
  ...load,
  writePauseMs: load.writePauseMs * factor,
  readPauseMs: load.readPauseMs * factor,
});

/** The dependencies of a load. */
interface LoadContext {
  /** The service's addresses. Clients are distributed evenly across them. */
  readonly urls: readonly string[];
  /**
   * The bearer token to send with each request. The token is not recorded in the history ({@link
   * notes}).
   */
  readonly token?: string;
  /** The prefix of the `address` column in this load's rows. */
  readonly marker: string;
  /** The drill's clock, in milliseconds. */
  readonly now: () => number;
  /** Records every request and response in the history. */
  readonly notes: RequestRecorder;
  /** Called when a request has ended. */
  readonly onEnd?: (request: TimedRequest) => void;
  /** The source of numbers in [0, 1) for choosing requests. Defaults to `Math.random`. */
  readonly random?: () => number;
}

/** A load that is running. */
export interface Load {
  /**
   * Stops the clients, and waits for in-flight requests.
   * @returns all requests
   */
  readonly stop: () => Promise<Requests>;
  /** The number of requests that have finished so far. */
  readonly count: () => number;
}

/** Starts the clients. They never retry a request unless the workload repeats it. */
export function startLoad(context: LoadContext, options: LoadOptions): Load {
  const { marker, now, random, onEnd } = context;
  const workload = new Workload(marker, random);
  const all = [] as TimedRequest[];
  const startedMs = now();
  const stopping = new AbortController();
  let connections = 0;
  const registry: Registry = { now, nextConnection: () => (connections += 1) };
  const { writers, readers, contenders, writePauseMs, readPauseMs, timeoutMs } = options;
  const workers = [
    ...named('writer', writers).map((name) => ({
      name,
      pauseMs: writePauseMs,
      next: () => workload.write(),
    })),
    ...named('reader', readers).map((name) => ({
      name,
      pauseMs: readPauseMs,
      next: () => workload.read(),
    })),
    ...named('contender', contenders).map((name) => ({
      name,
      pauseMs: writePauseMs,
      next: () => workload.contend(name),
    })),
  ];
  const running = workers.map(async ({ name, pauseMs, next }, index) => {
    const client = new Client(rotated(context.urls, index), timeoutMs, registry);
    while (await paused(pauseMs, stopping.signal)) {
      const request = await send(next(), { context, client, workload, worker: name });
      all.push(request);
      onEnd?.(request);
    }
    client.close();
  });
  const stop = async (): Promise<Requests> => {
    const endedMs = now();
    stopping.abort();
    await Promise.all(running);
    return { startedMs, endedMs, all };
  };
  return { stop, count: () => all.length };
}

const named = (role: string, count: number): readonly string[] =>
  Array.from({ length: count }, (_, index) => `${role}-${index}`);

/** The addresses in the order in which a client prefers them. */
function rotated(urls: readonly string[], client: number): readonly string[] {
  const first = client % Math.max(1, urls.length);
  return [...urls.slice(first), ...urls.slice(0, first)];
}

/** Waits 0.5 to 1.5 times the pause. @returns false once the load stops */
async function paused(pauseMs: number, signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return false;
  return await sleep(pauseMs * (0.5 + Math.random()), true, { signal }).catch(() => false);
}

interface Sender {
  readonly context: LoadContext;
  readonly client: Client;
  readonly workload: Workload;
  readonly worker: string;
}

async function send(
  move: PlannedRequest,
  { context, client, workload, worker }: Sender,
): Promise<TimedRequest> {
  const { now, notes, token } = context;
  const startedMs = now();
  const note = notes(worker, move.request);
  const authorization = token === undefined ? {} : { authorization: `Bearer ${token}` };
  const headers = { ...move.request.headers, ...authorization };
  const response = await client.ask({ ...move.request, headers });
  note(response);
  const endedMs = now();
  workload.onResponse(worker, move, response);
  const { connection } = response;
  return {
    action: actionOf(move.request),
    worker,
    startedMs,
    endedMs,
    failure: failureOf(move, response),
    connection,
  };
}

/** Returns why a response counts as a failure, or null if it does not. */
function failureOf(
  { request: sent, expected }: PlannedRequest,
  response: LoadResponse,
): string | null {
  if (response.kind === 'broken') return response.reason;
  const { status, headers, text } = response;
  if (!expected.includes(status)) {
    const request = String(headers[HTTP.requestId] ?? 'without an id');
    const { detail = text } = (jsonIn(text) ?? {}) as { readonly detail?: unknown };
    return `HTTP ${status} ${String(detail).slice(0, 200)} (request ${request})`;
  }
  if (status === 204) return null;
  const body = jsonIn(text);
  if (body === undefined) return `HTTP ${status} with a body that is not JSON`;
  const lacksId = sent.method === 'POST' && idIn(body) === undefined;
  return lacksId ? `HTTP ${status} without an id` : null;
}
