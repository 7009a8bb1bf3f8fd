import { after, before, fault, scenario, type Scenario } from './scenario.ts';

/** R1 alone acknowledges, and has the latest writes only in its relay log. */
const ONLY_R1 = [
  fault({ at: 3000, kind: 'isolate-from-members', target: 2, forMs: 6000 }),
  fault({ at: 4000, kind: 'lag', target: 1, forMs: 5000 }),
];
/** Only what R1 has synced survives. */
const POWER_CUT = [
  fault({ at: 8000, kind: 'power', target: 1, forMs: 300 }),
  fault({ at: 8000, kind: 'lose-disk', target: 0, forMs: 3000 }),
];
/** A sync fails on a lagging R1 while no operator polls its proxy. */
const UNSEEN_FAILURE = [
  fault({ at: 3000, kind: 'lag', target: 1, forMs: 9000 }),
  fault({ at: 5000, kind: 'operator-kill', target: 0, forMs: 1500 }),
  fault({ at: 5200, kind: 'sync-fails', target: 1, forMs: 600 }),
];

/** Scenarios for each rule of docs/internals/durability.md, in the same order. */
const RULES: readonly Scenario[] = [
  scenario(
    'acknowledged-during-a-sync',
    'R1 receives transactions during slow syncs. Then it loses power, and P its disk.',
    [...ONLY_R1, fault({ at: 4000, kind: 'proxy-slow', target: 1, forMs: 4000 }), ...POWER_CUT],
    { ends: 'healed or refused' },
  ),
  scenario(
    'reconnect-with-unsynced-tail',
    "R1's proxy restarts during a sync while no operator runs. R1 reconnects by itself.",
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 4000 }),
      fault({ at: 4000, kind: 'proxy-slow', target: 1, forMs: 3000 }),
      fault({ at: 5000, kind: 'operator-kill', target: 0, forMs: 4000 }),
      fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 100 }),
    ],
  ),
  scenario(
    'constant-rotation',
    "R1's relay log rotates constantly. Then it loses power, and P its disk.",
    [...ONLY_R1, ...POWER_CUT],
    { relayLogSize: 3 },
  ),
  scenario(
    'second-sync-succeeds',
    'A sync fails on R1 while no operator runs. R1 reconnects, and the next sync succeeds.',
    [
      ...ONLY_R1,
      fault({ at: 5000, kind: 'operator-kill', target: 0, forMs: 3000 }),
      fault({ at: 6000, kind: 'sync-fails', target: 1, forMs: 400 }),
      ...POWER_CUT,
    ],
  ),
  scenario(
    'gap-in-the-relay-log',
    'A sync fails on R1, which has much left to apply.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 5000 }),
      fault({ at: 6000, kind: 'sync-fails', target: 1, forMs: 400 }),
    ],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'unreported-gap',
    'A sync fails on R1, and its proxy dies before it reports that.',
    [...UNSEEN_FAILURE, fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 9000 })],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'unreported-gap-in-a-failover',
    'A sync fails on R1, and its proxy and P die before any report.',
    [
      ...UNSEEN_FAILURE,
      fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 9000 }),
      fault({ at: 6000, kind: 'kill', target: 0, forMs: 9000 }),
    ],
  ),
  scenario(
    'forgotten-gap',
    'A sync fails on R1, and its proxy restarts without a record of that.',
    [...UNSEEN_FAILURE, fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 100 })],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'without-proxy',
    'R1 has no proxy. It loses power, and P its disk.',
    [...ONLY_R1, ...POWER_CUT],
    { withoutProxy: [0, 1] },
  ),
  scenario(
    'fallback-with-unsynced-tail',
    "R1's proxy dies during a sync, and R1 connects directly.",
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 5000 }),
      fault({ at: 4000, kind: 'proxy-slow', target: 1, forMs: 3000 }),
      fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 9000 }),
    ],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'applier-stops-in-a-reroute',
    "R1's proxy dies, and its applier fails just as the operator begins to change the route.",
    [
      ...ONLY_R1,
      fault({ at: 6000, kind: 'proxy-kill', target: 1, forMs: 3000 }),
      before('STOP REPLICA IO_THREAD', { at: 6000, kind: 'disk-full', target: 1, forMs: 3000 }),
      before('STOP REPLICA IO_THREAD', {
        at: 6000,
        kind: 'operator-pause',
        target: 1,
        forMs: 1500,
      }),
    ],
  ),
  scenario(
    'applier-stops-in-a-return',
    "R1's applier fails just as the operator begins to move R1 back to its proxy.",
    [
      fault({ at: 3000, kind: 'proxy-kill', target: 1, forMs: 3000 }),
      fault({ at: 3500, kind: 'isolate-from-members', target: 2, forMs: 6000 }),
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 5000 }),
      before('STOP REPLICA IO_THREAD', { at: 6000, kind: 'disk-full', target: 1, forMs: 3000 }),
      before('STOP REPLICA IO_THREAD', {
        at: 6000,
        kind: 'operator-pause',
        target: 1,
        forMs: 1500,
      }),
    ],
  ),
  scenario(
    'unsynced-copy',
    'R2 needs a re-seed. R1 has received the writes that R2 acknowledged, but has not synced them.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 6000 }),
      fault({ at: 4000, kind: 'proxy-slow', target: 1, forMs: 6000 }),
      fault({ at: 6000, kind: 'applier-breaks', target: 2, forMs: 1 }),
    ],
  ),
];

