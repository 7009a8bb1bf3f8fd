import { before, fault, scenario, type Scenario } from './scenario.ts';

const WRITER = fault({ at: 4000, kind: 'long-writer', target: 0, forMs: 16_000 });
const FORCED = fault({ at: 12_000, kind: 'forced-switchover', target: 0, forMs: 1 });

export const LONG_WRITER_SCENARIOS: readonly Scenario[] = [
  scenario(
    'deferred-rollback',
    'A forced switchover kills a long statement on P, which rolls it back after the promotion.',
    [WRITER, FORCED],
    { gapMs: 3000 },
  ),
  scenario(
    'long-writer-with-replica-away',
    'R2 is down, so P must acknowledge for R1. Even a forced switchover waits for the statement.',
    [WRITER, fault({ at: 6000, kind: 'kill', target: 2, forMs: 20_000 }), FORCED],
    { gapMs: 3000 },
  ),
  scenario(
    'replica-lost-during-rollback',
    'A replica dies just before it is fenced, so the failover needs P, which is rolling back.',
    [
      WRITER,
      FORCED,
      before('STOP REPLICA', { at: 12_000, kind: 'kill', target: 2, forMs: 14_000 }),
    ],
  ),
];
