/* How long the gateways may take to drain before a switchover. The operator waits for the sum. */

/**
 * The time allowed for closing idle sessions on the primary, given the number of sessions. The
 * gateways hold no statements during this phase.
 */
export const releaseMs = (sessions: number): number => Math.min(3 * sessions, 5000);

/** The time allowed for open transactions to finish. The gateways replay those that do not. */
export const FINISH_MS = 2000;
