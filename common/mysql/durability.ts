/** The values of `mysql.durability`: what a replica has done with a write that it acknowledges. */
export const DURABILITIES = ['synced', 'received'] as const;
export type Durability = (typeof DURABILITIES)[number];

/**
 * The `rpl_semi_sync_source_trace_level` by which a member's option file asks the operator for
 * `received`. It is MySQL's default plus a bit that traces nothing.
 */
export const RECEIVED_TRACE_LEVEL = 34;

/**
 * The `sync_relay_log` that the operator then sets. It shows that mysqld has not restarted since,
 * so it differs from MySQL's default, which an administrator might persist.
 */
export const RECEIVED_SYNC_PERIOD = 10_001;
