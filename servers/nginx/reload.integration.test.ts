import assert from 'node:assert/strict';
import { Agent } from 'node:http';
import { test } from 'node:test';
import { ask, startNginx, startUpstream } from './testing.ts';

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
