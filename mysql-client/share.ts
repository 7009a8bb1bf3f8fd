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
 * Counts the clients that use this account. Each has exactly one session without a default schema
 * on each member: its polling connection. An account needs no privilege to see its own sessions.
 */
const CLIENTS = `
SELECT @@max_connections AS maxConnections, COUNT(*) AS clients
FROM performance_schema.processlist
WHERE USER = SUBSTRING_INDEX(USER(), '@', 1) AND DB IS NULL`;

/** The size of each read pool and write pool that keeps all clients within a member's limit. */
export function poolShare(maxConnections: number, clients: number): number {
  const each = (maxConnections * (1 - RESERVED_FRACTION)) / Math.max(1, clients);
  return Math.max(MIN_POOL_SIZE, Math.floor((each - 1) / 2));
}

/**
 * After a failover or a restart, clients return to a member one by one. So a lower count applies
 * only when no member has reported the higher one for this long, in milliseconds.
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
