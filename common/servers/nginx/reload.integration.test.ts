import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { startNginxDrain } from '../../../platform/local/nginx.ts';
import { ask, startNginx, startUpstream } from '../../../testing/harness/nginx.ts';

const WRITE = { method: 'POST', path: '/api//a%2Fb?c=%20', body: '{"a":1}' };

const post = (port: number, agent: Agent): Promise<string> =>
  ask(port, { ...WRITE, agent }).then(({ status }) => `${status}`, String);

test('a reload changes the upstreams without failing a request on a keep-alive connection', async () => {
  const first = await startUpstream();
  const second = await startUpstream();
  const { port, reload } = await startNginx([first]);
  const agent = new Agent({ keepAlive: true });
  const outcomes = new Set<string>();
  const done = new AbortController();
  const clients = Array.from({ length: 8 }, async () => {
    while (!done.signal.aborted) outcomes.add(await post(port, agent));
  });
  await reload({ webPorts: [`127.0.0.1:${second.port}`] });
  while (second.seen.length === 0) await ask(port, WRITE);
  done.abort();
  await Promise.all(clients);
  agent.destroy();
  assert.deepEqual([...outcomes], ['200']);
  const seen = [...first.seen, ...second.seen].map(
    ({ method, url, body }) => `${method} ${url} ${body}`,
  );
  assert.deepEqual([...new Set(seen)], ['POST /api//a%2Fb?c=%20 {"a":1}']);
});

test('a leaving nginx fails its health check and still serves, until a reload returns it', async () => {
  const { port, healthPort, directory, reload } = await startNginx([await startUpstream()]);
  const agent = new Agent({ keepAlive: true });
  const health = async () => (await ask(healthPort, { path: '/healthz' })).status;
  const write = () => ask(port, { ...WRITE, agent });
  startNginxDrain(directory, { isLeaving: true });
  const { status, headers } = await write();
  assert.deepEqual([await health(), status, headers.connection], [503, 200, 'close']);
  await reload({});
  assert.equal(await health(), 200);
  await waitFor('keep-alive', async () => (await write()).headers.connection === 'keep-alive');
  agent.destroy();
});
