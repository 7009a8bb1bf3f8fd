import { fault, scenario, type Scenario } from './scenario.ts';

export const HUNG_FILES: readonly Scenario[] = [
  scenario(
    'hung-reads',
    "P's writers wait for uncached pages, and none reaches its commit.",
    [fault(4000, 'reads-hang', 0, 20_000)],
    { gapMs: 10_000, failovers: 1 },
  ),
  scenario(
    'hung-flushes',
    "P's writers wait for a page whose background write hangs.",
    [fault(4000, 'flushes-hang', 0, 20_000)],
    { gapMs: 14_000, failovers: 1 },
  ),
  scenario(
    'hung-truncate',
    "P's writers wait behind a TRUNCATE that hangs on the disk.",
    [fault(4000, 'truncate-hangs', 0, 20_000)],
    { gapMs: 14_000, failovers: 1 },
  ),
  scenario(
    'only-locked',
    "P's writers wait for a client's table lock.",
    [fault(4000, 'table-locked', 0, 20_000)],
    { failovers: 0 },
  ),
];
