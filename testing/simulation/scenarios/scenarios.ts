import type { Fault, Schedule } from '../schedule.ts';
import { DURABILITY } from './durability.ts';
import { GATEWAY_SCENARIOS } from './gateways.ts';
import { GROUP_SYNC } from './group-sync.ts';
import { HUNG_FILES } from './hung-files.ts';
import { LONG_WRITER_SCENARIOS } from './long-writers.ts';
import { OVERLOADS } from './overload.ts';
import { RESEEDS } from './reseed.ts';
import { REWINDS } from './rewind.ts';
import { after, before, fault, scenario, type Scenario } from './scenario.ts';

const PRIMARY_DIES: readonly Scenario[] = [
  scenario('crashed', 'P dies.', [fault({ at: 5000, kind: 'kill', target: 0, forMs: 4000 })], {
    gapMs: 1500,
  }),
  scenario(
    'accepting-corpse',
    'P freezes, but its kernel still accepts connections. It resumes as a primary without replicas.',
    [fault({ at: 5000, kind: 'freeze', target: 0, forMs: 8000 })],
    { gapMs: 4000 },
  ),
  scenario(
    'dying-slowly',
    'After SIGTERM, P refuses writes immediately but keeps sending heartbeats.',
    [fault({ at: 5000, kind: 'stop', target: 0, forMs: 3000 })],
  ),
  scenario(
    'isolated-primary',
    'P is cut off from R1 and R2 but not from the operator.',
    [fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 8000 })],
    { gapMs: 6000 },
  ),
  scenario(
    'hung-disk',
    "P's disk hangs; connections, heartbeats and probes are fine.",
    [fault({ at: 5000, kind: 'disk-hangs', target: 0, forMs: 9000 })],
    { gapMs: 6000 },
  ),
  scenario(
    'stale-role-reads',
    'P commits without an acknowledgment, dies, comes back read-only and looks like a replica.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
      fault({ at: 5200, kind: 'kill', target: 0, forMs: 4000 }),
    ],
  ),
  scenario(
    'replay-acks',
    "P dies with an unacknowledged write and is promoted again. The client's retry finds its " +
      'idempotency key, and P dies before the write has replicated.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
      fault({ at: 5300, kind: 'kill', target: 0, forMs: 300 }),
      fault({ at: 5300, kind: 'kill', target: 1, forMs: 2500 }),
      after('read_only = OFF, GLOBAL offline', { at: 5400, kind: 'kill', forMs: 6000 }),
    ],
  ),
  scenario(
    'incomparable',
    'P dies with an unacknowledged transaction; R1 is promoted, R2 acknowledges; R1 dies; P ' +
      'comes back.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
      fault({ at: 5300, kind: 'kill', target: 0, forMs: 5000 }),
      after('read_only = OFF, GLOBAL offline', {
        at: 5300,
        kind: 'slow-network',
        target: 0,
        forMs: 1,
      }),
      fault({ at: 8000, kind: 'power', target: 'primary', forMs: 14_000 }),
    ],
  ),
];

const GONE: readonly Scenario[] = [
  scenario(
    'gone-while-frozen',
    'P freezes and then loses power. R1 must resume replication although its connection is ' +
      'never reset.',
    [
      fault({ at: 3000, kind: 'power', target: 1, forMs: 189 }),
      fault({ at: 3606, kind: 'freeze', target: 0, forMs: 122 }),
      fault({ at: 3650, kind: 'power', target: 0, forMs: 123 }),
    ],
    { operators: 2 },
  ),
];

const RELAY_LOGS: readonly Scenario[] = [
  scenario('recovered-away', 'R1 and R2 have acknowledged and not applied; both restart; P dies.', [
    fault({ at: 4000, kind: 'lag', target: 1, forMs: 9000 }),
    fault({ at: 4000, kind: 'lag', target: 2, forMs: 9000 }),
    fault({ at: 7000, kind: 'kill', target: 1, forMs: 300 }),
    fault({ at: 7000, kind: 'kill', target: 2, forMs: 300 }),
    fault({ at: 7000, kind: 'power', target: 0, forMs: 13_000 }),
  ]),
  scenario(
    'purged-by-repoint',
    'A replica that has not applied everything is fenced while its applier is stopped.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 8000 }),
      fault({ at: 4000, kind: 'lag', target: 2, forMs: 8000 }),
      fault({ at: 6500, kind: 'outage', target: 0, forMs: 1500 }),
    ],
  ),
  scenario(
    'late-appliers',
    'R1 and R2 lag when P dies: what they have received is applied before one is elected.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 12_000 }),
      fault({ at: 4000, kind: 'lag', target: 2, forMs: 12_000 }),
      fault({ at: 7000, kind: 'kill', target: 0, forMs: 14_000 }),
    ],
  ),
  scenario(
    'recovered-away-by-setting',
    'Only R1 has acknowledged some writes, and relay_log_recovery discards them unapplied when ' +
      'it restarts. P dies.',
    [
      fault({ at: 4000, kind: 'isolate-from-members', target: 2, forMs: 4000 }),
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 9000 }),
      fault({ at: 7500, kind: 'kill', target: 1, forMs: 300 }),
      fault({ at: 7500, kind: 'power', target: 0, forMs: 14_000 }),
    ],
    { forgetful: 1 },
  ),
  scenario(
    'blackout-and-a-slow-primary',
    'All machines lose power. P restarts, but responds late while R1 and R2 are being fenced.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 6000 }),
      fault({ at: 4000, kind: 'lag', target: 2, forMs: 6000 }),
      fault({ at: 6000, kind: 'blackout', target: 0, forMs: 8000 }),
      before('STOP REPLICA IO_THREAD', {
        at: 6000,
        kind: 'isolate-from-operators',
        target: 0,
        forMs: 1500,
      }),
    ],
  ),
  scenario('blackout', 'All machines lose power.', [
    fault({ at: 4000, kind: 'lag', target: 1, forMs: 6000 }),
    fault({ at: 6000, kind: 'blackout', target: 0, forMs: 8000 }),
  ]),
];

