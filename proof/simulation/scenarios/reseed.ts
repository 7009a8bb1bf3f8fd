import { fault, scenario, type Scenario } from './scenario.ts';

/**
 * Scenarios in which replicas run out of disk space. The simulation's model of a full disk covers
 * only these cases, so randomly generated scenarios never fill a disk.
 */
export const RESEEDS: readonly Scenario[] = [
  scenario('disks-full', 'The appliers of R1 and R2 fail on full disks, and resume later.', [
    fault(5000, 'disk-full', 1, 12_000),
    fault(5000, 'disk-full', 2, 12_000),
  ]),
  scenario('no-room-for-a-clone', 'R2 lacks purged transactions, and its disk is full.', [
    fault(4000, 'kill', 2, 3000),
    fault(5000, 'disk-full', 2, 12_000),
    fault(6000, 'purge', 0, 1),
  ]),
];
