/** How often a client polls the members, in milliseconds. */
export const PACE = {
  /** Between two questions to a member while all is well. */
  calm: 250,
  /** The same while nobody reads. An answer counts for a second, so the next read need not wait. */
  idle: 500,
  /** The same while the primary is slow: it may be lost, or the machine may just be busy. */
  slow: 100,
  /**
   * Shortest and longest pause while there is no primary. Random in between, so that many
   * processes do not ask at the same moment.
   */
  hurry: [25, 50],
  /** One wait on a replica for its promotion, which replaces the pause. */
  promotion: 100,
  /** First pause for a member that has committed its epoch row and is about to accept writes. */
  opening: 2,
  /**
   * Least pause after a failed poll, as a multiple of its duration. Each one costs a new login, and
   * on an overloaded machine the handshakes of all clients would starve the failover.
   */
  backoff: 2,
  /** For one answer. */
  answer: 1000,
  /** How long a suspicion keeps the pace up. */
  suspicion: 2000,
  /** How long after the last read the pace stays calm. */
  reading: 5000,
  /** Between two counts of the clients that share a member. */
  share: 2000,
} as const;
