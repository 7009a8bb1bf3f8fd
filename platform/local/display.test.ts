import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StackStatus } from '../status/view.ts';
import { createDisplay } from './display.ts';

test('the display keeps running after a transient failure to read the status', async () => {
  const stop = new AbortController();
  const events = [
    { at: '2026-01-01T10:00:00.000Z', text: 'mysql-1 promoted to primary after 84 ms' },
  ];
  const responses: (() => Promise<object>)[] = [
    () => Promise.resolve({ events: [] }),
    () => Promise.reject(new Error('secrets.json cannot be read')),
    () => Promise.resolve({ events }),
  ];
  const status = (): Promise<StackStatus> => responses.shift()?.() as Promise<StackStatus>;
  const lines: string[] = [];
  const write = (line: string): boolean => {
    stop.abort();
    return lines.push(line) > 0;
  };
  const output = { isTTY: false, write } as unknown as NodeJS.WriteStream;
  await createDisplay(output).watch({ status }, stop.signal);
  assert.match(lines.join(''), /^\d\d:\d\d:\d\d {2}mysql-1 promoted to primary after 84 ms\n$/);
});

test('the live table lists a sync proxy only while it is down or unresponsive', async () => {
  const stop = new AbortController();
  const processes = [
    { name: 'sync-0', state: 'running' },
    { name: 'sync-1', state: 'backing-off' },
    { name: 'sync-2', state: 'running', health: 'silent' },
  ].map((one) => ({ ...one, kind: 'sync', role: null, lagSeconds: null }));
  const view = { processes, events: [], operator: null, readySeconds: null };
  const status = (): Promise<StackStatus> => Promise.resolve(view as unknown as StackStatus);
  let shown = '';
  const write = (text: string): void => {
    shown += text;
    if (text.includes('sync-')) stop.abort();
  };
  const output = { isTTY: true, rows: 24, columns: 80, write } as unknown as NodeJS.WriteStream;
  await createDisplay(output).watch({ status }, stop.signal);
  assert.deepEqual(shown.match(/sync-\d/g), ['sync-1', 'sync-2']);
});
