import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { EpochLease } from './epoch-lease.ts';

/** A lease on a virtual clock. Each source confirms after its delay, which may be infinite. */
function leaseWith(delays: { a: number; b: number; commit: number }) {
  let now = 0;
  const timers = new Set<{ at: number; call: () => void }>();
  const after = (ms: number, call: () => void) => {
    const timer = { at: now + ms, call };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const sent: string[] = [];
  const source = (name: keyof typeof delays) => () => {
    sent.push(`${name} at ${now}`);
    return new Promise<boolean>((resolve) => void after(delays[name], () => resolve(true)));
  };
  const lease = new EpochLease({
    clock: { now: () => now, after },
    replicas: [source('a'), source('b')],
    commit: source('commit'),
  });
  const runUntil = async (time: number, eachMs?: (now: number) => void) => {
    while (now < time) {
      now += 1;
      for (const timer of timers) if (timer.at <= now && timers.delete(timer)) timer.call();
      await nextTurn();
      eachMs?.(now);
    }
  };
  return { lease, sent, runUntil };
}

test('a confirmation that takes longer than the lease covers the results from before it', async () => {
  const { lease, runUntil } = leaseWith({ a: 300, b: Infinity, commit: Infinity });
  const covered = lease.cover(0, 1000);
  await runUntil(300);
  assert.deepEqual([await covered, lease.covers(39), lease.covers(40)], [true, true, false]);
});

test('a lease in use never lapses, and is renewed on the faster replica only', async () => {
  const { lease, sent, runUntil } = leaseWith({ a: 9, b: 1, commit: 1 });
  void lease.cover(0, 1000);
  await runUntil(70, (now) => {
    assert.ok(lease.covers(now));
    lease.keep(now);
  });
  await runUntil(1000);
  assert.deepEqual(sent, ['a at 0', 'b at 0', 'b at 20', 'b at 40', 'b at 60']);
});

test('a thousand waiting results share one query per replica, and then one commit', async () => {
  const { lease, sent, runUntil } = leaseWith({ a: Infinity, b: Infinity, commit: 5 });
  const all = Promise.all(Array.from({ length: 1000 }, () => lease.cover(0, 1000)));
  await runUntil(1000);
  assert.deepEqual(new Set(await all), new Set([true]));
  assert.deepEqual(sent, ['a at 0', 'b at 0', 'commit at 500']);
});

test('a wait fails at its timeout, or when the epoch ends', async () => {
  const { lease, runUntil } = leaseWith({ a: Infinity, b: Infinity, commit: Infinity });
  const [short, long] = [lease.cover(0, 250), lease.cover(0, Infinity)];
  await runUntil(250);
  assert.equal(await short, false);
  lease.end();
  assert.equal(await long, false);
});
