import { DRILL_LOAD } from './api/load/load.ts';
import { chosen } from './command.ts';
import { powerCutPrimaryLast } from './faults/power.ts';
import { NOTHING_FAILS, scenariosOf, type Scenario } from './scenario.ts';
import { SCENARIOS } from './scenarios.ts';

/**
 * The single-fault drills that also run with `mysql.durability: received`. They are ordered so that
 * consecutive drills can share a stack.
 */
const SINGLE_FAILURES = `mysql-primary-kill mysql-replica-kill mysql-primary-term mysql-primary-freeze
  mysql-primary-switchover errant-crashed errant-thawed replica-wiped replica-diverged replica-lagging
  replica-backlog long-transaction operator-kill two-operators
  mysql-primary-isolated acknowledgements-lost replica-cut-off operator-cut-off-primary operator-cut-off
  network-slow clock-ahead clock-behind disk-hung disk-full power-cut-primary power-cut-replica`;

/**
 * The drills for `--durability received`, the mode in which a replica acknowledges a write before
 * syncing it to disk.
 */
export const RECEIVED_SCENARIOS: readonly Scenario[] = scenariosOf(
  [
    ...chosen(SINGLE_FAILURES.split(/\s+/), SCENARIOS, 'drill'),
    {
      name: 'power-cut-all',
      says: 'all members lose power at once; no failover is allowed until the primary returns',
      fault: powerCutPrimaryLast,
      bounds: { failures: 'any', healMs: 120_000 },
      needs: 'disks',
    },
  ],
  { bounds: NOTHING_FAILS, load: DRILL_LOAD },
).map((scenario) => ({ ...scenario, durability: 'received' }));
