import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Topology } from '../../common/mysql-client/topology/topology.ts';
import { FailoverCounts } from './failover-counts.ts';

test('counts each session once, toward the failover that took its primary', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const wait = (ms: number): void => {
    now += ms;
    t.mock.timers.tick(ms);
  };
  let primary: { epoch: number } | undefined = { epoch: 1 };
  const counts = new FailoverCounts({
    primary: () => primary as ReturnType<Topology['primary']>,
    isCurrent: () => true,
    onChange: () => () => {},
  });
  const [killed, pinned, busy, large, idle, reader] = [{}, {}, {}, {}, {}, {}];
  for (const session of [killed, pinned, busy, large, idle]) counts.add(session, 1);

  counts.recovered(killed, 'close', 1);
  wait(3000);
  primary = undefined;
  counts.recovered(pinned, 'close', 1);
  wait(60_000);
  counts.recovered(busy, 'replay', 2);
  counts.recovered(large, 'abort', 2);
  counts.recovered(reader, 'resume', 2);
  assert.deepEqual(counts.report()[1], {
    epoch: 2,
    continued: 1,
    aborted: 1,
    closed: 1,
    pending: 1,
  });

  counts.recovered(busy, 'committed', 4);
  counts.recovered(idle, 'resume', 4);
  assert.deepEqual(counts.report().slice(1), [
    { epoch: 2, continued: 2, aborted: 1, closed: 1, pending: 0 },
    { epoch: 4, continued: 1, aborted: 0, closed: 0, pending: 1 },
  ]);
});
