import { fault, scenario, type Scenario } from './scenario.ts';

export const HUNG_FILES: readonly Scenario[] = [
  scenario(
    'hung-reads',
    "P's writers wait for uncached pages, and none reaches its commit.",
    [fault({ at: 4000, kind: 'reads-hang', target: 0, forMs: 20_000 })],
    { gapMs: 10_000, failovers: 1 },
  ),
  scenario(
    'hung-flushes',
    "P's writers wait for a page whose background write hangs.",
    [fault({ at: 4000, kind: 'flushes-hang', target: 0, forMs: 20_000 })],
    { gapMs: 14_000, failovers: 1 },
  ),
  scenario(
    'hung-truncate',
    "P's writers wait behind a TRUNCATE that hangs on the disk.",
    [fault({ at: 4000, kind: 'truncate-hangs', target: 0, forMs: 20_000 })],
    { gapMs: 14_000, failovers: 1 },
  ),
  scenario(
    'no-files',
    'P cannot create files, although its commits succeed.',
    [fault({ at: 4000, kind: 'disk-full', target: 0, forMs: 20_000 })],
    { failovers: 1 },
  ),
  scenario(
    'no-files-anywhere',
    'No member can create files, so another primary would be no better.',
    ([0, 1, 2] as const).map((target) =>
      fault({ at: 4000 + 500 * target, kind: 'disk-full', target, forMs: 20_000 }),
    ),
    { failovers: 0 },
  ),
  scenario(
    'only-locked',
    "P's writers wait for a client's table lock.",
    [fault({ at: 4000, kind: 'table-locked', target: 0, forMs: 20_000 })],
    { failovers: 0 },
  ),
];