const HALF_DONE: readonly Scenario[] = [
  scenario(
    'row-that-hides',
    'P freezes. R1 writes its epoch row and dies before it replicates. P resumes, and R1 ' +
      'returns with the highest epoch.',
    [
      fault({ at: 5000, kind: 'freeze', target: 0, forMs: 4000 }),
      before('INSERT INTO', { at: 5000, kind: 'isolate-from-members', forMs: 9000 }),
      after('INSERT INTO', { at: 5000, kind: 'power', forMs: 9000 }),
    ],
  ),
  scenario(
    'all-half-promoted',
    'The epoch rows of several promotions in a row are not acknowledged.',
    [
      fault({ at: 6186, kind: 'kill', target: 0, forMs: 1750 }),
      fault({ at: 6186, kind: 'disk-hangs', target: 1, forMs: 12_800 }),
      fault({ at: 12_573, kind: 'mute', target: 2, forMs: 9100 }),
      fault({ at: 16_860, kind: 'freeze', target: 0, forMs: 10_100 }),
    ],
  ),
  scenario(
    'operator-dies-after-fencing',
    'The operator dies between the fence and the promise; another rolls it forward.',
    [
      fault({ at: 5000, kind: 'kill', target: 0, forMs: 6000 }),
      before("FOR CHANNEL 'epoch'", { at: 5000, kind: 'operator-kill', forMs: 9000 }),
    ],
    { operators: 2 },
  ),
  scenario(
    'half-open-lock',
    'The operator dies while its epoch row waits for an acknowledgment.',
    [
      fault({ at: 5000, kind: 'kill', target: 0, forMs: 6000 }),
      before('INSERT INTO', { at: 5000, kind: 'isolate-from-members', forMs: 2500 }),
      after('INSERT INTO', { at: 5000, kind: 'operator-kill', forMs: 9000 }),
    ],
    { operators: 2 },
  ),
  scenario(
    'sleepy-operator',
    'An operator pauses in a failover; another takes over; the first wakes and goes on.',
    [
      fault({ at: 5000, kind: 'kill', target: 0, forMs: 6000 }),
      before('INSERT INTO', { at: 5000, kind: 'operator-pause', forMs: 14_000 }),
    ],
    { operators: 2, lease: true, gapMs: 12_000 },
  ),
];

const DEMOTED: readonly Scenario[] = [
  scenario('semisync-off-ok', 'P is demoted while a commit hangs: its client gets no OK.', [
    fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 12_000 }),
  ]),
  scenario('sigterm-ok', 'P gets SIGTERM while a commit hangs.', [
    fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
    fault({ at: 5400, kind: 'stop', target: 0, forMs: 3000 }),
  ]),
  scenario(
    'read-only-lie',
    'A switchover begins while a commit hangs: super_read_only waits for it.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 5000 }),
      fault({ at: 5300, kind: 'switchover', target: 0, forMs: 1 }),
    ],
  ),
  scenario(
    'unfenced-switchover',
    'A switchover, and the operator does not reach R2, which still follows P.',
    [
      fault({ at: 5000, kind: 'isolate-from-operators', target: 2, forMs: 6000 }),
      fault({ at: 5400, kind: 'switchover', target: 0, forMs: 1 }),
    ],
  ),
  scenario(
    'self-made-outage',
    'R2 is being re-seeded; P is suspected falsely; R1 is its only acknowledger.',
    [
      fault({ at: 5000, kind: 'lose-disk', target: 2, forMs: 300 }),
      after('CLONE', { at: 5000, kind: 'isolate-from-operators', target: 0, forMs: 4000 }),
    ],
  ),
  scenario(
    'no-quorum',
    'P and R2 are unreachable, so there is no quorum and R1 must not be fenced.',
    [
      fault({ at: 5000, kind: 'power', target: 2, forMs: 9000 }),
      fault({ at: 7000, kind: 'isolate-from-operators', target: 0, forMs: 6000 }),
    ],
  ),
];

