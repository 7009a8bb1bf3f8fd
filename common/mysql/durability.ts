/**
 * The values of `mysql.durability`. With `synced`, a replica acknowledges a write after syncing the
 * write to disk. With `received`, the replica acknowledges on receipt.
 */
export const DURABILITIES = ['synced', 'received'] as const;
export type Durability = (typeof DURABILITIES)[number];

/**
 * The value of `rpl_semi_sync_source_trace_level` in my.cnf that tells the operator that a member
 * is configured with `mysql.durability: received`. The value is only a marker: MySQL's default,
 * plus a bit that has no effect.
 */
export const RECEIVED_TRACE_LEVEL = 34;

/**
 * The `sync_relay_log` value that the operator sets at runtime for `mysql.durability: received`. A
 * restart resets the variable, so this unusual value proves that mysqld has not restarted since the
 * operator set it. MySQL's default (10,000) could not serve as proof: if an administrator had
 * persisted that value, it would survive a restart.
 */
export const RECEIVED_SYNC_PERIOD = 10_001;
