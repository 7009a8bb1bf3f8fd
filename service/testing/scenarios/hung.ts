import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { untilCommitHangs } from '../../../testing/harness/replication.ts';
import { type ApiResponse, almostOver } from '../http.ts';
import { startLoad } from '../load.ts';
import { count, onReplicas, operator, post, stack, webs } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };

async function askReplicas(sql: string): Promise<void> {
  for (const replica of stack.mysql.members.slice(1)) await replica.run(sql);
}

test('a write whose commit hangs for seconds is applied once', LIMIT, async () => {
  const key = { 'idempotency-key': 'hung' };
  await onReplicas('freeze');
  const pending = post('hung at first', key);
  await untilCommitHangs(operator);
  // Wait until the client has checked whether the server still works on the statement.
  await sleep(3500);
  await onReplicas('thaw');
  const response = await pending;
  assert.equal(response.status, 201);
  assert.equal((await post('hung at first', key)).body, response.body);
  assert.equal(await count('hung at first'), 1);
});

test(
  'a write with an unknown outcome gets 503, and a retry with the same idempotency key gets a definite result',
  LIMIT,
  async () => {
    const key = { 'idempotency-key': 'unknown' };
    await askReplicas('STOP REPLICA IO_THREAD');
    const unknown = await post('unknown', { ...key, ...almostOver() });
    assert.deepEqual([unknown.status, unknown.headers['retry-after']], [503, '1']);
    assert.equal(unknown.headers['content-type'], 'application/problem+json');
    await askReplicas('START REPLICA IO_THREAD');
    assert.equal((await post('unknown', key, webs[1])).status, 201);
    assert.equal(await count('unknown'), 1);
  },
);

test(
  'frozen-in-transaction: if a web process freezes during a write, a retry on another web process succeeds, and the write is applied once',
  LIMIT,
  async () => {
    const [frozen, other] = webs;
    const background = startLoad([frozen.url], { writers: 8, readers: 0 });
    const send = (index: number, web = frozen): Promise<ApiResponse> => {
      const headers = { 'x-request-id': String(index).padStart(32, '0'), 'x-waited': '0.000' };
      return post(`taken over ${index}`, headers, web);
    };
    for (let index = 0; index < 12; index += 1) {
      const first = send(index);
      await sleep(index % 6);
      await frozen.kill('SIGSTOP');
      const second = await send(index, other);
      await frozen.kill('SIGCONT');
      assert.equal(second.status, 201);
      assert.equal((await first).body, second.body);
      assert.equal(await count(`taken over ${index}`), 1);
    }
    assert.deepEqual((await background()).failures, []);
  },
);