const WIPED: readonly Scenario[] = [
  scenario(
    'last-copy-wiped',
    'Both appliers break at once: neither is wiped while it may hold the last copy.',
    [
      fault({ at: 5000, kind: 'applier-breaks', target: 1, forMs: 1 }),
      fault({ at: 5000, kind: 'applier-breaks', target: 2, forMs: 1 }),
    ],
  ),
  scenario(
    'errant-donor',
    'R1 returns with an unacknowledged epoch row and replicates temporarily. R2 has lost its ' +
      'disk and its first CLONE was interrupted. It must not be cloned from R1.',
    [
      fault({ at: 5000, kind: 'kill', target: 0, forMs: 300 }),
      before('INSERT INTO', { at: 5000, kind: 'isolate-from-members', forMs: 2500 }),
      after('INSERT INTO', { at: 5000, kind: 'power', forMs: 8500 }),
      after('read_only = OFF, GLOBAL offline', {
        at: 5400,
        kind: 'lose-disk',
        target: 'replica',
        forMs: 5600,
      }),
      fault({ at: 15_500, kind: 'purge', target: 0, forMs: 1 }),
      before('CLONE', { at: 9000, kind: 'kill', forMs: 100 }),
    ],
    { load: { writers: 2, pauseMs: 400 } },
  ),
  scenario(
    'errant-acknowledger',
    'P dies with an unacknowledged transaction, and replicates temporarily because R2 has lost ' +
      'its disk. R2 must not be cloned from P.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 2500 }),
      fault({ at: 5300, kind: 'kill', target: 0, forMs: 2600 }),
      after('read_only = OFF, GLOBAL offline', {
        at: 5300,
        kind: 'lose-disk',
        target: 1,
        forMs: 4000,
      }),
    ],
  ),
  scenario(
    'both-appliers-broken',
    'Both appliers fail, one of them right after a re-seed. Both replicas must keep acknowledging.',
    [
      fault({ at: 3600, kind: 'applier-breaks', target: 1, forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 4000, kind: 'applier-breaks', forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 4000, kind: 'applier-breaks', target: 2, forMs: 1 }),
    ],
  ),
  scenario(
    'neither-counts',
    'Both appliers fail, one again right after its re-seed, and the other replica loses its ' +
      "disk. Both receive all of P's transactions, but neither can apply them.",
    [
      fault({ at: 3000, kind: 'applier-breaks', target: 1, forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 3000, kind: 'applier-breaks', forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 3000, kind: 'applier-breaks', target: 2, forMs: 1 }),
      after('START REPLICA', { at: 5000, kind: 'lose-disk', target: 2, forMs: 113 }),
    ],
    { load: { writers: 1, pauseMs: 1140 } },
  ),
  scenario(
    'copy-on-the-way-out',
    'R1 and R2 lose their disks and catch up slowly. Both appliers fail while the operator is ' +
      'down, so both repairs start together. Neither may count on the copy of a member that is ' +
      'about to be wiped.',
    [
      // The relay log of a stopped receiver counts as a copy only if it came by a direct connection.
      fault({ at: 4000, kind: 'proxy-kill', target: 1, forMs: 8000 }),
      fault({ at: 4000, kind: 'proxy-kill', target: 2, forMs: 8000 }),
      fault({ at: 5000, kind: 'lag', target: 1, forMs: 3000 }),
      fault({ at: 5000, kind: 'lag', target: 2, forMs: 3000 }),
      fault({ at: 5000, kind: 'lose-disk', target: 1, forMs: 100 }),
      fault({ at: 5000, kind: 'lose-disk', target: 2, forMs: 100 }),
      fault({ at: 8000, kind: 'applier-breaks', target: 1, forMs: 1 }),
      fault({ at: 8000, kind: 'applier-breaks', target: 2, forMs: 1 }),
      fault({ at: 8000, kind: 'operator-kill', target: 0, forMs: 1500 }),
    ],
  ),
  scenario(
    'wiped-with-the-only-copy',
    'R2 alone has acknowledged and loses its disk; it follows again, and P dies before R2 has ' +
      'everything.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 1, forMs: 4000 }),
      fault({ at: 7000, kind: 'lose-disk', target: 2, forMs: 300 }),
      after("FOR CHANNEL 'epoch'", { at: 7000, kind: 'power', target: 0, forMs: 12_000 }),
    ],
  ),
  scenario(
    'last-epoch-lost',
    'R1 freezes just before it opens to clients, and R2 is promoted instead. Then P and R2 ' +
      'lose their disks. R1 must not automatically continue with its older data.',
    [
      fault({ at: 3000, kind: 'freeze', target: 'primary', forMs: 951 }),
      before('read_only = OFF, GLOBAL offline', { at: 3000, kind: 'freeze', forMs: 1544 }),
      fault({ at: 5000, kind: 'lose-replicas', target: 2, forMs: 155 }),
    ],
    { load: { writers: 1, pauseMs: 1044 }, ends: 'healed or refused' },
  ),
  scenario('lost-while-cloned', 'The machine of a member loses power in the middle of its CLONE.', [
    fault({ at: 5000, kind: 'lose-disk', target: 2, forMs: 300 }),
    after('CLONE', { at: 5000, kind: 'power', forMs: 3000 }),
  ]),
  scenario(
    'donor-killed',
    "R2's donor dies during a CLONE. R2 keeps running without data, but still reports its " +
      'received GTIDs.',
    [
      fault({ at: 3900, kind: 'kill', target: 2, forMs: 3300 }),
      fault({ at: 6000, kind: 'purge', target: 0, forMs: 1 }),
      after('CLONE', { at: 6000, kind: 'kill', target: 0, forMs: 100 }),
      after('CLONE', { at: 6000, kind: 'kill', target: 1, forMs: 100 }),
    ],
  ),
  scenario(
    'half-cloned',
    'A member is killed again and again while it is re-seeded: in its CLONE, and in the first ' +
      'start after it, whose copy is thrown away.',
    [
      fault({ at: 5000, kind: 'applier-breaks', target: 2, forMs: 1 }),
      fault({ at: 6000, kind: 'purge', target: 0, forMs: 1 }),
      ...[7000, 9000, 11_000, 13_000, 15_000].map((time) =>
        fault({ at: time, kind: 'kill', target: 2, forMs: 100 }),
      ),
    ],
  ),
  scenario('fourth-voice', 'A wiped member acknowledges writes before it counts toward a quorum.', [
    fault({ at: 5000, kind: 'lose-disk', target: 2, forMs: 300 }),
    after('SOURCE_HOST = ?', { at: 5000, kind: 'kill', target: 1, forMs: 6000 }),
    fault({ at: 7500, kind: 'kill', target: 0, forMs: 5000 }),
  ]),
  scenario('purged-needed', 'R2 lacks transactions that all binary logs have purged, and P dies.', [
    fault({ at: 4000, kind: 'kill', target: 2, forMs: 3000 }),
    fault({ at: 6000, kind: 'purge', target: 0, forMs: 1 }),
    after('CLONE', { at: 6500, kind: 'kill', target: 0, forMs: 4000 }),
  ]),
  scenario('wiped-twice', 'A wiped member is promoted later, which risks reusing its old GTIDs.', [
    fault({ at: 5000, kind: 'lose-disk', target: 0, forMs: 300 }),
    fault({ at: 12_000, kind: 'kill', target: 'primary', forMs: 3000 }),
  ]),
  scenario(
    'born-again-empty',
    'Two volumes are lost, the third member starts slowly; the operator remembers nothing.',
    [
      fault({ at: 5000, kind: 'power', target: 2, forMs: 9000 }),
      fault({ at: 5000, kind: 'lose-disk', target: 0, forMs: 300 }),
      fault({ at: 5000, kind: 'lose-disk', target: 1, forMs: 300 }),
      fault({ at: 5100, kind: 'operator-kill', target: 0, forMs: 300 }),
    ],
    { ends: 'refused' },
  ),
];

