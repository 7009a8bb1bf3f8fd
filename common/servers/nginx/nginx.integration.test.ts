import assert from 'node:assert/strict';
import type { ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { suite, test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { statusesOf } from '../../../service/testing/http.ts';
import {
  ask,
  isProblem,
  startNginx,
  startUpstream,
  type Seen,
} from '../../../testing/harness/nginx.ts';

const LIMIT = { timeout: 30_000 };

/** Asserts that all attempts share one request ID and have the expected method, URL and body. */
function assertOneRequest(attempts: readonly Seen[], expected: string): void {
  for (const { method, url, body } of attempts) assert.equal(`${method} ${url} ${body}`, expected);
  assert.equal(new Set(attempts.map(({ headers }) => headers['x-request-id'])).size, 1);
}

// These tests mostly wait for nginx timeouts, so they run concurrently.
suite('nginx', { concurrency: true }, () => {
  test('retries on another Koa after two seconds without a response', LIMIT, async () => {
    const frozen = await startUpstream();
    const healthy = await startUpstream();
    frozen.respond = () => {};
    healthy.respond = (_seen, response) => response.writeHead(201).end();
    const { port } = await startNginx([frozen, healthy]);
    const responded = await Promise.all(
      [1, 2].map((n) => ask(port, { method: 'POST', body: `{"n":${n}}` })),
    );
    assert.deepEqual(statusesOf(responded), [201, 201]);
    assert.equal(healthy.seen.length, 2);
    assert.equal(frozen.seen.length, 1);
    const again = healthy.seen.find(
      ({ headers }) => headers['x-request-id'] === frozen.seen[0]?.headers['x-request-id'],
    );
    assert.ok(again);
    assert.deepEqual([again.method, again.body], ['POST', frozen.seen[0]?.body]);
  });

  test(
    'nginx resends a write each time Koa requests a retry with X-Accel-Redirect, until the write succeeds',
    LIMIT,
    async () => {
      const upstreams = [await startUpstream(), await startUpstream()];
      let attempts = 0;
      for (const upstream of upstreams) {
        upstream.respond = (_seen, response) => {
          attempts += 1;
          if (attempts > 8) response.writeHead(201, { location: '/api/property/7' }).end('made');
          else
            setTimeout(() => response.writeHead(200, { 'x-accel-redirect': '@again' }).end(), 1000);
        };
      }
      const { port } = await startNginx(upstreams);
      const { status, headers, body } = await ask(port, {
        method: 'POST',
        path: '/api/property?a=b',
        body: '{"address":"1 Quay"}',
        headers: { 'idempotency-key': 'k1' },
      });
      assert.deepEqual([status, headers.location, body], [201, '/api/property/7', 'made']);
      const seen = upstreams.flatMap((upstream) => upstream.seen);
      assert.ok(seen.length >= 8, `${seen.length} attempts`);
      assertOneRequest(seen, 'POST /api/property?a=b {"address":"1 Quay"}');
      assert.ok(seen.every((one) => one.headers['idempotency-key'] === 'k1'));
      const waited = seen.map((one) => Number(one.headers['x-waited']));
      assert.ok(new Set(waited).size === seen.length, `waited ${waited.join(', ')}`);
      assert.ok(
        upstreams.every((upstream) => upstream.seen.length >= 3),
        'both were asked',
      );
    },
  );

  test('clients cannot set the X-Request-Id and X-Waited headers', LIMIT, async () => {
    const upstream = await startUpstream();
    const { port } = await startNginx([upstream]);
    const { headers } = await ask(port, {
      method: 'POST',
      body: '{}',
      headers: {
        'x-request-id': 'mine',
        'X-WAITED': '9999',
        x_request_id: 'mine',
        'x-forwarded-for': '1.2.3.4',
      },
    });
    const [seen] = upstream.seen;
    assert.match(String(seen?.headers['x-request-id']), /^[0-9a-f]{32}$/);
    assert.equal(headers['x-request-id'], seen?.headers['x-request-id']);
    assert.match(String(seen?.headers['x-waited']), /^0\.\d{3}$/);
    assert.equal(seen?.headers['x_request_id'], undefined);
    assert.equal(seen?.headers['x-forwarded-for'], '127.0.0.1');
  });

  test("returns nginx's own errors as application/problem+json", LIMIT, async () => {
    const upstream = await startUpstream();
    const { port } = await startNginx([upstream]);
    isProblem(await ask(port, { method: 'POST', body: 'x'.repeat(102_401) }), 413);
    assert.equal((await ask(port, { method: 'POST', body: 'x'.repeat(102_400) })).status, 200);
    isProblem(await ask(port, { headers: { 'x-large': 'x'.repeat(40_000) } }), 431);
    isProblem(await ask(port, { path: `/${'x'.repeat(40_000)}` }), 414);
    isProblem(await ask(port, { method: 'TRACE' }), 405);
    assert.equal((await ask(port, { path: '/.problem' })).status, 404);
    await upstream.close();
    const unreachable = await ask(port, { method: 'POST', body: '{}' });
    isProblem(unreachable, 502);
    assert.equal(unreachable.headers['retry-after'], '1');
    assert.match(String(unreachable.headers['x-request-id']), /^[0-9a-f]{32}$/);
  });

  test(
    'rejects malformed HTTP with a JSON error, and accepts HTTP/1.0 without a Host header',
    LIMIT,
    async () => {
      const { port } = await startNginx([await startUpstream()]);
      const responseTo = async (request: string): Promise<string> => {
        const socket = connect(port, '127.0.0.1');
        socket.write(`${request}\r\n\r\n`);
        return (await socket.setEncoding('utf8').toArray()).join('');
      };
      const nonsense = await responseTo('NONSENSE');
      assert.match(nonsense, /application\/problem\+json/);
      assert.match(nonsense, /"status":400/);
      assert.match(await responseTo('GET / HTTP/1.0'), /^HTTP\/1.1 200 /);
    },
  );

  test('returns 504 after five attempts when every Koa is frozen', LIMIT, async () => {
    const upstreams = [await startUpstream(), await startUpstream()];
    for (const upstream of upstreams) upstream.respond = () => {};
    const { port } = await startNginx(upstreams);
    const responded = await ask(port, { method: 'POST', body: '{}' });
    isProblem(responded, 504);
    assert.equal(upstreams.flatMap(({ seen }) => seen).length, 5);
  });

  test('keeps retrying when every Koa is busy for more than two seconds', LIMIT, async () => {
    const upstreams = [await startUpstream(), await startUpstream()];
    for (const upstream of upstreams) {
      upstream.respond = (_seen, response) => {
        if (upstreams.flatMap(({ seen }) => seen).length > 3) response.writeHead(201).end('made');
      };
    }
    const { port } = await startNginx(upstreams);
    const { status, body } = await ask(port, { method: 'POST', body: '{"n":1}' });
    assert.deepEqual([status, body], [201, 'made']);
    const seen = upstreams.flatMap((upstream) => upstream.seen);
    assertOneRequest(seen, 'POST /api/property {"n":1}');
  });

  test(
    'nginx resends a write to another Koa if the first Koa closes the connection without responding',
    LIMIT,
    async () => {
      const dying = await startUpstream();
      const healthy = await startUpstream();
      const { port } = await startNginx([dying, healthy]);
      await Promise.all(Array.from({ length: 8 }, () => ask(port, { path: '/warm' })));
      // Simulate a killed process: accept the request, then close the connection without responding.
      dying.respond = (_seen, response) => response.destroy();
      const responded = await Promise.all(
        Array.from({ length: 20 }, (_, n) => ask(port, { method: 'POST', body: String(n) })),
      );
      assert.deepEqual([...new Set(statusesOf(responded))], [200]);
      const writes = healthy.seen
        .filter(({ method }) => method === 'POST')
        .map(({ body }) => Number(body));
      assert.deepEqual(
        writes.sort((a, b) => a - b),
        Array.from({ length: 20 }, (_, n) => n),
      );
    },
  );

  test('two nginx share a port, which keeps serving when one is killed', LIMIT, async () => {
    const upstream = await startUpstream();
    const first = await startNginx([upstream]);
    await startNginx([upstream], { httpPort: first.port });
    const statuses = async (): Promise<number[]> => {
      const responses = Array.from({ length: 20 }, () => ask(first.port, { path: '/' }));
      return [...new Set(statusesOf(await Promise.all(responses)))];
    };
    assert.deepEqual(await statuses(), [200]);
    await first.server.kill('SIGKILL');
    // The killed workers may not have exited yet. Until they have, the kernel still assigns
    // connections to them and then resets those connections.
    await waitFor('the workers to be gone', async () => (await statuses()).join() === '200');
    assert.deepEqual(await statuses(), [200]);
  });
});

test('one nginx handles 3,000 concurrent requests', { timeout: 60_000 }, async () => {
  const upstreams = [await startUpstream(), await startUpstream()];
  const clients = 3000;
  const ids = new Set<unknown>();
  const held: ServerResponse[] = [];
  for (const upstream of upstreams) {
    upstream.respond = ({ headers }, response) => {
      ids.add(headers['x-request-id']);
      held.push(response);
      // Respond only after all requests have arrived.
      if (ids.size === clients) for (const one of held.splice(0)) one.end('ok');
    };
  }
  const { port } = await startNginx(upstreams);
  const responded = await Promise.all(
    Array.from({ length: clients }, (_, n) => ask(port, { path: `/api/property/${n + 1}` })),
  );
  assert.deepEqual([...new Set(statusesOf(responded))], [200]);
});
