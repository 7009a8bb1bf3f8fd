import { after, before, fault, scenario, type Scenario } from './scenario.ts';

const RECEIVED = { durability: 'received' } as const;
/** Slows both replicas' appliers, so that they have the latest writes only in their relay logs. */
const LAGGING = [
  fault({ at: 4000, kind: 'lag', target: 1, forMs: 3000 }),
  fault({ at: 4000, kind: 'lag', target: 2, forMs: 3000 }),
];
const REPLICAS_OFF = [
  fault({ at: 6000, kind: 'power', target: 1, forMs: 500 }),
  fault({ at: 6000, kind: 'power', target: 2, forMs: 500 }),
];
const PRIMARY_LAST = [
  ...LAGGING,
  ...REPLICAS_OFF,
  fault({ at: 6000, kind: 'power', target: 0, forMs: 8000 }),
];

export const DURABILITY: readonly Scenario[] = [
  scenario('forgotten-by-all', 'All lose power, and P returns last.', PRIMARY_LAST, RECEIVED),
  scenario(
    'forgotten-and-lost',
    'All lose power, and P returns without its disk.',
    [...LAGGING, ...REPLICAS_OFF, fault({ at: 6000, kind: 'lose-disk', target: 0, forMs: 2000 })],
    { ...RECEIVED, ends: 'refused' },
  ),
  scenario(
    'forgotten-before-a-change',
    'All lose power, and return with mysql.durability: synced, P last.',
    PRIMARY_LAST,
    { durability: 'to-synced' },
  ),
  scenario(
    'synced-before-a-change',
    'All lose power, and return with mysql.durability: received. P is not needed.',
    [...REPLICAS_OFF, fault({ at: 6000, kind: 'power', target: 0, forMs: 20_000 })],
    { durability: 'to-received', gapMs: 9000 },
  ),
  scenario(
    'guarantor-suffices',
    'After a failover all lose power. The new primary and one replica continue alone.',
    [fault({ at: 3000, kind: 'kill', target: 0, forMs: 23_000 }), ...REPLICAS_OFF],
    { ...RECEIVED, gapMs: 9000 },
  ),
  ...(['received', 'to-synced'] as const).map((durability) =>
    scenario(
      `witness-again-${durability}`,
      'R1 loses power and catches up. Then P fails, and is replaced at once.',
      [
        fault({ at: 3000, kind: 'power', target: 1, forMs: 100 }),
        fault({ at: 12_000, kind: 'kill', target: 0, forMs: 14_000 }),
      ],
      { durability, gapMs: 9000 },
    ),
  ),
  scenario(
    'forgotten-in-an-election',
    'R1 alone has the last writes, and loses power between its fence and the election.',
    [
      fault({ at: 3000, kind: 'isolate-from-members', target: 2, forMs: 3000 }),
      fault({ at: 3000, kind: 'lag', target: 1, forMs: 5000 }),
      fault({ at: 6000, kind: 'power', target: 0, forMs: 15_000 }),
      after("FOR CHANNEL 'epoch'", { at: 6000, kind: 'power', target: 1, forMs: 100 }),
    ],
    RECEIVED,
  ),
  scenario(
    'guarantor-not-fenced',
    'All lose power. P returns, and fails again while the others are fenced.',
    [
      ...PRIMARY_LAST,
      before('STOP REPLICA IO_THREAD', { at: 7000, kind: 'kill', target: 0, forMs: 6000 }),
    ],
    RECEIVED,
  ),
  scenario(
    'forgotten-after-a-failover',
    'R1 replaces P. Then R1 and R2 lose power, and R2 returns with P, whose data is old.',
    [
      fault({ at: 3000, kind: 'kill', target: 0, forMs: 4000 }),
      fault({ at: 3000, kind: 'lag', target: 2, forMs: 4000 }),
      fault({ at: 6000, kind: 'power', target: 1, forMs: 8000 }),
      fault({ at: 6000, kind: 'power', target: 2, forMs: 500 }),
    ],
    RECEIVED,
  ),
  scenario(
    'forgotten-in-flight',
    'R1 acknowledges a commit, forgets it, and is back before that commit has finished on P.',
    [
      fault({ at: 4000, kind: 'isolate-from-members', target: 2, forMs: 5000 }),
      fault({ at: 5000, kind: 'commits-stall', target: 0, forMs: 2200 }),
      fault({ at: 5000, kind: 'disk-full', target: 1, forMs: 400 }),
      fault({ at: 5300, kind: 'power', target: 1, forMs: 100 }),
      fault({ at: 5300, kind: 'isolate-from-members', target: 0, forMs: 6000 }),
      fault({ at: 5300, kind: 'operator-kill', target: 0, forMs: 1700 }),
      fault({ at: 8400, kind: 'power', target: 0, forMs: 9000 }),
    ],
    { ...RECEIVED, load: { writers: 2, pauseMs: 150, timeoutMs: 5000 } },
  ),
  scenario(
    'forgotten-while-catching-up',
    'R1 alone has the last writes and loses power. P fails before R1 has them again.',
    [
      fault({ at: 3000, kind: 'isolate-from-members', target: 2, forMs: 9000 }),
      fault({ at: 3000, kind: 'lag', target: 1, forMs: 3000 }),
      fault({ at: 6000, kind: 'power', target: 1, forMs: 100 }),
      before('START REPLICA', { at: 6000, kind: 'power', target: 0, forMs: 9000 }),
    ],
    RECEIVED,
  ),
];
