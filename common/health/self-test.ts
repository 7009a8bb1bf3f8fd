import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { Agent, get, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import type { Endpoint } from '../mysql/members.ts';

/* The self-tests of nginx, Koa and the gateway. See docs/internals/partial-failures.md. */

/** Reports whether the process can do its job, without causing load on the next layer. */
export const SELF_TEST_PATH = '/selftest';
/** Reads from MySQL through the process. The response contains no data. */
export const TEST_READ_PATH = '/selftest/read';

/** The timeout of a self-test, ms. */
export const SELF_TEST_MS = 1000;
/** The timeout of a test read, ms. */
export const TEST_READ_MS = 3000;

/** What a process reports about itself. */
export interface SelfReport {
  /** False if clients are better served by another process. */
  readonly canServe: boolean;
  /** The cause, worded to follow the process's name, as in "web-0 cannot reach Redis". */
  readonly problem?: string;
}

/** The result of a self-test that the process responded to. */
export interface SelfTest extends SelfReport {
  /** The response time, excluding any wait for the next layer, ms. */
  readonly ms: number;
}

/** Tells a process to leave service, or to return to it. */
export type Verdict = 'withdraw' | 'return';

export const VERDICT_HEADER = 'x-holdfast-verdict';

/**
 * The value of {@link VERDICT_HEADER}. It authenticates the sender, and permits nothing else.
 * @param servicePassword the MySQL password that the receiver uses for shard 0
 */
export const signedVerdict = (verdict: Verdict, servicePassword: string): string =>
  createHash('sha256').update(`holdfast ${verdict}:${servicePassword}`).digest('hex');

export interface TimedResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
  readonly ms: number;
}

/** A process to test. Without an agent, each request has a connection of its own. */
export interface Target extends Endpoint {
  readonly agent?: Agent;
}

/** Keeps a connection open until the signal aborts. An open one would delay a graceful shutdown. */
export function keptAlive(endpoint: Endpoint, signal: AbortSignal): Target {
  const agent = new Agent({ keepAlive: true });
  signal.addEventListener('abort', () => agent.destroy());
  return { ...endpoint, agent };
}

/**
 * Sends a GET request.
 * @throws Error if there is no complete response in time
 */
export async function timedGet(
  target: Target & { readonly path: string; readonly headers?: Readonly<Record<string, string>> },
  timeoutMs: number = SELF_TEST_MS,
): Promise<TimedResponse> {
  const sentAt = performance.now();
  const request = get({ agent: false, ...target }).on('error', () => undefined);
  using _timer = setTimeout(() => request.destroy(new Error('timed out')), timeoutMs);
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const body = await text(response);
  const { statusCode: status = 0, headers } = response;
  return { status, headers, body, ms: performance.now() - sentAt };
}

/**
 * Runs the self-test of Koa or the gateway.
 * @param signed the result of {@link signedVerdict}, if there is a verdict to deliver
 * @throws Error if the process does not respond in time
 */
export async function requestSelfTest(target: Target, signed?: string): Promise<SelfTest> {
  const headers = signed === undefined ? {} : { [VERDICT_HEADER]: signed };
  const { body, ms } = await timedGet({ ...target, path: SELF_TEST_PATH, headers });
  return { ...(JSON.parse(body) as SelfReport), ms };
}