const FAILURES = [
  ['proxy-kill', 'dead', { gapMs: 1500, failovers: 0 }],
  ['proxy-freeze', 'frozen', { gapMs: 2000, failovers: 0 }],
  ['proxy-slow', 'slow', { failovers: 0 }],
  ['sync-fails', 'unable to sync', { gapMs: 1500, failovers: 0 }],
  ['proxy-stall', 'responding without forwarding', { gapMs: 9000, failovers: 2 }],
] as const;

export const GROUP_SYNC: readonly Scenario[] = [
  ...RULES,
  ...FAILURES.flatMap(([kind, state, limits]) => [
    scenario(
      `${kind}-on-one`,
      `R1's proxy is ${state}. Writes continue.`,
      [fault({ at: 5000, kind, target: 1, forMs: 15_000 })],
      { gapMs: 500, failovers: 0 },
    ),
    scenario(
      `${kind}-on-all`,
      `Every proxy is ${state}.`,
      ([0, 1, 2] as const).map((member) =>
        fault({ at: 5000, kind, target: member, forMs: 20_000 }),
      ),
      limits,
    ),
  ]),
  scenario(
    'applied-long-before-synced',
    'Syncs take 4 s on both replicas, which apply each commit before P finishes it.',
    [
      fault({ at: 5000, kind: 'proxy-slow', target: 1, forMs: 15_000 }),
      fault({ at: 5000, kind: 'proxy-slow', target: 2, forMs: 15_000 }),
    ],
    { slowSyncMs: 4000, failovers: 0 },
  ),
  scenario(
    'failover-with-frozen-proxies',
    'P dies just after both proxies have frozen, so the operator still trusts them.',
    [
      fault({ at: 5000, kind: 'proxy-freeze', target: 1, forMs: 20_000 }),
      fault({ at: 5000, kind: 'proxy-freeze', target: 2, forMs: 20_000 }),
      fault({ at: 5010, kind: 'kill', target: 0, forMs: 20_000 }),
    ],
    { gapMs: 4500 },
  ),
  scenario(
    'return-to-stalled-proxies',
    'Both proxies restart, and then respond without forwarding. One replica must stay direct.',
    ([1, 2] as const).flatMap((member) => [
      fault({ at: 4000, kind: 'proxy-kill', target: member, forMs: 2000 }),
      fault({ at: 5500, kind: 'proxy-stall', target: member, forMs: 20_000 }),
    ]),
    { gapMs: 1500, failovers: 0 },
  ),
  scenario(
    'applied-but-unacknowledged',
    "R2 applies R1's epoch row, fails to sync it, and loses its disk. That epoch has no data to lose.",
    [
      fault({ at: 4000, kind: 'isolate-from-members', target: 2, forMs: 1000 }),
      fault({ at: 4900, kind: 'power', target: 0, forMs: 9000 }),
      before('INSERT INTO', { at: 5000, kind: 'sync-fails', target: 2, forMs: 3000 }),
      before('INSERT INTO', { at: 5000, kind: 'proxy-slow', target: 2, forMs: 3000 }),
      fault({ at: 6400, kind: 'lose-disk', target: 2, forMs: 500 }),
    ],
    { seed: 9, ends: 'healed or refused' },
  ),
  scenario(
    'operator-dies-in-a-reroute',
    'The operator dies while it connects R1 directly. Later R2 dies, and R1 is needed.',
    [
      fault({ at: 5000, kind: 'proxy-kill', target: 1, forMs: 20_000 }),
      after('sync_relay_log = 1', { at: 5000, kind: 'operator-kill', target: 1, forMs: 500 }),
      fault({ at: 10_000, kind: 'kill', target: 2, forMs: 12_000 }),
    ],
    { gapMs: 1000 },
  ),
];
