import { fault, scenario, type Scenario } from './scenario.ts';

const REQUIRED = { rewind: 'required' } as const;
/** Partitions the primary (P) from its replicas, so that its commits hang. */
const CUT_OFF = fault(5000, 'isolate-from-members', 0, 900);

export const REWINDS: readonly Scenario[] = [
  scenario(
    'rewound-after-crash',
    'P loses power with hung commits.',
    [CUT_OFF, fault(5600, 'power', 0, 2000)],
    REQUIRED,
  ),
  scenario(
    'rewound-after-freeze',
    'P thaws, and commits what its clients sent meanwhile.',
    [fault(5000, 'freeze', 0, 5000)],
    REQUIRED,
  ),
  scenario(
    'rewound-after-partition',
    'The operator has P killed long before P can reach the other members again.',
    [fault(5000, 'isolate-from-members', 0, 13_000)],
    REQUIRED,
  ),
  scenario(
    'no-rewind-behind-a-backlog',
    'P dies while R1 and R2 lag. It starts without waiting for a rewind command, and wins the ' +
      'election.',
    [fault(3000, 'lag', 1, 18_000), fault(3000, 'lag', 2, 18_000), fault(12_000, 'kill', 0, 100)],
    { load: { writers: 2, pauseMs: 30 }, gapMs: 5000 },
  ),
  scenario(
    'stopped-with-hung-commits',
    'P shuts down, which commits its hung transactions and closes its log.',
    [fault(5000, 'isolate-from-members', 0, 3000), fault(5600, 'stop', 0, 4000)],
  ),
  scenario(
    'wrong-cut',
    'P commits without a replica and loses power, so the transactions that it cuts stay in its data.',
    [CUT_OFF, fault(5100, 'stale-ack', 0, 1), fault(5600, 'power', 0, 2000)],
  ),
  scenario(
    'rewind-by-a-deposed-primary',
    'P is cut off; R1 takes over and dies; R2 loses its disk; a new operator finds only P open.',
    [
      fault(4000, 'isolate', 0, 5000),
      fault(8500, 'operator-kill', 0, 1000),
      fault(8500, 'kill', 1, 2500),
      fault(8500, 'lose-disk', 2, 100),
    ],
    { ends: 'healed or refused' },
  ),
];
