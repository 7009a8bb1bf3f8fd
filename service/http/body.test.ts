import assert from 'node:assert/strict';
import { test } from 'node:test';
import Koa from 'koa';
import { listen } from '../testing/http.ts';
import { readJson } from './body.ts';

test('reads valid UTF-8 as UTF-8, although an HTTP library has declared its default charset', async (t) => {
  const handle = new Koa().use(async (ctx) => (ctx.body = await readJson(ctx))).callback();
  const url = await listen(t, (request, response) => void handle(request, response));
  const headers = { 'content-type': 'application/json; charset=ISO-8859-1' };
  for (const address of ['Café', 'Café \uFFFD']) {
    const body = JSON.stringify({ address });
    const response = await fetch(url, { method: 'POST', headers, body });
    assert.deepEqual(await response.json(), { address });
  }
});
