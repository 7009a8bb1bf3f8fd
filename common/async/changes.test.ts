import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Changes } from './changes.ts';

const HOUR_MS = 3_600_000;

const stateOf = (wait: Promise<void>): Promise<string> =>
  Promise.race([wait.then(() => 'woken'), setImmediate('waiting')]);

test('changes while a loop is busy wake each subscriber once', async (t) => {
  const changes = new Changes();
  const subscribers = [changes.subscribe(t.signal), changes.subscribe(t.signal)];
  changes.notify();
  changes.notify();
  for (const untilChange of subscribers) {
    assert.equal(await stateOf(untilChange(HOUR_MS)), 'woken');
    assert.equal(await stateOf(untilChange(HOUR_MS)), 'waiting');
  }
});

test('a wait ends at a change, at its timeout, and when the signal aborts', async () => {
  const stop = new AbortController();
  const changes = new Changes();
  const untilChange = changes.subscribe(stop.signal);
  await untilChange(1);
  for (const wake of [() => changes.notify(), () => stop.abort()]) {
    const wait = untilChange(HOUR_MS);
    wake();
    assert.equal(await stateOf(wait), 'woken');
  }
  assert.equal(await stateOf(untilChange(HOUR_MS)), 'woken');
});
