import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn, setTimeout as sleep } from 'node:timers/promises';
import { DeadlineError } from '../errors.ts';
import { type BatchPace, Batches } from './batches.ts';

interface Sent {
  readonly writes: readonly string[];
  readonly end: () => void;
  readonly fail: (error: unknown) => void;
}

/** Creates a `Batches` with a fake sender, which records each batch and lets the test settle it. */
function recorded(pace: Partial<BatchPace> = {}) {
  const sent: Sent[] = [];
  const splits: unknown[] = [];
  const together = (writes: readonly string[]): Promise<readonly string[]> => {
    const { promise, resolve, reject } = Promise.withResolvers<readonly string[]>();
    const end = (): void => resolve(writes.map((write) => `done ${write}`));
    sent.push({ writes, fail: reject, end });
    return promise;
  };
  const alone = async (write: string): Promise<string> => (await together([write]))[0] ?? '';
  const onSplit = (error: unknown): number => splits.push(error);
  const batches = new Batches(
    { alone, together, onSplit },
    { size: 3, slowMs: 60_000, gatherMs: 1, ...pace },
  );
  return { batches, sent, splits };
}

const forever = new AbortController().signal;
const writesOf = (sent: readonly Sent[]): readonly (readonly string[])[] =>
  sent.map(({ writes }) => writes);
const outcome = (promise: Promise<string>): Promise<string> =>
  promise.catch((error: unknown) => (error instanceof Error ? error.message : 'no error'));

test('sends a write immediately when none is in flight, and batches the writes that follow', async () => {
  const { batches, sent } = recorded();
  const responses = ['a', 'b', 'c', 'd', 'e'].map((write) => batches.add(write, forever));
  assert.deepEqual(writesOf(sent), [['a']]);
  sent[0]?.end();
  await turn();
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c', 'd']]);
  sent[1]?.end();
  await turn();
  await sleep(10);
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c', 'd'], ['e']]);
  sent[2]?.end();
  assert.deepEqual(await Promise.all(responses), [
    'done a',
    'done b',
    'done c',
    'done d',
    'done e',
  ]);
});

test('after a batch commits, the next batch is delayed briefly so that it can include new writes from the same callers', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const { batches, sent } = recorded({ size: 10, gatherMs: 40 });
  const add = (...writes: string[]): void => {
    for (const write of writes) void batches.add(write, forever);
  };
  const lastAfter = async (ms: number): Promise<string | undefined> => {
    t.mock.timers.tick(ms);
    await turn();
    return sent.at(-1)?.writes.join('');
  };
  const commitIn = async (ms: number): Promise<void> => {
    t.mock.timers.tick(ms);
    sent.at(-1)?.end();
    await turn();
  };
  add('a', 'b', 'c');
  await commitIn(5);
  add('d');
  await commitIn(5);
  add('e');
  assert.equal(await lastAfter(0), 'bc');
  add('f');
  assert.equal(await lastAfter(0), 'def', 'both callers are back');
  await commitIn(5);
  add('g', 'h');
  assert.deepEqual([await lastAfter(9), await lastAfter(1)], ['def', 'gh'], 'twice the commit');
  await commitIn(100);
  add('i');
  assert.deepEqual([await lastAfter(39), await lastAfter(1)], ['gh', 'i'], 'the limit');
});

test('a slow batch does not block the next batch', async () => {
  const { batches, sent } = recorded({ slowMs: 20 });
  const responses = ['a', 'b', 'c'].map((write) => batches.add(write, forever));
  await sleep(100);
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c']]);
  const late = batches.add('d', forever);
  // When the slow batch finally completes, it must not start a second concurrent batch.
  sent[0]?.end();
  sent[1]?.end();
  await turn();
  const last = batches.add('e', forever);
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c'], ['d']]);
  sent[2]?.end();
  await turn();
  sent[3]?.end();
  await Promise.all([...responses, late, last]);
});

test('when a batch fails with a deadlock, each of its writes is retried immediately on its own', async () => {
  const { batches, sent, splits } = recorded();
  const [a, b, c] = ['a', 'b', 'c'].map((write) => outcome(batches.add(write, forever)));
  sent[0]?.end();
  await turn();
  const contended = Object.assign(new Error('deadlock'), { errno: 1213 });
  sent[1]?.fail(contended);
  await turn();
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c'], ['b'], ['c']]);
  assert.deepEqual(splits, [contended]);
  sent[2]?.fail(new Error('bad row'));
  sent[3]?.end();
  assert.deepEqual(await Promise.all([a, b, c]), ['done a', 'bad row', 'done c']);
});

test('rejects both in-flight and queued writes when a batch times out on the MySQL server', async () => {
  const { batches, sent, splits } = recorded();
  const responses = ['a', 'b', 'c', 'd', 'e'].map((write) => outcome(batches.add(write, forever)));
  sent[0]?.end();
  await turn();
  const error = new DeadlineError('A statement on mysql-0', 3000);
  sent[1]?.fail(error);
  const messages = Array.from({ length: 4 }, () => error.message);
  assert.deepEqual(await Promise.all(responses), ['done a', ...messages]);
  assert.deepEqual(writesOf(sent), [['a'], ['b', 'c', 'd']]);
  assert.deepEqual(splits, []);
  const next = batches.add('f', forever);
  sent[2]?.end();
  assert.equal(await next, 'done f');
});

test('an aborted write is removed from the queue, and does not affect a batch in flight', async () => {
  const { batches, sent, splits } = recorded();
  const queued = new AbortController();
  const inBatch = new AbortController();
  const responses = [
    batches.add('a', forever),
    batches.add('b', queued.signal),
    batches.add('c', inBatch.signal),
    batches.add('d', forever),
  ].map(outcome);
  queued.abort(new Error('gone'));
  sent[0]?.end();
  await turn();
  assert.deepEqual(writesOf(sent), [['a'], ['c', 'd']]);
  inBatch.abort(new Error('gone too'));
  sent[1]?.fail(new Error('broken'));
  await turn();
  assert.deepEqual(writesOf(sent), [['a'], ['c', 'd'], ['d']], 'nobody waits for c any more');
  sent[2]?.end();
  assert.deepEqual(await Promise.all(responses), ['done a', 'gone', 'gone too', 'done d']);
  assert.equal(splits.length, 1);
  await assert.rejects(batches.add('e', queued.signal), /gone/);
  assert.equal(sent.length, 3);
});
