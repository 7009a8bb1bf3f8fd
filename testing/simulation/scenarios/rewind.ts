import { fault, scenario, type Scenario } from './scenario.ts';

const REQUIRED = { rewind: 'required' } as const;
/** Partitions the primary (P) from its replicas, so that its commits hang. */
const CUT_OFF = fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 900 });

export const REWINDS: readonly Scenario[] = [
  scenario(
    'rewound-after-crash',
    'P loses power with hung commits.',
    [CUT_OFF, fault({ at: 5600, kind: 'power', target: 0, forMs: 2000 })],
    REQUIRED,
  ),
  scenario(
    'rewound-after-freeze',
    'P thaws, and commits what its clients sent meanwhile.',
    [fault({ at: 5000, kind: 'freeze', target: 0, forMs: 5000 })],
    REQUIRED,
  ),
  scenario(
    'rewound-after-partition',
    'The operator has P killed long before P can reach the other members again.',
    [fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 13_000 })],
    REQUIRED,
  ),
  scenario(
    'rewound-again',
    'Six primaries in a row die with hung commits, and return to their earlier server UUIDs.',
    [3000, 7000, 11_000, 15_000, 19_000, 23_000].flatMap((at) => [
      fault({ at, kind: 'isolate-from-members', target: 'primary', forMs: 900 }),
      fault({ at: at + 600, kind: 'kill', target: 'primary', forMs: 1000 }),
    ]),
    REQUIRED,
  ),
  scenario(
    'no-rewind-behind-a-backlog',
    'P dies while R1 and R2 lag. It starts without waiting for a rewind command, and wins the ' +
      'election.',
    [
      fault({ at: 3000, kind: 'lag', target: 1, forMs: 18_000 }),
      fault({ at: 3000, kind: 'lag', target: 2, forMs: 18_000 }),
      fault({ at: 12_000, kind: 'kill', target: 0, forMs: 100 }),
    ],
    { load: { writers: 2, pauseMs: 30 }, gapMs: 5000 },
  ),
  scenario(
    'stopped-with-hung-commits',
    'P shuts down, which commits its hung transactions and closes its log.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
      fault({ at: 5600, kind: 'stop', target: 0, forMs: 4000 }),
    ],
  ),
  scenario(
    'wrong-cut',
    'P commits without a replica and loses power, so the transactions that it cuts stay in its data.',
    [
      CUT_OFF,
      fault({ at: 5100, kind: 'stale-ack', target: 0, forMs: 1 }),
      fault({ at: 5600, kind: 'power', target: 0, forMs: 2000 }),
    ],
  ),
  scenario(
    'rewind-by-a-deposed-primary',
    'P is cut off; R1 takes over and dies; R2 loses its disk; a new operator finds only P open.',
    [
      fault({ at: 4000, kind: 'isolate', target: 0, forMs: 5000 }),
      fault({ at: 8500, kind: 'operator-kill', target: 0, forMs: 1000 }),
      fault({ at: 8500, kind: 'kill', target: 1, forMs: 2500 }),
      fault({ at: 8500, kind: 'lose-disk', target: 2, forMs: 100 }),
    ],
    { ends: 'healed or refused' },
  ),
];
