import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stripVTControlCharacters } from 'node:util';
import { createMetrics } from '../../gateway/monitoring/metrics.ts';
import { statusLines } from './status-lines.ts';
import { throttlingIn } from './throttling.ts';

test('the status shows the expected failover time, and each throttled shard', async () => {
  const { registry, throttling, throttledSessions } = createMetrics();
  throttling.set({ shard: 0 }, 0);
  throttling.set({ shard: 1 }, 1);
  throttledSessions.set({ shard: 1 }, 2);
  const page = await registry.metrics();
  const operator = {
    acting: true,
    paused: false,
    epoch: 1,
    primary: 'mysql-0',
    members: [],
    events: [],
    expectedFailoverSeconds: 1.3,
  };
  const status = {
    startedAt: '2026-01-01T10:00:00Z',
    processes: [],
    events: [],
    shards: [],
    operator,
  };
  const lines = statusLines(
    { ...status, throttling: throttlingIn([page, '', page]) },
    { events: 0, members: 'hidden' },
  );
  assert.deepEqual(lines.slice(1, 4).map(stripVTControlCharacters), [
    'expected failover time: 1.3 s',
    'flow control: throttling writes on shard 1 because no replica keeps up; 4 sessions delayed',
    '',
  ]);
});
