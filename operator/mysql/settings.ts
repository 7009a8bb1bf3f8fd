import { acknowledgments } from '../../common/mysql/members.ts';

/**
 * The minimum semisynchronous replication timeout, one day. If no replica acknowledges a commit
 * within the timeout, MySQL falls back to asynchronous replication. A day gives an administrator
 * time to repair the replicas first.
 */
const LEAST_TIMEOUT_MS = 86_400_000;

/**
 * The MySQL variables that keep acknowledged writes from being lost. Each entry has the required
 * value, and the wording of that value in messages.
 */
const NEEDED = {
  relay_log_recovery: [0, 'OFF (a restart would discard acknowledged transactions)'],
  sync_binlog: [1, '1'],
  innodb_flush_log_at_trx_commit: [1, '1'],
  rpl_semi_sync_source_wait_point: ['AFTER_SYNC', 'AFTER_SYNC'],
  rpl_semi_sync_source_wait_no_replica: [1, 'ON'],
  gtid_mode: ['ON', 'ON'],
  log_bin: [1, 'ON'],
  log_replica_updates: [1, 'ON'],
  skip_replica_start: [1, 'ON (replication must not start before the GTID sets are compared)'],
} as const;
const NEEDED_NAMES = Object.keys(NEEDED) as readonly (keyof typeof NEEDED)[];

/** A member's current values of the variables that acknowledgments rely on. */
export interface DurableSettings extends Readonly<Record<keyof typeof NEEDED, number | string>> {
  readonly rpl_semi_sync_source_wait_for_replica_count: number;
  readonly rpl_semi_sync_source_timeout: number;
  readonly rpl_semi_sync_replica_enabled: number;
  readonly sync_relay_log: number;
}

/** The names of all variables in {@link DurableSettings}. */
export const DURABLE: readonly string[] = [
  ...NEEDED_NAMES,
  'rpl_semi_sync_source_wait_for_replica_count',
  'rpl_semi_sync_source_timeout',
  'rpl_semi_sync_replica_enabled',
  'sync_relay_log',
];

/**
 * Finds the settings that make a member's acknowledgments unreliable.
 * @param members the number of members in the cluster
 * @param isSyncOptional mysqld itself need not sync the relay log, for example because its proxy does
 * @returns a message for each setting to change
 */
export function unsafeSettings(
  settings: DurableSettings,
  members: number,
  isSyncOptional = false,
): readonly string[] {
  const count = Math.max(1, acknowledgments(members));
  const wrong: string[] = [];
  for (const name of NEEDED_NAMES)
    if (settings[name] !== NEEDED[name][0]) wrong.push(`${name} must be ${NEEDED[name][1]}`);
  if (settings.rpl_semi_sync_source_wait_for_replica_count !== count)
    wrong.push(`rpl_semi_sync_source_wait_for_replica_count must be ${count}`);
  if (
    settings.rpl_semi_sync_replica_enabled === 1 &&
    settings.sync_relay_log !== 1 &&
    !isSyncOptional
  ) {
    wrong.push('sync_relay_log must be 1');
  }
  return settings.rpl_semi_sync_source_timeout >= LEAST_TIMEOUT_MS
    ? wrong
    : [...wrong, `rpl_semi_sync_source_timeout must be at least ${LEAST_TIMEOUT_MS}`];
}
