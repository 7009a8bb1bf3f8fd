/**
 * The values of `mysql.durability`: whether a replica acknowledges a write after syncing it to
 * disk, or as soon as it has received it.
 */
export const DURABILITIES = ['synced', 'received'] as const;
export type Durability = (typeof DURABILITIES)[number];

/**
 * A marker value of `rpl_semi_sync_source_trace_level` in my.cnf, from which the operator learns
 * that a member is configured with `mysql.durability: received`. It is MySQL's default plus a bit
 * that has no effect.
 */
export const RECEIVED_TRACE_LEVEL = 34;

/**
 * The `sync_relay_log` that the operator sets at runtime for `mysql.durability: received`. A
 * restart resets it, so reading this value shows that mysqld has not restarted. It must therefore
 * differ from MySQL's default (10,000), which an administrator might persist.
 */
export const RECEIVED_SYNC_PERIOD = 10_001;
