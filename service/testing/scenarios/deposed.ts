import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { API_PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { promote } from '../../../testing/harness/promote.ts';
import { ask } from '../http.ts';
import { post, primary, stack, webs } from '../shared-stack.ts';

const LIMIT = { timeout: 120_000 };
/** The allowed staleness of a response without an X-Freshness header. */
const ALLOWED_MS = 1000;

/** Starts a TCP proxy to a loopback port. After `cut()`, it silently drops all traffic. */
async function openWire(target: number) {
  let isCut = false;
  const forward = (from: Socket, to: Socket): void => {
    from.on('data', (chunk) => isCut || to.write(chunk));
    from.on('error', () => undefined).on('close', () => isCut || to.destroy());
  };
  const server = createServer((near) => {
    const far = connect(target, '127.0.0.1');
    forward(near, far);
    forward(far, near);
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    cut: () => {
      isCut = true;
    },
  };
}

test(
  'an API process marks its responses as possibly stale if the only member it can reach is a former primary',
  LIMIT,
  async () => {
    const { members } = stack.mysql;
    const wires = await Promise.all(members.map(({ port }) => openWire(port)));
    const MYSQL_MEMBERS = members
      .map(
        ({ name, host, adminPort }, index) => `${name}=${host}:${wires[index]?.port}/${adminPort}`,
      )
      .join();
    const [web] = webs;
    const cutOff = await stack.startWeb('cut-off', { MYSQL_MEMBERS });
    await primary.query('DELETE FROM property');
    await waitFor('both to be up to date', async () =>
      (await Promise.all([web, cutOff].map(({ url }) => ask(url, API_PATH)))).every(
        ({ body, headers }) => body === '[]' && headers['x-freshness'] === undefined,
      ),
    );
    const [, next, other] = members;
    assert.ok(next && other);
    // Cut the API process off from both replicas, and promote one of them. The old primary does not
    // learn that it was replaced.
    for (const wire of wires.slice(1)) wire.cut();
    await promote(next, [other], 2);
    const acknowledged: { readonly id: number; readonly at: number }[] = [];
    let marked = 0;
    const end = performance.now() + 4000;
    while (performance.now() < end) {
      const made = await post('x');
      assert.equal(made.status, 201);
      acknowledged.push({ id: (made.json() as { id: number }).id, at: performance.now() });
      const sentAt = performance.now();
      const read = await ask(cutOff.url, `${API_PATH}?limit=100`);
      const shown = new Set((read.json() as { id: number }[]).map(({ id }) => id));
      const missed = acknowledged
        .slice(0, 100)
        .find(({ id, at }) => at < sentAt - ALLOWED_MS && !shown.has(id));
      if (read.headers['x-freshness'] !== undefined) marked += 1;
      else assert.equal(missed, undefined, `asked at ${sentAt}`);
      await sleep(20);
    }
    assert.ok(marked > 0, 'nothing was tested: it never answered from the deposed primary');
  },
);
