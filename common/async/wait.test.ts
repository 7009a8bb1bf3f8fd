import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from './wait.ts';

test('waits until there is something to see', async () => {
  let looks = 0;
  const wait = { what: 'It', timeoutMs: 1000, everyMs: 1 };
  assert.equal(await until(wait, () => ((looks += 1) < 3 ? null : looks)), 3);
});

test('says what did not happen, and why the last look failed', async () => {
  const wait = { what: 'Restarting web-0', timeoutMs: 5, everyMs: 1 };
  await assert.rejects(
    until(wait, () => Promise.reject(new Error('refused'))),
    {
      message: 'Restarting web-0 timed out after 5 ms.',
      cause: new Error('refused'),
    },
  );
});

test('ends at once when it is interrupted', async () => {
  const interrupted = AbortSignal.abort(new Error('interrupted'));
  await assert.rejects(
    until({ what: 'It', timeoutMs: 60_000, signal: interrupted }, () => null),
    /interrupted/,
  );
});
