import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { test } from 'node:test';
import { CACHE_DIR } from '../../../common/paths.ts';
import { canFetch } from '../../../platform/local/programs/fetch.ts';
import { findWrk } from '../../../platform/local/programs/programs.ts';
import { temporaryDirectory } from '../../harness/directory.ts';
import { wrk, type HttpRequest } from './wrk.ts';

const LIMIT = { timeout: 60_000 };
const RESPONSE_MS = 5;
const REQUESTS: readonly HttpRequest[] = [
  { method: 'GET', path: '/page?start=0' },
  { method: 'POST', path: '/rows', body: '{"a":"b c"}' },
  { method: 'GET', path: '/missing' },
];

test('wrk sends every request, and counts those that failed', LIMIT, async (t) => {
  const program = await findWrk({ cacheDir: CACHE_DIR, report: () => undefined, signal: t.signal });
  if (program === undefined && !canFetch('wrk'))
    return t.skip('requires wrk, or apt to download it');
  assert.ok(program, 'The download of wrk failed');
  const directory = temporaryDirectory('holdfast-bench-test-');
  const seen = new Map<string, number>();
  const server = createServer((request, response) => {
    let body = '';
    request
      .on('data', (chunk) => {
        body += String(chunk);
      })
      .on('end', () => {
        const key = `${request.method} ${request.url} ${body} ${request.headers['content-type'] ?? ''}`;
        seen.set(key, (seen.get(key) ?? 0) + 1);
        setTimeout(
          () => response.writeHead(request.url === '/missing' ? 404 : 200).end('ok'),
          RESPONSE_MS,
        );
      });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => {
    server.close();
    server.closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = { url, requests: REQUESTS, clients: 4, seconds: 1 };
  const testBed = { find: async () => program, directory: () => directory };
  const result = await wrk(testBed, options, t.signal);
  const post = 'POST /rows {"a":"b c"} application/json';
  assert.deepEqual([...seen.keys()].sort(), ['GET /missing  ', 'GET /page?start=0  ', post]);
  const counts = [...seen.values()];
  assert.ok(
    Math.min(...counts) > 0.8 * Math.max(...counts),
    `each as often as the others: ${counts.join(', ')}`,
  );
  assert.ok(result.perSecond > 10 && result.p99Ms >= RESPONSE_MS - 1, JSON.stringify(result));
  const missing = seen.get('GET /missing  ') ?? 0;
  assert.ok(
    Math.abs(result.failed - missing) <= 4,
    `${result.failed} counted as failed, ${missing} were`,
  );
});
