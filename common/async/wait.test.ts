import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from './wait.ts';

test('until() polls until the callback returns a value', async () => {
  let polls = 0;
  const wait = { what: 'It', timeoutMs: 1000, everyMs: 1 };
  assert.equal(await until(wait, () => ((polls += 1) < 3 ? null : polls)), 3);
});

test('until() polls again if the callback returns null, undefined or false, but accepts 0 and an empty string as results', async () => {
  const results = [null, undefined, false, 0, ''];
  const wait = { what: 'It', timeoutMs: 10_000, everyMs: 1 };
  assert.equal(await until(wait, () => results.shift()), 0);
  assert.equal(await until(wait, () => results.shift()), '');
});

test("with failOnError, until() rethrows the callback's first error instead of polling again", async () => {
  const wait = { what: 'It', timeoutMs: 60_000, failOnError: true };
  await assert.rejects(
    until(wait, () => Promise.reject(new Error('refused'))),
    { message: 'refused' },
  );
});

test("when until() times out, the error names the operation, and its cause is the callback's last error", async () => {
  const wait = { what: 'Restarting web-0', timeoutMs: 5, everyMs: 1 };
  await assert.rejects(
    until(wait, () => Promise.reject(new Error('refused'))),
    {
      message: 'Restarting web-0 timed out after 5 ms.',
      cause: new Error('refused'),
    },
  );
});

test('until() rejects immediately if its signal is already aborted', async () => {
  const interrupted = AbortSignal.abort(new Error('interrupted'));
  await assert.rejects(
    until({ what: 'It', timeoutMs: 60_000, signal: interrupted }, () => null),
    /interrupted/,
  );
});
