import { fault, scenario, type Scenario } from './scenario.ts';

const BUSY = fault(2500, 'busy', 'primary', 25_000);

export const OVERLOADS: readonly Scenario[] = [
  scenario(
    'only-overloaded',
    'P accepts logins, but commits and polls wait for seconds behind 500 sessions.',
    [fault(4600, 'overload', 'primary', 22_000)],
    { failovers: 0 },
  ),
  scenario(
    'overload-ends',
    'The load ends just before the commits behind it finish.',
    [fault(4600, 'overload', 'primary', 3500)],
    { failovers: 0 },
  ),
  scenario(
    'load-follows-the-primary',
    'Whichever member is the primary gets no CPU for seconds at a time, as if it were frozen.',
    [fault(4000, 'starvation', 'primary', 22_000)],
    { failovers: 1 },
  ),
  scenario('busy-and-frozen', 'P freezes under load.', [BUSY, fault(5000, 'freeze', 0, 12_000)], {
    gapMs: 3000,
  }),
  scenario(
    'busy-with-a-hung-disk',
    "P's disk hangs, and sessions pile up behind it.",
    [BUSY, fault(5000, 'disk-hangs', 0, 12_000)],
    { gapMs: 6000 },
  ),
  scenario(
    'busy-and-isolated',
    'P is cut off from R1 and R2 under load.',
    [BUSY, fault(5000, 'isolate-from-members', 0, 12_000)],
    { gapMs: 6000 },
  ),
  scenario(
    'busy-for-good',
    'P is deadlocked: it looks busy, and never finishes a commit.',
    [BUSY, fault(3000, 'commits-stall', 0, 24_900)],
    { gapMs: 23_500 },
  ),
];
