import { at, fault, scenario, type Scenario } from './scenario.ts';

const RECEIVED = { durability: 'received' } as const;
/** Slows both replicas' appliers, so that they have the latest writes only in their relay logs. */
const LAGGING = [fault(4000, 'lag', 1, 3000), fault(4000, 'lag', 2, 3000)];
const REPLICAS_OFF = [fault(6000, 'power', 1, 500), fault(6000, 'power', 2, 500)];
const PRIMARY_LAST = [...LAGGING, ...REPLICAS_OFF, fault(6000, 'power', 0, 8000)];

export const DURABILITY: readonly Scenario[] = [
  scenario('forgotten-by-all', 'All lose power, and P returns last.', PRIMARY_LAST, RECEIVED),
  scenario(
    'forgotten-and-lost',
    'All lose power, and P returns without its disk.',
    [...LAGGING, ...REPLICAS_OFF, fault(6000, 'lose-disk', 0, 2000)],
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
    [...REPLICAS_OFF, fault(6000, 'power', 0, 20_000)],
    { durability: 'to-received', gapMs: 9000 },
  ),
  scenario(
    'guarantor-suffices',
    'After a failover all lose power. The new primary and one replica continue alone.',
    [fault(3000, 'kill', 0, 23_000), ...REPLICAS_OFF],
    { ...RECEIVED, gapMs: 9000 },
  ),
  ...(['received', 'to-synced'] as const).map((durability) =>
    scenario(
      `witness-again-${durability}`,
      'R1 loses power and catches up. Then P fails, and is replaced at once.',
      [fault(3000, 'power', 1, 100), fault(12_000, 'kill', 0, 14_000)],
      { durability, gapMs: 9000 },
    ),
  ),
  scenario(
    'forgotten-in-an-election',
    'R1 alone has the last writes, and loses power between its fence and the election.',
    [
      fault(3000, 'isolate-from-members', 2, 3000),
      fault(3000, 'lag', 1, 5000),
      fault(6000, 'power', 0, 15_000),
      at(6000, ['after', "FOR CHANNEL 'epoch'"], ['power', 1, 100]),
    ],
    RECEIVED,
  ),
  scenario(
    'guarantor-not-fenced',
    'All lose power. P returns, and fails again while the others are fenced.',
    [...PRIMARY_LAST, at(7000, ['before', 'STOP REPLICA IO_THREAD'], ['kill', 0, 6000])],
    RECEIVED,
  ),
  scenario(
    'forgotten-after-a-failover',
    'R1 replaces P. Then R1 and R2 lose power, and R2 returns with P, whose data is old.',
    [
      fault(3000, 'kill', 0, 4000),
      fault(3000, 'lag', 2, 4000),
      fault(6000, 'power', 1, 8000),
      fault(6000, 'power', 2, 500),
    ],
    RECEIVED,
  ),
  scenario(
    'forgotten-in-flight',
    'R1 acknowledges a commit, forgets it, and is back before that commit has finished on P.',
    [
      fault(4000, 'isolate-from-members', 2, 5000),
      fault(5000, 'commits-stall', 0, 2200),
      fault(5000, 'disk-full', 1, 400),
      fault(5300, 'power', 1, 100),
      fault(5300, 'isolate-from-members', 0, 6000),
      fault(5300, 'operator-kill', 0, 1700),
      fault(8400, 'power', 0, 9000),
    ],
    { ...RECEIVED, load: { writers: 2, pauseMs: 150, timeoutMs: 5000 } },
  ),
  scenario(
    'forgotten-while-catching-up',
    'R1 alone has the last writes and loses power. P fails before R1 has them again.',
    [
      fault(3000, 'isolate-from-members', 2, 9000),
      fault(3000, 'lag', 1, 3000),
      fault(6000, 'power', 1, 100),
      at(6000, ['before', 'START REPLICA'], ['power', 0, 9000]),
    ],
    RECEIVED,
  ),
];
