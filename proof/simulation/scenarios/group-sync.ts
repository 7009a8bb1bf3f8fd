import { at, fault, scenario, type Scenario } from './scenario.ts';

/** R1 alone acknowledges, and has the latest writes only in its relay log. */
const ONLY_R1 = [fault(3000, 'isolate-from-members', 2, 6000), fault(4000, 'lag', 1, 5000)];
/** Only what R1 has synced survives. */
const POWER_CUT = [fault(8000, 'power', 1, 300), fault(8000, 'lose-disk', 0, 3000)];
/** A sync fails on a lagging R1 while no operator polls its proxy. */
const UNSEEN_FAILURE = [
  fault(3000, 'lag', 1, 9000),
  fault(5000, 'operator-kill', 0, 1500),
  fault(5200, 'sync-fails', 1, 600),
];

/** Scenarios for each rule of docs/internals/group-sync.md, in the same order. */
const RULES: readonly Scenario[] = [
  scenario(
    'acknowledged-during-a-sync',
    'R1 receives transactions during slow syncs. Then it loses power, and P its disk.',
    [...ONLY_R1, fault(4000, 'proxy-slow', 1, 4000), ...POWER_CUT],
    { ends: 'healed or refused' },
  ),
  scenario(
    'reconnect-with-unsynced-tail',
    "R1's proxy restarts during a sync while no operator runs. R1 reconnects by itself.",
    [
      fault(4000, 'lag', 1, 4000),
      fault(4000, 'proxy-slow', 1, 3000),
      fault(5000, 'operator-kill', 0, 4000),
      fault(6000, 'proxy-kill', 1, 100),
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
      fault(5000, 'operator-kill', 0, 3000),
      fault(6000, 'sync-fails', 1, 400),
      ...POWER_CUT,
    ],
  ),
  scenario(
    'gap-in-the-relay-log',
    'A sync fails on R1, which has much left to apply.',
    [fault(4000, 'lag', 1, 5000), fault(6000, 'sync-fails', 1, 400)],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'unreported-gap',
    'A sync fails on R1, and its proxy dies before it reports that.',
    [...UNSEEN_FAILURE, fault(6000, 'proxy-kill', 1, 9000)],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'unreported-gap-in-a-failover',
    'A sync fails on R1, and its proxy and P die before any report.',
    [...UNSEEN_FAILURE, fault(6000, 'proxy-kill', 1, 9000), fault(6000, 'kill', 0, 9000)],
  ),
  scenario(
    'forgotten-gap',
    'A sync fails on R1, and its proxy restarts without a record of that.',
    [...UNSEEN_FAILURE, fault(6000, 'proxy-kill', 1, 100)],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'upgrade-without-proxy',
    'R1 has no proxy yet. It loses power, and P its disk.',
    [...ONLY_R1, ...POWER_CUT],
    { withoutProxy: [0, 1] },
  ),
  scenario(
    'fallback-with-unsynced-tail',
    "R1's proxy dies during a sync, and R1 connects directly.",
    [
      fault(4000, 'lag', 1, 5000),
      fault(4000, 'proxy-slow', 1, 3000),
      fault(6000, 'proxy-kill', 1, 9000),
    ],
    { gapMs: 1000, failovers: 0 },
  ),
  scenario(
    'applier-stops-in-a-reroute',
    "R1's proxy dies, and its applier fails just as the operator begins to change the route.",
    [
      ...ONLY_R1,
      fault(6000, 'proxy-kill', 1, 3000),
      at(6000, ['before', 'STOP REPLICA IO_THREAD'], ['disk-full', 1, 3000]),
      at(6000, ['before', 'STOP REPLICA IO_THREAD'], ['operator-pause', 1, 1500]),
    ],
  ),
  scenario(
    'applier-stops-in-a-return',
    "R1's applier fails just as the operator begins to move R1 back to its proxy.",
    [
      fault(3000, 'proxy-kill', 1, 3000),
      fault(3500, 'isolate-from-members', 2, 6000),
      fault(4000, 'lag', 1, 5000),
      at(6000, ['before', 'STOP REPLICA IO_THREAD'], ['disk-full', 1, 3000]),
      at(6000, ['before', 'STOP REPLICA IO_THREAD'], ['operator-pause', 1, 1500]),
    ],
  ),
  scenario(
    'unsynced-copy',
    'R2 needs a re-seed. R1 has received the writes that R2 acknowledged, but has not synced them.',
    [
      fault(4000, 'lag', 1, 6000),
      fault(4000, 'proxy-slow', 1, 6000),
      fault(6000, 'applier-breaks', 2, 1),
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
      [fault(5000, kind, 1, 15_000)],
      { gapMs: 500, failovers: 0 },
    ),
    scenario(
      `${kind}-on-all`,
      `Every proxy is ${state}.`,
      ([0, 1, 2] as const).map((member) => fault(5000, kind, member, 20_000)),
      limits,
    ),
  ]),
  scenario(
    'applied-long-before-synced',
    'Syncs take 4 s on both replicas, which apply each commit before P finishes it.',
    [fault(5000, 'proxy-slow', 1, 15_000), fault(5000, 'proxy-slow', 2, 15_000)],
    { slowSyncMs: 4000, failovers: 0 },
  ),
  scenario(
    'failover-with-frozen-proxies',
    'P dies just after both proxies have frozen, so the operator still trusts them.',
    [
      fault(5000, 'proxy-freeze', 1, 20_000),
      fault(5000, 'proxy-freeze', 2, 20_000),
      fault(5010, 'kill', 0, 20_000),
    ],
    { gapMs: 4500 },
  ),
  scenario(
    'return-to-stalled-proxies',
    'Both proxies restart, and then respond without forwarding. One replica must stay direct.',
    ([1, 2] as const).flatMap((member) => [
      fault(4000, 'proxy-kill', member, 2000),
      fault(5500, 'proxy-stall', member, 20_000),
    ]),
    { gapMs: 1500, failovers: 0 },
  ),
  scenario(
    'applied-but-unacknowledged',
    "R2 applies R1's epoch row, fails to sync it, and loses its disk. That epoch has no data to lose.",
    [
      fault(4000, 'isolate-from-members', 2, 1000),
      fault(4900, 'power', 0, 9000),
      at(5000, ['before', 'INSERT INTO'], ['sync-fails', 2, 3000]),
      at(5000, ['before', 'INSERT INTO'], ['proxy-slow', 2, 3000]),
      fault(6400, 'lose-disk', 2, 500),
    ],
    { seed: 9, ends: 'healed or refused' },
  ),
  scenario(
    'operator-dies-in-a-reroute',
    'The operator dies while it connects R1 directly. Later R2 dies, and R1 is needed.',
    [
      fault(5000, 'proxy-kill', 1, 20_000),
      at(5000, ['after', 'sync_relay_log = 1'], ['operator-kill', 1, 500]),
      fault(10_000, 'kill', 2, 12_000),
    ],
    { gapMs: 1000 },
  ),
];