const ONE_COPY_LEFT: readonly Scenario[] = [
  scenario(
    'both-replicas-wiped',
    'R1 and R2 lose their disks under load, and P has purged its first binlogs: the CLONE waits ' +
      'for a commit, the commit for a replica, the replica for its CLONE.',
    [fault({ at: 5000, kind: 'lose-replicas', target: 0, forMs: 300 })],
  ),
  scenario(
    'both-replicas-wiped-and-primary-killed',
    'R1 and R2 lose their disks. P is killed during the CLONE, and returns with its data.',
    [
      fault({ at: 5000, kind: 'lose-replicas', target: 0, forMs: 300 }),
      after('CLONE', { at: 5000, kind: 'kill', target: 0, forMs: 1000 }),
    ],
  ),
  scenario(
    'one-restored-two-empty',
    'P comes back with its data and without its first binlogs, R1 and R2 come back empty; the ' +
      'operator remembers nothing.',
    [
      fault({ at: 5000, kind: 'operator-kill', target: 0, forMs: 4000 }),
      fault({ at: 5000, kind: 'lose-replicas', target: 0, forMs: 1000 }),
      fault({ at: 5000, kind: 'kill', target: 0, forMs: 1000 }),
    ],
    { ends: 'healed or refused' },
  ),
  scenario(
    'newer-data-lost',
    "P freezes and R1 is promoted. R1 and R2 lose their disks before the operator's next poll. " +
      'P resumes without the writes that R1 acknowledged.',
    [
      fault({ at: 5000, kind: 'freeze', target: 0, forMs: 5000 }),
      fault({ at: 6500, kind: 'lose-replicas', target: 0, forMs: 70 }),
    ],
    { ends: 'refused' },
  ),
  scenario(
    'lost-as-it-opens',
    'R1 and R2 lose their disks just as R1 opens to clients, so it is unknown whether any ' +
      'client has written.',
    [
      fault({ at: 6000, kind: 'mute', target: 'primary', forMs: 1100 }),
      before('read_only = OFF, GLOBAL offline', {
        at: 6000,
        kind: 'lose-replicas',
        target: 'primary',
        forMs: 120,
      }),
    ],
    { ends: 'refused' },
  ),
];

