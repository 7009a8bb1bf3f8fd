import assert from 'node:assert/strict';
import { EventEmitter, on } from 'node:events';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Rest } from './rest.ts';

const RESOURCE = { metadata: { namespace: 'shop', uid: 'u', generation: 1 } };
const RESOURCES = '/apis/mysql.holdfast/v1/namespaces/shop/holdfasts?watch=true&resourceVersion=';
const PODS = '/pods?labelSelector=a&watch=true&resourceVersion=7';
const SETTLED = {
  live: { collections: [{ path: '/pods', query: { labelSelector: 'a' }, resourceVersion: '7' }] },
};
const withMetadata = (more) => ({ metadata: { ...RESOURCE.metadata, ...more } });

function resting(t) {
  const [server, log, stop] = [new EventEmitter(), [], new AbortController()];
  t.after(() => stop.abort());
  const api = {
    async *watch(path, signal) {
      for await (const [event] of on(server, path, { signal })) {
        if (event instanceof Error) throw event;
        yield event;
      }
    },
  };
  const rest = new Rest(api, (line) => log.push(line));
  rest.begin(RESOURCE, SETTLED, stop.signal);
  const send = (path, event) => {
    assert.ok(server.emit(path, event), `${path} is watched`);
    return turn();
  };
  return { rest, send, log, server, signal: stop.signal };
}

test("the controller's own status does not end the rest", async (t) => {
  const { rest, send } = resting(t);
  await send(RESOURCES, { type: 'ADDED', object: RESOURCE });
  await send(RESOURCES, { type: 'MODIFIED', object: { ...RESOURCE, status: { members: '3/3' } } });
  assert.equal(rest.settledFor(RESOURCE), SETTLED);
});

for (const [what, path, event] of [
  ['a changed pod', PODS, { type: 'MODIFIED', object: {} }],
  ['an expired version', PODS, { type: 'ERROR', object: { code: 410 } }],
  ['a new spec', RESOURCES, { type: 'MODIFIED', object: withMetadata({ generation: 2 }) }],
  ['a suspension', RESOURCES, { type: 'MODIFIED', object: withMetadata({ annotations: {} }) }],
  ['a deleted resource', RESOURCES, { type: 'DELETED', object: RESOURCE }],
] as const) {
  test(`${what} ends the rest, and closes all watches`, async (t) => {
    const { rest, send, server } = resting(t);
    await send(path, event);
    assert.equal(rest.settledFor(RESOURCE), undefined);
    assert.deepEqual(server.eventNames(), []);
  });
}

test('a change cuts the wait short', { timeout: 30_000 }, async (t) => {
  const { rest, send, signal } = resting(t);
  const waited = rest.wait(3_600_000, signal);
  await send(PODS, { type: 'DELETED', object: {} });
  await waited;
});

test('a new spec ends the rest even if the watch is silent', (t) => {
  assert.equal(resting(t).rest.settledFor(withMetadata({ generation: 2 })), undefined);
});

test('a failed watch ends the rest, and is logged', async (t) => {
  const { rest, send, log } = resting(t);
  await send(PODS, new Error('forbidden'));
  assert.equal(rest.settledFor(RESOURCE), undefined);
  assert.deepEqual(log, ['Polling instead of watching: forbidden']);
});
