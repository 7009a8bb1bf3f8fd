import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type FailedQuery, SessionError } from '../mysql/session.ts';
import { MemberWatcher } from './watcher.ts';

/**
 * Runs polls that fail with the given error. Returns the watcher's view of the member's
 * reachability, and the retry delays.
 */
async function fail(code: string, errno: number, polls = 1) {
  const pauses: number[] = [];
  const clock = {
    now: () => 0,
    after: (ms: number) => {
      pauses.push(ms);
      return () => undefined;
    },
    sleep: () => Promise.resolve(),
  };
  const watcher = new MemberWatcher({
    member: { name: 'mysql-0', host: 'mysql-0.mysql', port: 3306, adminPort: 33_062 },
    login: { user: 'u', password: 'p' },
    members: 3,
    clock,
    nudge: () => undefined,
    open: () =>
      Promise.reject(
        new SessionError(
          'Connecting to mysql-0',
          Object.assign(new Error(code), { code, errno }) as FailedQuery,
        ),
      ),
  });
  for (let poll = 0; poll < polls; poll += 1) await watcher.poll();
  return { pauses, contact: watcher.contact() };
}

const pausesAfter = async (code: string, errno: number, polls = 1) =>
  (await fail(code, errno, polls)).pauses;

for (const [code, errno] of Object.entries({
  ENOTFOUND: -3008,
  EAI_AGAIN: -3001,
  EHOSTDOWN: -112,
})) {
  test(`a status poll that fails with ${code} marks the member only as unresponsive, so the replicas must confirm the failure before a failover`, async () => {
    assert.deepEqual((await fail(code, errno)).contact, { kind: 'silent', forMs: 0, code });
  });
}

test("a member that denies the operator's login is reported as running but unusable, not as down", async () => {
  assert.equal((await fail('ER_ACCESS_DENIED_ERROR', 1045)).contact.kind, 'unusable');
});

test('does not retry a refused connection before the next regular poll', async () => {
  assert.deepEqual(await pausesAfter('ECONNREFUSED', -111, 6), []);
});

test("after ECONNRESET, the operator retries a member's status poll after 1, 2, … 20 ms, and then waits for the regular polls", async () => {
  const delays = Array.from({ length: 20 }, (_, index) => index + 1);
  assert.deepEqual(await pausesAfter('ECONNRESET', -104, 100), delays);
});

test("after EHOSTUNREACH, the operator retries a member's status poll after 1 ms", async () => {
  assert.deepEqual(await pausesAfter('EHOSTUNREACH', -113), [1]);
});

test('does not retry a failed DNS lookup before the next regular poll', async () => {
  assert.deepEqual(
    [await pausesAfter('ENOTFOUND', -3008), await pausesAfter('EAI_AGAIN', -3001)],
    [[], []],
  );
});