const BROKEN: readonly Scenario[] = [
  scenario(
    'acknowledges-between-verdict-and-wipe',
    'R2 cannot apply, and may be re-seeded. Then the disk of R1 hangs while the operator is slow: ' +
      'if R2 still received, it would acknowledge commits that R1 lacks.',
    [
      fault({ at: 4400, kind: 'applier-breaks', target: 2, forMs: 1 }),
      before("'wiped'", { at: 3000, kind: 'disk-hangs', target: 1, forMs: 1500 }),
      before("'wiped'", { at: 3000, kind: 'operator-pause', forMs: 400 }),
    ],
    { load: { writers: 2, pauseMs: 82 } },
  ),
  scenario(
    'broken-applier-alone-knows',
    'R1 cannot apply transactions that R2 lacks. The deposed P has them, and is fenced too ' +
      'when it resumes.',
    [
      fault({ at: 6816, kind: 'disk-hangs', target: 2, forMs: 1762 }),
      fault({ at: 7000, kind: 'applier-breaks', target: 1, forMs: 36 }),
      fault({ at: 7103, kind: 'freeze', target: 0, forMs: 1341 }),
    ],
  ),
  scenario(
    'fenced-with-a-broken-applier',
    'P dies while R1 is cloned from it, and R2 cannot apply transactions that only it ' +
      'received. Fencing keeps its relay log, and R2 acknowledges the epoch row when P returns.',
    [
      fault({ at: 3456, kind: 'applier-breaks', target: 1, forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 3000, kind: 'applier-breaks', forMs: 1 }),
      before('SOURCE_HOST = ?', { at: 3000, kind: 'applier-breaks', target: 2, forMs: 1 }),
      fault({ at: 8000, kind: 'kill', target: 0, forMs: 104 }),
    ],
  ),
];

/**
 * Returns faults that hide a promotion from the other members. The primary freezes. A replica
 * writes the row that records its own promotion, but loses power before the row replicates. Then
 * the old primary resumes.
 */
const hiddenRow = (frozenMs: number, awayMs: number): readonly Fault[] => [
  fault({ at: 4900, kind: 'freeze', target: 0, forMs: frozenMs }),
  before('INSERT INTO', { at: 4000, kind: 'isolate-from-members', forMs: 125 }),
  after('INSERT INTO', { at: 4000, kind: 'power', forMs: awayMs }),
];

const CHAIN: readonly Fault[] = [
  fault({ at: 4777, kind: 'freeze', target: 0, forMs: 1279 }),
  before('INSERT INTO', { at: 3000, kind: 'isolate-from-members', forMs: 160 }),
  after('INSERT INTO', { at: 3000, kind: 'power', forMs: 1190 }),
  before('START REPLICA', { at: 10_000, kind: 'isolate', target: 'primary', forMs: 3018 }),
];
/** Kills R1 as soon as it accepts writes after `CHAIN`. */
const killOnceOpen = (forMs: number): Fault =>
  after('offline_mode = OFF', { at: 12_000, kind: 'kill', target: 1, forMs });
/**
 * The seed and load with which the faults in `CHAIN` spread errant transactions from one member to
 * another. Few seeds have that effect. With this one, the scenarios catch the mutants
 * `unmarked-errant-wins` and `copy-of-an-errant-wins`.
 */
const CHAIN_TIMES: Partial<Schedule> = {
  seed: 31,
  rewind: 'unsupported',
  operators: 2,
  lease: true,
  load: { writers: 2, pauseMs: 434.87331519485105, retries: false },
};

