/**
 * The values of `mysql.durability`: whether a replica acknowledges a write after syncing it to
 * disk, or as soon as it has received it.
 */
export const DURABILITIES = ['synced', 'received'] as const;
export type Durability = (typeof DURABILITIES)[number];

/**
 * The `rpl_semi_sync_source_trace_level` in a member's option file that signals `received`
 * durability to the operator. It is MySQL's default plus a bit that enables no tracing.
 */
export const RECEIVED_TRACE_LEVEL = 34;

/**
 * The `sync_relay_log` that the operator sets for `received` durability. The value also shows that
 * mysqld has not restarted since then, so it must differ from MySQL's default, which an
 * administrator might persist.
 */
export const RECEIVED_SYNC_PERIOD = 10_001;
