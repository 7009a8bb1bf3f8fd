import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { entryOf, processIn } from './classify.ts';
import { Collector } from './collector.ts';
import type { HistoryEntry, SessionCounts } from './entry.ts';
import { historyFile, readHistoryFile } from './file.ts';
import { Recorder } from './recorder.ts';
import { withEvents } from './retention.ts';

const atSecond = (second: number): string => new Date(1.7e12 + second * 1000).toISOString();
const event = (second: number, process: string, code: string, text: string): HistoryEntry =>
  entryOf(process, { at: atSecond(second), code, text });
const failover = (second: number, sessions: SessionCounts | null = null): HistoryEntry => ({
  ...event(second, 'mysql-1', 'FAILOVER', 'Failover from mysql-0 to mysql-1'),
  failover: { from: 'mysql-0', to: 'mysql-1', epoch: 2, cause: 'crashed', reason: '', sessions },
});
const COUNTS = { continued: 7, aborted: 0, closed: 1, pending: 0, incomplete: [] };
const times = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));

function recorderAt(path = join(temporaryDirectory('holdfast-history-'), 'history')) {
  const errors: Error[] = [];
  const failed = (error: Error): void => void errors.push(error);
  const recorder = new Recorder({
    name: 'operator',
    update: historyFile(path),
    intervalMs: 0,
    failed,
  });
  const write = (...entries: readonly HistoryEntry[]): Promise<void> => {
    for (const entry of entries) recorder.record(entry);
    return recorder.flush();
  };
  return { path, recorder, errors, write };
}

test('a crash loop becomes five entries, the last of which counts the rest', () => {
  const loop = times(1000, (i) => event(i, 'web-0', 'PROCESS_RESTARTED', `web-0 runs, pid ${i}`));
  const entries = withEvents([], loop);
  assert.equal(entries.length, 5);
  assert.deepEqual(entries[4]?.repeated, { count: 996, firstAt: atSecond(4) });
  assert.deepEqual(withEvents(entries, loop), entries, 'a repeated write counts nothing twice');
});

test('noise displaces neither failovers nor rare events', async () => {
  const { path, write } = recorderAt();
  await write(failover(0), event(1, 'backup', 'BACKUP_FAILED', 'no space'));
  for (const round of [1, 2, 3])
    await write(
      ...times(1000, (i) => event(round * 1000 + i, `web-${round}${i}`, 'PROCESS_EXITED', '')),
    );
  const { entries } = await readHistoryFile(path);
  assert.equal(entries.length, 601);
  assert.deepEqual(
    [...entries.slice(0, 2).map(({ code }) => code), entries.at(-1)?.process],
    ['FAILOVER', 'BACKUP_FAILED', 'web-3999'],
  );
  assert.equal(statSync(path).size, 921_600);
});

test('a full history of the longest entries fits in a ConfigMap', () => {
  const text = '"é\u0001😀'.repeat(1000);
  const entries = withEvents(
    [],
    [
      ...times(250, (i) => ({ ...failover(i, COUNTS), text })),
      ...times(700, (i) => event(i, `web-${i}`, 'MAINTENANCE', text)),
    ],
  );
  assert.equal(entries.length, 800);
  assert.equal(entries.find(({ code }) => code === 'FAILOVER')?.at, atSecond(50));
  assert.ok(entries.every((entry) => Buffer.byteLength(JSON.stringify(entry)) <= 1000));
});

test('a torn update leaves the earlier version of its entry, and is reported', async () => {
  const { path, write } = recorderAt();
  await write(failover(0));
  await write(failover(0, COUNTS));
  assert.deepEqual(await readHistoryFile(path), { entries: [failover(0, COUNTS)], damaged: 0 });
  writeFileSync(path, readFileSync(path, 'utf8').replace('"continued":7', '"continued":8'));
  assert.deepEqual(await readHistoryFile(path), { entries: [failover(0)], damaged: 1 });

  truncateSync(path, 1100);
  await write(failover(1));
  const { entries, damaged } = await readHistoryFile(path);
  assert.deepEqual(entries.map(({ code }) => code).sort(), [
    'FAILOVER',
    'FAILOVER',
    'HISTORY_DAMAGED',
  ]);
  assert.deepEqual([damaged, statSync(path).size], [0, 921_600]);
});

test('events are kept while writes fail, and the failure is reported once', async () => {
  const { path, write, errors } = recorderAt(join(temporaryDirectory('holdfast-'), 'gone/history'));
  await write(failover(0));
  await write(failover(1));
  assert.equal(errors.length, 1);
  mkdirSync(dirname(path));
  await write();
  assert.deepEqual((await readHistoryFile(path)).entries, [failover(0), failover(1)]);
});

test('an event gets the layer of the process or pod that it names', () => {
  const about = (text: string): string => {
    const { layer, process } = event(0, processIn(text) ?? 'operator', 'ANY', text);
    return `${layer} ${process}`;
  };
  assert.equal(about('edge-7d9f8c6b5-x2x4z cannot reach web-0'), 'nginx edge-7d9f8c6b5-x2x4z');
  assert.equal(about('Repaired sentinel-2.'), 'redis sentinel-2');
  assert.equal(about('The web-ready Service'), 'operator operator');
});

test('a change of the Redis master needs a majority, and polled events are recorded once', async () => {
  const { path, recorder, write } = recorderAt();
  await write(event(0, 'mysql-0', 'ANY', ''));
  const status = {
    events: [{ at: atSecond(1), code: 'VIRTUAL_IP_FAULT', text: 'nginx-0 is down' }],
  };
  for (const votes of ['000', '000', '0--', '1--', '11-', '111']) {
    // A new collector stands for a restarted process.
    const collector = new Collector(recorder);
    await collector.takeStatus('keepalived-0', Promise.resolve(status));
    await collector.followRedis(
      votes
        .split('')
        .map(
          (vote) => () =>
            vote === '-' ? Promise.reject(new Error('down')) : Promise.resolve(`redis-${vote}`),
        ),
    );
    await write();
  }
  const { entries } = await readHistoryFile(path);
  const textsOf = (wanted: string) =>
    entries.filter(({ layer }) => layer === wanted).map(({ text }) => text);
  assert.deepEqual(textsOf('virtual-ip'), ['nginx-0 is down']);
  assert.deepEqual(textsOf('redis'), [
    'redis-0 is the Redis master',
    'redis-1 is the Redis master, instead of redis-0',
  ]);
});