const FOLLOWERS: readonly Scenario[] = [
  scenario(
    'forgotten-promise',
    "R1's epoch row never replicates, and R2 loses its disk with the promise of that epoch. No " +
      "member may acknowledge the deposed P's writes before R1 returns.",
    [...hiddenRow(1694, 7000), fault({ at: 7500, kind: 'lose-disk', target: 2, forMs: 59 })],
    { seed: 6, load: { writers: 1, pauseMs: 400 } },
  ),
  scenario(
    'errant-through-a-chain',
    "R1's epoch row never replicates. P is elected, R2 gets its hung commits, and P is " +
      "partitioned. R1 wins, P follows it, and R2 gets R1's writes through P. R2 has every " +
      'transaction, but must not be elected when R1 restarts.',
    [...CHAIN, killOnceOpen(100)],
    CHAIN_TIMES,
  ),
  scenario(
    'chain-without-its-primary',
    "R1 stays down in errant-through-a-chain, so only P's errant mark shows that R2 is errant.",
    [...CHAIN, killOnceOpen(9000)],
    CHAIN_TIMES,
  ),
  scenario(
    'deposed-and-open',
    'R1 restarts with an unreplicated epoch row. The deposed P still has clients when it is ' +
      'fenced and elected without R1, so it must be closed before R2 follows it.',
    [
      ...hiddenRow(2519, 2771),
      before('START REPLICA', { at: 11_000, kind: 'isolate', target: 'primary', forMs: 2498 }),
    ],
    { load: { writers: 3, pauseMs: 200 } },
  ),
  scenario(
    'purged-while-broken',
    'R1 cannot apply what it received, R2 lacks what P has purged; all restart: R1 goes on ' +
      'receiving, and acknowledges the epoch row.',
    [
      fault({ at: 6000, kind: 'applier-breaks', target: 1, forMs: 122 }),
      fault({ at: 6000, kind: 'freeze', target: 2, forMs: 6616 }),
      fault({ at: 9000, kind: 'purge', target: 2, forMs: 33 }),
      fault({ at: 11_000, kind: 'outage', target: 'primary', forMs: 196 }),
    ],
    { load: { writers: 1, pauseMs: 1266 } },
  ),
  scenario(
    'errant-and-purged',
    'R1 replaces P and is partitioned. P is errant and lacks transactions that R2 has purged. ' +
      'R1 must be drained and fenced too, or no member could follow R2.',
    [
      fault({ at: 5980, kind: 'freeze', target: 0, forMs: 3328 }),
      fault({ at: 7000, kind: 'purge', target: 'replica', forMs: 133 }),
      fault({ at: 9700, kind: 'isolate-from-members', target: 'primary', forMs: 4638 }),
    ],
    { load: { writers: 1, pauseMs: 100 } },
  ),
  scenario(
    'purged-and-cut-off',
    'P is cut off, R1 is elected and has purged what R2 lacks: P is drained and fenced as well, ' +
      'so that it can follow.',
    [
      fault({ at: 5208, kind: 'stop', target: 'primary', forMs: 2874 }),
      fault({ at: 5245, kind: 'isolate-from-members', target: 2, forMs: 7183 }),
      after('START REPLICA', { at: 9000, kind: 'purge', forMs: 83 }),
    ],
    { load: { writers: 1, pauseMs: 788 } },
  ),
  scenario(
    'hand-over-beside-a-cut',
    'R2 reaches no other member, and P hands over to R1. P follows at once, since nobody else can ' +
      'acknowledge the new epoch row.',
    [
      fault({ at: 4000, kind: 'isolate-from-members', target: 2, forMs: 22_000 }),
      fault({ at: 6000, kind: 'switchover', target: 0, forMs: 1 }),
    ],
    { gapMs: 3000 },
  ),
  scenario(
    'unheard-acknowledgement',
    'R2 is down. R1 receives a commit, and loses power before its acknowledgment reaches P. ' +
      'After R1 reconnects, the next write releases the hung commit.',
    [
      fault({ at: 4000, kind: 'power', target: 2, forMs: 24_000 }),
      fault({ at: 5000, kind: 'mute', target: 1, forMs: 700 }),
      fault({ at: 5500, kind: 'power', target: 1, forMs: 300 }),
    ],
    { gapMs: 13_000 },
  ),
  scenario(
    'nobody-else-writes',
    'Both replicas lose power before their acknowledgments of the only commit reach P. MySQL ' +
      'does not request them again, and no other client writes.',
    [
      fault({ at: 5000, kind: 'mute', target: 1, forMs: 600 }),
      fault({ at: 5000, kind: 'mute', target: 2, forMs: 600 }),
      fault({ at: 5300, kind: 'power', target: 1, forMs: 300 }),
      fault({ at: 5300, kind: 'power', target: 2, forMs: 300 }),
    ],
    { load: { writers: 1, pauseMs: 50 }, gapMs: 4500 },
  ),
  scenario(
    'errant-follower',
    'P resumes from a freeze with an errant commit. R2 restarts, so P replicates the new epoch ' +
      'row while it awaits its re-seed. Then all three members are fenced.',
    [
      fault({ at: 5000, kind: 'freeze', target: 0, forMs: 1450 }),
      fault({ at: 6200, kind: 'kill', target: 'replica', forMs: 1000 }),
      fault({ at: 7600, kind: 'switchover', target: 'primary', forMs: 100 }),
    ],
  ),
  scenario(
    'hand-over-with-a-late-replica',
    "P's machine shuts down during a switchover, before the new epoch row is acknowledged. R2 " +
      'is needed, but responds late.',
    [
      fault({ at: 5000, kind: 'switchover', target: 'primary', forMs: 100 }),
      before("SOURCE_HOST = 'fenced.invalid'", { at: 5000, kind: 'freeze', forMs: 400 }),
      before('INSERT INTO', { at: 5000, kind: 'power', target: 0, forMs: 9000 }),
    ],
    { gapMs: 3000 },
  ),
];

