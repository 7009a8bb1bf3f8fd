import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Problem } from '../../common/errors/problem.ts';
import { runInline } from './inline.ts';
import type { Installation } from './installation.ts';
import { wait, type Decision, type Operation } from './operation.ts';
import { Reconciler } from './reconciler.ts';

/**
 * Runs a fake maintenance operation. Each reconcile pass returns or throws the next item of
 * `results`. The timeout is so short that one pass without progress exceeds it.
 */
function run(...results: (Decision<never> | Error)[]): Promise<string> {
  const next = (): Decision<never> => {
    const result = results.shift() ?? { kind: 'done', reason: 'Done.' };
    if (result instanceof Error) throw result;
    return result;
  };
  const { signal } = new AbortController();
  return runInline(
    { observe: async () => {}, next, act: async () => {}, timeoutMs: 400 },
    { kind: 'test' },
    { installation: {} as Installation, report: () => {}, signal },
  );
}

test("a maintenance operation's timeout is reset when the operation starts waiting for something new, but not by a repeated wait or an error", async () => {
  assert.equal(await run(wait('a'), wait('b')), 'Done.');
  await assert.rejects(run(wait('a'), wait('b'), wait('a')), { code: 'TIMEOUT' });
  await assert.rejects(run(new Error('a'), new Error('b')), { code: 'TIMEOUT' });
});

test('retries connection errors and conflicts, but not bugs or permanent failures', async () => {
  const cause = new Error('read ECONNRESET');
  assert.equal(await run(cause), 'Done.');
  assert.equal(await run(new TypeError('fetch failed', { cause })), 'Done.');
  assert.equal(await run(new Problem('Conflict', { code: 'KUBECTL_FAILED' })), 'Done.');
  await assert.rejects(run(new TypeError('x is not a function')), { code: 'INTERNAL_ERROR' });
  await assert.rejects(run(new Problem('Refused.')), { code: 'FAILED' });
});

/** Runs an idle reconciler, and returns what follows its first discovery. */
async function afterDiscovery(discover: NonNullable<Operation['discover']>): Promise<string> {
  const stop = new AbortController();
  let reads = 0;
  await new Reconciler({
    installation: {} as Installation,
    store: {
      async read() {
        if (++reads === 2) stop.abort('polls');
        return { value: undefined, version: '' };
      },
      write: async () => false,
    },
    operations: { test: { discover } as Operation },
    log: () => {},
    untilChange: async () => stop.abort('rests'),
    signal: stop.signal,
  }).run();
  return String(stop.signal.reason);
}

test('an idle reconciler waits for a change, unless a discovery has failed or needs polling', async () => {
  const results = await Promise.all([
    afterDiscovery(async () => undefined),
    afterDiscovery(() => Promise.reject(new Error('read ECONNRESET'))),
    afterDiscovery(async (_installation, _last, keepPolling) => {
      keepPolling();
      return undefined;
    }),
  ]);
  assert.deepEqual(results, ['rests', 'polls', 'polls']);
});
