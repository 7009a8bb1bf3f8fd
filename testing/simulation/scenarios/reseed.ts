import type { Fault } from '../schedule.ts';
import { after, fault, scenario, type Scenario } from './scenario.ts';

const NEEDS_CLONE: readonly Fault[] = [
  fault({ at: 4000, kind: 'purge', target: 0, forMs: 1 }),
  fault({ at: 5000, kind: 'lose-disk', target: 2, forMs: 300 }),
];
const ONE_CLONE = { operators: 2, lease: true, clones: 1 } as const;

/** Scenarios in which the active operator changes during a re-seed. */
const TAKEOVERS: readonly Scenario[] = [
  ...(['operator-kill', 'operator-pause', 'lease-lost'] as const).map((kind) =>
    scenario(
      `clone-outlives-${kind}`,
      'The other operator takes over during the CLONE of R2, and lets it finish.',
      [...NEEDS_CLONE, after('CLONE', { at: 5000, kind, target: 2, forMs: 9000 })],
      ONE_CLONE,
    ),
  ),
  scenario(
    'late-clone',
    'An operator freezes just before its CLONE, and resumes after the other has taken over.',
    [
      ...NEEDS_CLONE,
      after('clone_valid_donor_list', { at: 5000, kind: 'operator-pause', target: 2, forMs: 9000 }),
    ],
    { operators: 2, lease: true },
  ),
];

/**
 * Scenarios in which replicas run out of disk space. The simulation's model of a full disk covers
 * only these cases, so randomly generated scenarios never fill a disk.
 */
const FULL_DISKS: readonly Scenario[] = [
  scenario('disks-full', 'The appliers of R1 and R2 fail on full disks, and resume later.', [
    fault({ at: 5000, kind: 'disk-full', target: 1, forMs: 12_000 }),
    fault({ at: 5000, kind: 'disk-full', target: 2, forMs: 12_000 }),
  ]),
  scenario('no-room-for-a-clone', 'R2 lacks purged transactions, and its disk is full.', [
    fault({ at: 4000, kind: 'kill', target: 2, forMs: 3000 }),
    fault({ at: 5000, kind: 'disk-full', target: 2, forMs: 12_000 }),
    fault({ at: 6000, kind: 'purge', target: 0, forMs: 1 }),
  ]),
];

const BOTH_DEADLOCKED: readonly Fault[] = [
  fault({ at: 5000, kind: 'applier-deadlocks', target: 1, forMs: 1 }),
  fault({ at: 5000, kind: 'applier-deadlocks', target: 2, forMs: 1 }),
];

/** Scenarios in which appliers wait for the lock of a prepared XA transaction. */
const DEADLOCKS: readonly Scenario[] = [
  scenario(
    'deadlocked-appliers',
    'R1 and R2 are deadlocked, and are re-seeded in turn.',
    BOTH_DEADLOCKED,
    { clones: 2 },
  ),
  scenario(
    'deadlocked-without-primary',
    'R1 and R2 are deadlocked, and P dies before their repair.',
    [...BOTH_DEADLOCKED, fault({ at: 6000, kind: 'kill', target: 0, forMs: 8000 })],
  ),
  ...['STOP REPLICA IO_THREAD', "'wiped'", 'CLONE INSTANCE'].flatMap((statement, index) =>
    (['kill', 'operator-kill'] as const).map((kind) =>
      scenario(
        `deadlocked-${kind}-${index + 1}`,
        `R1 and R2 are deadlocked, and ${kind === 'kill' ? 'P' : 'the operator'} dies after ${statement}.`,
        [...BOTH_DEADLOCKED, after(statement, { at: 5000, kind, target: 0, forMs: 3000 })],
      ),
    ),
  ),
];

const BOTH_CRASHING: readonly Fault[] = [
  fault({ at: 5000, kind: 'applier-crashes', target: 1, forMs: 1 }),
  fault({ at: 5000, kind: 'applier-crashes', target: 2, forMs: 1 }),
];

const BOTH_CRASHING_EARLY = BOTH_CRASHING.map((one) =>
  fault({ ...one, kind: 'applier-crashes-early' }),
);

/** Scenarios in which mysqld exits again and again on a replica. */
const CRASHES: readonly Scenario[] = [
  scenario(
    'crashing-appliers',
    'A transaction crashes R1 and R2 at every start, and they are re-seeded in turn.',
    BOTH_CRASHING,
    { clones: 2 },
  ),
  scenario('crashing-without-primary', 'R1 and R2 keep crashing, and P dies before their repair.', [
    ...BOTH_CRASHING,
    fault({ at: 6000, kind: 'kill', target: 0, forMs: 8000 }),
  ]),
  scenario(
    'crashing-early',
    'R1 and R2 crash before they have the whole transaction.',
    BOTH_CRASHING_EARLY,
  ),
  scenario(
    'crashing-early-unsynced',
    'R1 and R2 crash and restart while their repairs wait for P.',
    BOTH_CRASHING_EARLY,
    { durability: 'received' },
  ),
  scenario(
    'crashing-early-in-a-promotion',
    'R1 and R2 crash before they can acknowledge a promotion.',
    [...BOTH_CRASHING_EARLY, fault({ at: 5000, kind: 'outage', target: 0, forMs: 500 })],
  ),
  ...['SOURCE_SSL_CIPHER', "'wiped'", 'CLONE INSTANCE'].flatMap((statement, index) =>
    (['kill', 'operator-kill'] as const).map((kind) =>
      scenario(
        `crashing-${kind}-${index + 1}`,
        `R1 and R2 keep crashing, and ${kind === 'kill' ? 'P' : 'the operator'} dies after ${statement}.`,
        [...BOTH_CRASHING, after(statement, { at: 5000, kind, target: 0, forMs: 3000 })],
      ),
    ),
  ),
  scenario(
    'killed-repeatedly',
    'R1 lags and is killed five times. It applies transactions in between, so it keeps its data.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 16_000 }),
      ...[5000, 8000, 11_000, 14_000, 17_000].map((at) =>
        fault({ at, kind: 'kill', target: 1, forMs: 1 }),
      ),
    ],
    { clones: 0 },
  ),
  scenario(
    'killed-like-a-crash',
    'R2 is down, and R1 is killed at two starts of its applier. P then loses its disk, so R1 must apply.',
    [
      fault({ at: 4000, kind: 'lag', target: 1, forMs: 9000 }),
      fault({ at: 4000, kind: 'kill', target: 2, forMs: 10_000 }),
      fault({ at: 6000, kind: 'kill', target: 1, forMs: 1 }),
      ...[1, 2].map((nth) =>
        after('START REPLICA SQL_THREAD', { at: 6000, kind: 'kill', target: 1, forMs: 1 }, nth),
      ),
      fault({ at: 13_000, kind: 'lose-disk', target: 0, forMs: 1000 }),
    ],
  ),
];

export const RESEEDS: readonly Scenario[] = [...TAKEOVERS, ...FULL_DISKS, ...DEADLOCKS, ...CRASHES];