const OLD_COMMITS: readonly Scenario[] = [
  scenario(
    'rollback-beside-a-deposed-primary',
    'P freezes with hung commits; R1 takes over, and dies while it sends a transaction. R2 must ' +
      'roll that back, and its only follower is P, which has thawed.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 2000 }),
      fault({ at: 5400, kind: 'freeze', target: 0, forMs: 4000 }),
      after('read_only = OFF, GLOBAL offline', { at: 5000, kind: 'kill', forMs: 8000 }),
    ],
    { incomplete: true },
  ),
  scenario(
    'errant-after-promotion',
    'P freezes with hung commits; R1 takes over and dies. R2 takes over with P as its only ' +
      'follower, and dies too. P has every transaction, but must not win.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 2000 }),
      fault({ at: 5400, kind: 'freeze', target: 0, forMs: 4000 }),
      after('read_only = OFF, GLOBAL offline', { at: 5000, kind: 'kill', forMs: 6000 }),
      after('read_only = OFF, GLOBAL offline', { at: 9000, kind: 'kill', forMs: 6000 }),
    ],
    { load: { writers: 2, pauseMs: 150, retries: false } },
  ),
  scenario(
    'row-on-the-errant-alone',
    'P is errant, and the only follower when R2 is promoted. P applies the epoch row, but its ' +
      'acknowledgment is lost. The row hangs on R2, so only P shows it.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 2000 }),
      fault({ at: 5400, kind: 'freeze', target: 0, forMs: 4000 }),
      after('read_only = OFF, GLOBAL offline', { at: 5000, kind: 'kill', forMs: 12_000 }),
      before('INSERT INTO', { at: 9000, kind: 'mute', target: 0, forMs: 2000 }),
      fault({ at: 10_500, kind: 'power', target: 0, forMs: 2000 }),
    ],
    { seed: 7, load: { writers: 2, pauseMs: 150, retries: false } },
  ),
  scenario(
    'errant-after-repair',
    'P dies with hung commits; R1 takes over, and R2 dies. P is back and follows, since its re-seed ' +
      'must wait. Then R1 dies, and R2 is back. P has every transaction, but must not win.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 500 }),
      fault({ at: 5400, kind: 'power', target: 0, forMs: 4000 }),
      fault({ at: 8500, kind: 'kill', target: 'other-replica', forMs: 7000 }),
      fault({ at: 14_000, kind: 'kill', target: 'primary', forMs: 8000 }),
    ],
    { load: { writers: 2, pauseMs: 150, retries: false } },
  ),
  scenario(
    'half-open-inspection',
    'P loses power with hung commits; R1 takes over, and R2 dies. P is back, errant, and the only ' +
      'member that can acknowledge: its repair must not wait for a connection from before.',
    [
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 500 }),
      fault({ at: 5400, kind: 'power', target: 0, forMs: 4000 }),
      fault({ at: 8500, kind: 'kill', target: 'other-replica', forMs: 15_000 }),
    ],
    { gapMs: 6000 },
  ),
];

/** A write load under which a disconnected replica soon lacks hundreds of transactions. */
const BUSY = { writers: 2, pauseMs: 40 };

const BACKLOGS: readonly Scenario[] = [
  scenario(
    'lagging-follower',
    'R2 is far behind when P dies. It alone can acknowledge the epoch row of R1.',
    [
      fault({ at: 3000, kind: 'isolate-from-members', target: 2, forMs: 5000 }),
      fault({ at: 7900, kind: 'kill', target: 0, forMs: 8000 }),
    ],
    { load: BUSY, gapMs: 3000 },
  ),
  scenario(
    'two-broken-appliers',
    'P loses its disk. Its applier is broken, and so is that of R2, which still points at P. Each ' +
      're-seed would wait for the other.',
    [
      { at: 7335, kind: 'applier-breaks', target: 'other-replica', operator: 1, forMs: 4588 },
      { at: 7547, kind: 'lose-disk', target: 'primary', operator: 1, forMs: 3590 },
      { at: 7549, kind: 'applier-breaks', target: 'primary', operator: 0, forMs: 84 },
    ],
    {
      seed: 5_055_195,
      operators: 2,
      lease: true,
      ends: 'healed or refused',
      load: { writers: 2, pauseMs: 511.9212720439508, retries: true },
    },
  ),
];

const OBSERVERS: readonly Scenario[] = [
  scenario(
    'sleeping-laptop',
    "The operator's machine is suspended, so all members appear unresponsive when it wakes.",
    [fault({ at: 5000, kind: 'operator-pause', target: 0, forMs: 4000, operator: 0 })],
  ),
  scenario('wrong-clock', "A replica's clock is an hour off, and P freezes.", [
    fault({ at: 4000, kind: 'clock-jump', target: 1, forMs: 1 }),
    fault({ at: 5000, kind: 'freeze', target: 0, forMs: 6000 }),
  ]),
  scenario('one-way', "A one-way partition blocks all of P's outgoing packets.", [
    fault({ at: 5000, kind: 'mute', target: 0, forMs: 7000 }),
  ]),
];

