import { setTimeout as sleep } from 'node:timers/promises';
import { HTTP } from '../../common/names.ts';
import { actionOf, idIn, jsonIn, type Notes } from '../history/notes.ts';
import { Client, type LoadResponse, type Registry } from './client.ts';
import type { Requests, TimedRequest } from './requests.ts';
import { Workload, type Move } from './workload.ts';

/** How much clients ask, and how patient they are. */
export interface LoadOptions {
  readonly writers: number;
  readonly readers: number;
  /** Clients that write the same few rows. */
  readonly contenders: number;
  /** Mean pause of a client after an answer. */
  readonly writePauseMs: number;
  readonly readPauseMs: number;
  /** Longer than any deadline of the service, so that its own answer is seen. */
  readonly timeoutMs: number;
}

/** About 240 writes and 310 reads a second: two cores have room for the servers beside it. */
export const DRILL_LOAD: LoadOptions = {
  writers: 16,
  readers: 32,
  contenders: 4,
  writePauseMs: 60,
  readPauseMs: 100,
  timeoutMs: 20_000,
};

/** On Kubernetes the same cores also carry a control plane, three nodes and two operators. */
export const CLUSTER_LOAD: LoadOptions = {
  ...DRILL_LOAD,
  writers: 8,
  readers: 16,
  contenders: 2,
  writePauseMs: 150,
  readPauseMs: 300,
};

/** The same clients with longer pauses. */
export const slowed = (load: LoadOptions, factor: number): LoadOptions => ({
  ...load,
  writePauseMs: load.writePauseMs * factor,
  readPauseMs: load.readPauseMs * factor,
});

/** What a load works with. */
interface LoadContext {
  /** Addresses of the service. Each is preferred by as many clients as the others. */
  readonly urls: readonly string[];
  /** Sent as a bearer token. It is not passed to {@link notes}. */
  readonly token?: string;
  /** What every address of the load's rows begins with. */
  readonly marker: string;
  /** The drill's clock, in milliseconds. */
  readonly now: () => number;
  /** Gets every request and its answer. */
  readonly notes: Notes;
  /** Called when a request has ended. */
  readonly onEnd?: (request: TimedRequest) => void;
  /** Numbers from 0 to below 1 that decide what is sent; default: `Math.random`. */
  readonly random?: () => number;
}

/** A load that is running. */
export interface Load {
  /** Waits for the requests that are under way. @returns all requests */
  readonly stop: () => Promise<Requests>;
  /** Requests that have ended so far. */
  readonly count: () => number;
}

/** Starts clients. None of them ever sends a request again by itself. */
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
  move: Move,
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
  workload.answered(worker, move, response);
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

/** Why an answer counts as a failure; null: it does not. */
function failureOf({ request: question, expected }: Move, response: LoadResponse): string | null {
  if (response.kind === 'broken') return response.reason;
  const { status, headers, text } = response;
  if (!expected.includes(status)) {
    const request = String(headers[HTTP.requestId] ?? 'without an id');
    return `HTTP ${status} ${text.slice(0, 200)} (request ${request})`;
  }
  if (status === 204) return null;
  const body = jsonIn(text);
  if (body === undefined) return `HTTP ${status} with a body that is not JSON`;
  const lacksId = question.method === 'POST' && idIn(body) === undefined;
  return lacksId ? `HTTP ${status} without an id` : null;
}
