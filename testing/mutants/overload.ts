import type { Edit } from '../simulation/mutate.ts';

const without = (find: string, replace: string): readonly Edit[] => [
  { file: 'operator/decide/failover/overload.ts', find, replace },
];

export const OVERLOAD_MUTANTS = [
  {
    name: 'overload-is-failure',
    scenario: 'only-overloaded',
    rule: 'A primary that is only busy is not replaced.',
    edits: without('Math.max(timeoutMs, dampingMs)', 'dampingMs'),
  },
  {
    name: 'overload-forgotten',
    scenario: 'overload-ends',
    rule: 'A primary gets time to catch up after a load has ended.',
    edits: [{ file: 'operator/observe/load.ts', find: 'at > since - PEAK_MS', replace: 'false' }],
  },
  {
    name: 'overload-undamped',
    scenario: 'load-follows-the-primary',
    rule: 'After a failover on a timeout, a busy primary gets more time.',
    edits: without('recentTimeouts === 0', 'true'),
  },
  {
    name: 'overload-hides-freeze',
    scenario: 'busy-and-frozen',
    rule: 'A sample of the load expires.',
    edits: without('!isAlive ||', ''),
  },
  {
    name: 'overload-hides-disk',
    scenario: 'busy-with-a-hung-disk',
    rule: 'Load does not excuse a file operation that hangs.',
    edits: without(' && diskWaitMs < DISK_WAIT_MS', ''),
  },
  {
    name: 'overload-hides-partition',
    scenario: 'busy-and-isolated',
    rule: 'Load does not excuse commits that reach no replica.',
    edits: without('load.awaitsAcknowledgment && isCutOff', 'false'),
  },
  {
    name: 'overload-without-end',
    scenario: 'busy-for-good',
    rule: 'A busy primary must still make progress.',
    edits: without('forMs >= BUSY_MS * factor', 'false'),
  },
];