/** Scenarios in which root bypasses replication. */
export const BYPASSES: readonly Scenario[] = [
  scenario(
    'unlogged-and-errant',
    'root writes to P without the binlog. P dies with hung commits, and is back as an errant member. ' +
      'It keeps its data until an administrator discards it.',
    [
      fault({ at: 3000, kind: 'unlogged-write', target: 0, forMs: 1 }),
      fault({ at: 5000, kind: 'isolate-from-members', target: 0, forMs: 3000 }),
      fault({ at: 5300, kind: 'kill', target: 0, forMs: 4000 }),
      fault({ at: 20_000, kind: 'discard-data', target: 0, forMs: 1 }),
    ],
  ),
  scenario(
    'unlogged-a-moment-ago',
    "root writes to R1 without the binlog just as R1's re-seed begins.",
    [
      fault({ at: 5000, kind: 'applier-breaks', target: 1, forMs: 1 }),
      before('STOP REPLICA IO_THREAD', { at: 5000, kind: 'unlogged-write', target: 1, forMs: 1 }),
      fault({ at: 20_000, kind: 'discard-data', target: 1, forMs: 1 }),
    ],
  ),
  scenario(
    'dump-kept',
    'root loads a default dump into P, and an administrator keeps it.',
    [
      fault({ at: 4000, kind: 'unlogged-write', target: 0, forMs: 1 }),
      fault({ at: 4000, kind: 'declare-gtids', target: 0, forMs: 1 }),
      fault({ at: 7000, kind: 'keep-data', target: 0, forMs: 1 }),
    ],
    { gapMs: 2000 },
  ),
  scenario(
    'kept-and-emptied',
    "An administrator keeps P's unlogged rows. Later R1 loses its disk, and P's binlogs go back to " +
      'the first transaction, but lack those rows.',
    [
      fault({ at: 3000, kind: 'unlogged-write', target: 0, forMs: 1 }),
      fault({ at: 5000, kind: 'keep-data', target: 0, forMs: 1 }),
      fault({ at: 24_000, kind: 'lose-disk', target: 1, forMs: 500 }),
    ],
  ),
  scenario(
    'declared-on-a-replica',
    "root adds GTIDs to R1's gtid_purged while no operator runs, and R1 restarts. Only its GTID " +
      'sets show that no binlog has its rows.',
    [
      fault({ at: 4000, kind: 'operator-kill', target: 0, forMs: 3000 }),
      fault({ at: 4500, kind: 'unlogged-write', target: 1, forMs: 1 }),
      fault({ at: 4500, kind: 'declare-gtids', target: 1, forMs: 1 }),
      fault({ at: 5000, kind: 'kill', target: 1, forMs: 500 }),
      fault({ at: 20_000, kind: 'discard-data', target: 1, forMs: 1 }),
    ],
  ),
  scenario(
    'reset-primary',
    'root resets the GTIDs of P, which then uses them again.',
    [fault({ at: 5000, kind: 'reset-gtids', target: 0, forMs: 1 })],
    { gapMs: 2500 },
  ),
  scenario(
    'reset-primary-and-killed',
    'P is reset, and dies when the failover begins. Its recovered commits have old GTIDs.',
    [
      fault({ at: 5000, kind: 'reset-gtids', target: 0, forMs: 1 }),
      before('STOP REPLICA IO', { at: 5000, kind: 'kill', target: 0, forMs: 100 }),
    ],
  ),
  scenario(
    'reset-primary-and-commits',
    'P is reset, and a late acknowledgment lets its next commits succeed with the GTIDs 1, 2, …',
    [
      fault({ at: 5000, kind: 'reset-gtids', target: 0, forMs: 1 }),
      fault({ at: 5001, kind: 'stale-ack', target: 0, forMs: 1 }),
    ],
    { gapMs: 2500, load: { writers: 2, pauseMs: 40 } },
  ),
  scenario(
    'reset-primary-unwatched',
    'P is reset while no operator runs, so none sees its GTID set shrink.',
    [
      fault({ at: 4900, kind: 'operator-kill', target: 0, forMs: 200 }),
      fault({ at: 5000, kind: 'reset-gtids', target: 0, forMs: 1 }),
    ],
    { gapMs: 2500 },
  ),
  scenario('reset-replica', 'root resets the GTIDs of R1. Then P dies.', [
    fault({ at: 5000, kind: 'reset-gtids', target: 1, forMs: 1 }),
    fault({ at: 15_000, kind: 'kill', target: 0, forMs: 3000 }),
  ]),
];

/** All scripted scenarios. */
export const SCENARIOS: readonly Scenario[] = [
  ...PRIMARY_DIES,
  ...GATEWAY_SCENARIOS,
  ...LONG_WRITER_SCENARIOS,
  ...OVERLOADS,
  ...HUNG_FILES,
  ...REWINDS,
  ...DURABILITY,
  ...GROUP_SYNC,
  ...GONE,
  ...RELAY_LOGS,
  ...HALF_DONE,
  ...DEMOTED,
  ...WIPED,
  ...ONE_COPY_LEFT,
  ...BROKEN,
  ...FOLLOWERS,
  ...OLD_COMMITS,
  ...BACKLOGS,
  ...OBSERVERS,
  ...RESEEDS,
  ...BYPASSES,
];
