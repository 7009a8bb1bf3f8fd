/*
 * Timeouts of the two phases in which gateways drain their sessions before a planned switchover.
 * The operator waits for at most their sum.
 */

/**
 * The time allowed for closing the given number of idle sessions on the primary. Client statements
 * are not delayed during this phase.
 */
export const releaseMs = (sessions: number): number => Math.min(3 * sessions, 5000);

/** The time allowed for open transactions to finish. The gateways replay those that do not. */
export const FINISH_MS = 2000;
