import type { Pool } from './connections.ts';

/* Divides a member's `max_connections` among the processes that use the same account. */

/**
 * The share of connections reserved for replication, administrators, other applications, and
 * processes that have just started.
 */
const RESERVED_FRACTION = 0.2;
/**
 * A pool never shrinks below this size. With one connection, a slow statement would block all
 * others.
 */
const MIN_POOL_SIZE = 2;

/**
 * Counts the client processes that use the current MySQL account, by counting sessions without a
 * default schema. Each client has exactly one such session per member: its polling connection. An
 * account needs no privilege to see its own sessions.
 */
const CLIENTS = `
SELECT @@max_connections AS maxConnections, COUNT(*) AS clients
FROM performance_schema.processlist
WHERE USER = SUBSTRING_INDEX(USER(), '@', 1) AND DB IS NULL`;

/**
 * Returns the size for each client's read pool and write pool, so that all clients together stay
 * within a member's `max_connections`.
 */
export function poolShare(maxConnections: number, clients: number): number {
  const each = (maxConnections * (1 - RESERVED_FRACTION)) / Math.max(1, clients);
  return Math.max(MIN_POOL_SIZE, Math.floor((each - 1) / 2));
}

/**
 * How long to keep sizing pools for the previous number of client processes after the members
 * report a lower number, in milliseconds. After a failover or a restart, clients reconnect one by
 * one, so the reported number is briefly too low.
 */
const HOLD_MS = 10_000;

/** Counts the clients of the members of one cluster. */
export class ConnectionShare {
  #clients = 1;
  #countedAt = -Infinity;

  /**
   * Queries a member to compute this client's {@link poolShare}.
   * @returns undefined when the query fails
   */
  async ask(probe: Pool, deadlineMs: number): Promise<number | undefined> {
    const row = await probe
      // Catch inside `lend`, so that an SQL error does not close the probe connection.
      .lend({ deadlineMs }, (session) => session.ask(CLIENTS).catch(() => undefined))
      .catch(() => undefined);
    if (row === undefined) return undefined;
    const clients = Number(row['clients']);
    const now = performance.now();
    if (clients >= this.#clients || now - this.#countedAt > HOLD_MS) {
      this.#clients = clients;
      this.#countedAt = now;
    }
    return poolShare(Number(row['maxConnections']), this.#clients);
  }
}
