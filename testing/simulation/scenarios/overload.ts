import { fault, scenario, type Scenario } from './scenario.ts';

const BUSY = fault({ at: 2500, kind: 'busy', target: 'primary', forMs: 25_000 });

export const OVERLOADS: readonly Scenario[] = [
  scenario(
    'only-overloaded',
    'P accepts logins, but commits and polls wait for seconds behind 500 sessions.',
    [fault({ at: 4600, kind: 'overload', target: 'primary', forMs: 22_000 })],
    { failovers: 0 },
  ),
  scenario(
    'overload-ends',
    'The load ends just before the commits behind it finish.',
    [fault({ at: 4600, kind: 'overload', target: 'primary', forMs: 3500 })],
    { failovers: 0 },
  ),
  scenario(
    'load-follows-the-primary',
    'Whichever member is the primary gets no CPU for seconds at a time, as if it were frozen.',
    [fault({ at: 4000, kind: 'starvation', target: 'primary', forMs: 22_000 })],
    { failovers: 1 },
  ),
  scenario(
    'busy-and-frozen',
    'P freezes under load.',
    [BUSY, fault({ at: 5000, kind: 'freeze', target: 0, forMs: 12_000 })],
    {
      gapMs: 3000,
    },
  ),
  scenario(
    'busy-with-a-hung-disk',
    "P's disk hangs, and sessions pile up behind it.",
    [BUSY, fault({ at: 5000, kind: 'disk-hangs', target: 0, forMs: 12_000 })],
    { gapMs: 6000 },
  ),
  scenario(
    'busy-and-isolated',
    'P is cut off from R1 and R2 under load.',
    [BUSY, fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 12_000 })],
    { gapMs: 6000 },
  ),
  scenario(
    'busy-for-good',
    'P is deadlocked: it looks busy, and never finishes a commit.',
    [BUSY, fault({ at: 3000, kind: 'commits-stall', target: 0, forMs: 24_900 })],
    { gapMs: 23_500 },
  ),
];
