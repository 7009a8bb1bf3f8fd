import assert from 'node:assert/strict';
import { once, EventEmitter } from 'node:events';
import { type TestContext, test } from 'node:test';
import Koa from 'koa';
import type { Client } from '../../mysql-client/index.ts';
import { DEFAULT_TUNING } from '../compat.ts';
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
 * A process whose writes find no primary.
 * @returns sends a write that nginx has held for so many seconds already, or one of a client's own
 */
async function serve(
  t: TestContext,
  stopping: AbortSignal,
): Promise<(waited?: string) => Promise<Waiting>> {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const writes = new EventEmitter();
  const cookie = new SeenCookie('a secret for tests only');
  const write = createWrite({
    tuning: DEFAULT_TUNING,
    db: undefined as unknown as Client,
    cookie,
    stopping,
  });
  const app = new Koa();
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

const told = ({ status, headers }: ApiResponse): unknown => [status, headers['x-accel-redirect']];

test('a waiting write goes back to nginx after a second, if there is time', LIMIT, async (t) => {
  const post = await serve(t, new AbortController().signal);
  const early = await post('0.000');
  const late = await post('9.900');
  const over = await post('12.000');
  t.mock.timers.tick(999);
  for (const { response } of [late, over]) assert.deepEqual(told(await response), [503, undefined]);
  assert.equal(early.signal.aborted, false);
  t.mock.timers.tick(1);
  assert.deepEqual(told(await early.response), [503, '@again']);
});

test("a stopping process hands back nginx's writes, but none that still come", LIMIT, async (t) => {
  const stopping = new AbortController();
  const post = await serve(t, stopping.signal);
  const held = await post('0.000');
  const own = await post();
  stopping.abort();
  assert.deepEqual(told(await held.response), [503, '@again']);
  const late = await post('0.000');
  t.mock.timers.tick(999);
  assert.deepEqual([late.signal.aborted, own.signal.aborted], [false, false]);
  t.mock.timers.runAll();
  await Promise.all([late.response, own.response]);
});
