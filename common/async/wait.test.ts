import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from './wait.ts';

test('polls until the callback returns a value', async () => {
  let polls = 0;
  const wait = { what: 'It', timeoutMs: 1000, everyMs: 1 };
  assert.equal(await until(wait, () => ((polls += 1) < 3 ? null : polls)), 3);
});

test('polls again after null, undefined and false, but returns 0 and an empty string', async () => {
  const results = [null, undefined, false, 0, ''];
  const wait = { what: 'It', timeoutMs: 10_000, everyMs: 1 };
  assert.equal(await until(wait, () => results.shift()), 0);
  assert.equal(await until(wait, () => results.shift()), '');
});

test('rethrows the first error with failOnError', async () => {
  const wait = { what: 'It', timeoutMs: 60_000, failOnError: true };
  await assert.rejects(
    until(wait, () => Promise.reject(new Error('refused'))),
    { message: 'refused' },
  );
});

test('a timeout names the operation and has the last rejection as its cause', async () => {
  const wait = { what: 'Restarting web-0', timeoutMs: 5, everyMs: 1 };
  await assert.rejects(
    until(wait, () => Promise.reject(new Error('refused'))),
    {
      message: 'Restarting web-0 timed out after 5 ms.',
      cause: new Error('refused'),
    },
  );
});

test('rejects immediately when the signal is aborted', async () => {
  const interrupted = AbortSignal.abort(new Error('interrupted'));
  await assert.rejects(
    until({ what: 'It', timeoutMs: 60_000, signal: interrupted }, () => null),
    /interrupted/,
  );
});
