import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberView, OperatorView } from '../../operator/view.ts';
import type { Observation } from './installation.ts';
import { watchProgress } from './progress.ts';
import { observation } from './testing.ts';
import { upgrade } from './upgrade/operation.ts';

const restarting = (ioBytes: number, problem?: string): Observation => ({
  ...observation('8.4.2 primary, 8.4.2 replica, 8.4.2 unreachable'),
  processes: [
    {
      name: 'mysql-2',
      kind: 'mysql',
      state: 'starting',
      problem,
      progress: { phase: 'starting', ioBytes },
    },
  ],
});

const replica = (view: Partial<MemberView>): Observation => ({
  operator: { members: [{ name: 'mysql-2', ...view }] } as unknown as OperatorView,
  processes: [],
});

test('a start makes progress while its file I/O grows, unless the member keeps failing', () => {
  const seen = [1e6, 2e6, 2e6 + 100].map((bytes) => restarting(bytes));
  seen.push(restarting(3e6, 'fails to start'));
  assert.deepEqual(seen.map(watchProgress()), [true, true, false, false]);
});

test('a clone makes progress when it has copied more than before', () => {
  const seen = ['1 of 9 MB', '2 of 9 MB', '1 of 9 MB'].map((work) => replica({ work }));
  assert.deepEqual(seen.map(watchProgress()), [true, true, false]);
});

test('a repair that keeps failing makes no progress, although its text changes', () => {
  const seen = [
    'catching up: 1,200 transactions left',
    'catching up (Error connecting to source. This was attempt 2/9): 1,200 transactions left',
    'catching up: 1,275 transactions left',
    'catching up: 1 transaction left',
    'cloning from mysql-1: 80 of 339 MB, 5.2 MB/s',
    'cloning from mysql-1: 80 of 339 MB, 5.1 MB/s',
    'cloning from mysql-0: 41 of 340 MB, 6.0 MB/s',
  ].map((work) => replica({ work }));
  assert.deepEqual(seen.map(watchProgress()), [true, false, false, true, true, false, false]);
});

test('a replica makes progress when its backlog reaches a new low', () => {
  const seen = [0, null, 900, 800, 850, 820, 700].map((missingCount) => replica({ missingCount }));
  assert.deepEqual(seen.map(watchProgress()), [false, false, false, true, false, false, true]);
});

test("an upgrade's wait names a starting member's progress, which resets its timeout", () => {
  const to = { version: '9.7.4', name: 'mysql:9.7' };
  const decision = upgrade.next(
    { kind: 'upgrade', shard: 0, from: '8.4.2', to, until: 'end' },
    { status: restarting(5e9), upgrade: undefined, backedUp: [], followUp: '' },
  );
  assert.deepEqual(decision, {
    kind: 'wait',
    reason:
      'mysql-2 is unreachable; mysql-2 is starting or recovering: 5000.0 MB read and written since its launch',
  });
});
