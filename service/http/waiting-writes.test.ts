import assert from 'node:assert/strict';
import { once, EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import Koa from 'koa';
import type { Client } from '../../common/mysql-client/index.ts';
import { type ApiResponse, ask, listen } from '../testing/http.ts';
import { sendError } from './errors.ts';
import { SeenCookie } from './headers.ts';
import { createWrite } from './waiting-writes.ts';

const LIMIT = { timeout: 10_000 };

interface Waiting {
  readonly signal: AbortSignal;
  readonly response: Promise<ApiResponse>;
}

/**
 * Starts a server whose writes never find a primary.
 * @returns a function that sends a write. Its argument `waited` is the number of seconds that the
 * write has already spent in nginx. Omit the argument to simulate a direct client.
 */
async function serve(
  t: TestContext,
  stopping: AbortSignal,
): Promise<(waited?: string) => Promise<Waiting>> {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const writes = new EventEmitter();
  const cookie = new SeenCookie('a secret for tests only');
  const write = createWrite({ db: undefined as unknown as Client, cookie, stopping });
  const app = new Koa();
  app.use((ctx, next) => {
    ctx.state.receivedAt = performance.now();
    return next();
  });
  app.use((ctx) =>
    write(ctx, async (_, { signal }) => {
      writes.emit('waiting', signal);
      await once(signal, 'abort');
      throw signal.reason;
    }).catch((error: unknown) => sendError(ctx, error)),
  );
  const url = await listen(t, app.callback());
  return async (waited) => {
    const headers = waited && { 'x-request-id': 'ab'.repeat(16), 'x-waited': waited };
    const response = ask(url, '/', { method: 'POST', headers: { ...headers } });
    const [signal] = (await once(writes, 'waiting')) as [AbortSignal];
    return { signal, response };
  };
}

const outcomeOf = ({ status, headers }: ApiResponse): unknown => [
  status,
  headers['x-accel-redirect'],
];

test(
  'a write that has waited one second for a primary is handed back to nginx for a retry, unless its deadline is near',
  LIMIT,
  async (t) => {
    const post = await serve(t, new AbortController().signal);
    const early = await post('0.000');
    const late = await post('9.001');
    t.mock.timers.tick(999);
    assert.deepEqual(outcomeOf(await late.response), [503, undefined]);
    assert.equal(early.signal.aborted, false);
    t.mock.timers.tick(1);
    assert.deepEqual(outcomeOf(await early.response), [503, '@again']);
  },
);

test(
  'at shutdown, writes already waiting for a primary are handed back to nginx at once, and writes that arrive later wait as usual',
  LIMIT,
  async (t) => {
    const stopping = new AbortController();
    const post = await serve(t, stopping.signal);
    const held = await post('0.000');
    const own = await post();
    stopping.abort();
    assert.deepEqual(outcomeOf(await held.response), [503, '@again']);
    const late = await post('0.000');
    t.mock.timers.tick(999);
    assert.deepEqual([late.signal.aborted, own.signal.aborted], [false, false]);
    t.mock.timers.runAll();
    await Promise.all([late.response, own.response]);
  },
);
