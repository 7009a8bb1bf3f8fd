import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logSince, withReadableTimes } from './log-times.ts';

process.env['TZ'] = 'Europe/Berlin';
const SINCE = Date.parse('2026-12-25T08:00:00Z');

test('only the time of a JSON line becomes readable, with or without the prefix of kubectl', () => {
  assert.equal(
    withReadableTimes('[pod/a/b] {"level":30,"time":1798185600000,"x":{"time":1798185600000}}'),
    '[pod/a/b] {"level":30,"time":"2026-12-25T08:00:00.000Z","x":{"time":1798185600000}}',
  );
});

test('selects the lines since a time in the log format of each program', () => {
  const logs = [
    ['{"level":30,"time":1798185599999,"msg":"a"}', '{"level":30,"time":1798185600000,"msg":"b"}'],
    ['{"level":"info","time":"2026-12-25T07:59:59.000Z"}', '{"time":"2026-12-25T09:00:00+01:00"}'],
    ['2026-12-25T07:59:59.123456Z 0 [System] a', '2026-12-25T08:00:00.123456Z 0 [System] b'],
    ['# Time: 2026-12-25T07:59:59.1Z\nSELECT 1;', '# Time: 2026-12-25T08:00:00.1Z\nSELECT 2;'],
    ['12:M 25 Dec 2026 08:59:59.123 * a', '12:X 25 Dec 2026 09:00:00.123 # b'],
    ['2026/12/25 08:59:59 [error] a', '2026/12/25 09:00:00 [error] b'],
    ['2026-12-25T07:59:59Z a', 'Error: a crash without a timestamp'],
  ];
  for (const [old, recent] of logs)
    assert.equal(logSince(`${old}\n${recent}\n`, SINCE, SINCE + 1000), `${recent}\n`);
  assert.equal(logSince('Error: an old crash\n', SINCE, SINCE - 1000), '');
});
