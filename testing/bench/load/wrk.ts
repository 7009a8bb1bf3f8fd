import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { argvOf, run } from '../../../common/system/run.ts';
import { findWrk } from '../../../platform/local/programs/programs.ts';
import type { TestBed } from '../servers/test-bed.ts';
import type { LoadResult } from './result.ts';

/**
 * The request timeout in seconds. It exceeds the longest time that the API service keeps a write
 * waiting for a primary.
 */
const TIMEOUT_S = 15;

export interface HttpRequest {
  readonly method: 'GET' | 'POST' | 'PUT';
  /** The URL path, including the query string. */
  readonly path: string;
  /** JSON on one line. */
  readonly body?: string;
}

interface HttpLoad {
  /** The base URL of the server under test, as `http://HOST:PORT`. */
  readonly url: string;
  /** They are sent in order, in a loop. */
  readonly requests: readonly HttpRequest[];
  readonly clients: number;
  readonly seconds: number;
}

type Printed = Readonly<Record<'requests' | 'microseconds' | 'failed' | 'p99', number>>;

/** Runs wrk. Each client sends its next request as soon as it gets a response. */
export async function wrk(
  { find, directory }: Pick<TestBed, 'find' | 'directory'>,
  { url, requests: sent, clients, seconds }: HttpLoad,
  signal: AbortSignal,
): Promise<LoadResult & { readonly requests: number }> {
  const program = await find(findWrk);
  if (program === undefined)
    throw new Problem(
      'The load generator wrk is not on PATH. Install it, for example with brew install wrk.',
    );
  const file = join(directory('load'), 'requests.txt');
  writeFileSync(file, sent.map(lineOf).join(''));
  // Use at most two wrk threads, to leave CPU time for the servers on the same machine.
  const threads = Math.min(2, clients);
  const { stdout } = await run(
    argvOf(program, [
      '-t',
      String(threads),
      '-c',
      String(clients),
      '-d',
      `${seconds}s`,
      '--timeout',
      `${TIMEOUT_S}s`,
      '-s',
      join(import.meta.dirname, 'wrk.lua'),
      url,
      '--',
      file,
    ]),
    { signal },
  );
  // Find the line of JSON results that wrk.lua prints.
  const line = stdout.split('\n').find((one) => one.startsWith('{"requests"'));
  if (line === undefined) throw new Error(`wrk printed no result: ${stdout.trim().slice(-500)}`);
  const { requests, microseconds, failed, p99 } = JSON.parse(line) as Printed;
  return { perSecond: requests / (microseconds / 1e6), p99Ms: p99 / 1000, failed, requests };
}

const lineOf = ({ method, path, body = '' }: HttpRequest): string =>
  `${method}\t${path}\t${body}\n`;
