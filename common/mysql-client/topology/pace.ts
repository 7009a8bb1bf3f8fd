/** How often a client polls the members, in milliseconds. */
export const PACE = {
  /** Poll interval while the cluster is healthy. */
  calm: 250,
  /**
   * Poll interval while there are no reads. It is shorter than the one second for which a poll
   * result is valid, so the next read need not wait for a poll.
   */
  idle: 700,
  /** How long after its last use the topology comes to rest, and polls only the primary. */
  awake: 2000,
  /** Poll interval of the primary at rest. Other periodic work shares this wakeup. */
  tick: 1000,
  /** Poll interval of a replica at rest, which keeps the connection open. */
  rest: 10_000,
  /** The longest wait of a read for the first polls after a rest. */
  waking: 300,
  /**
   * Poll interval while the primary is slow to respond. It may have failed, or may only be busy.
   */
  slow: 100,
  /**
   * Minimum and maximum poll interval while there is no primary. The jitter keeps processes from
   * polling in lockstep.
   */
  hurry: [25, 50],
  /**
   * While there is no primary, each replica gets a query that blocks until that replica is
   * promoted. This is the longest that the query waits. Only reads need to learn soon that a replica
   * follows another member. `switching` applies while a site may be turning into a standby, and
   * `standby` once it is one.
   */
  promotion: { switching: 40, reading: 100, otherwise: 250, standby: 500 },
  /**
   * Poll interval of a primary that a switchover has closed, until there is a successor. Each
   * refused login costs a TLS handshake.
   */
  demoted: 1000,
  /**
   * Initial poll interval for a member that has committed its epoch row and is about to accept
   * writes.
   */
  opening: 2,
  /**
   * Minimum delay after a failed poll, as a multiple of that poll's duration. Each failure costs a
   * new login, and on an overloaded machine the handshakes of all clients would starve the failover
   * of CPU.
   */
  backoff: 2,
  /** Timeout of one poll. */
  response: 1000,
  /** The same at rest. With `tick`, it finds a silent primary as soon as `idle` and `response` do. */
  responseAtRest: 700,
  /** How long faster polling continues after a member was reported slow or failed. */
  suspicion: 2000,
  /** How long after the last read the interval changes from `calm` to `idle`. */
  reading: 5000,
  /** Interval for counting the clients that share a member's `max_connections`. */
  share: 2000,
  /** Interval for checking the spare connection to each replica, while there are writes. */
  spare: 10_000,
} as const;

/** A timer can fire this much too early, which must not count as the next tick. */
const EARLY_MS = 2;

/**
 * The time until the monotonic clock reaches a multiple of `everyMs`. Periodic tasks that wait this
 * long share their wakeups, which dominate the CPU use of an idle process.
 */
export const msUntilTick = (everyMs: number = PACE.tick): number =>
  everyMs - ((performance.now() + EARLY_MS) % everyMs) + EARLY_MS;
