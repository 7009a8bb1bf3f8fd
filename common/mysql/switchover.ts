/* How long the gateways may take to drain before a switchover. The operator waits for the sum. */

/** For closing the idle ones of so many sessions on the primary. Nothing is held meanwhile. */
export const releaseMs = (sessions: number): number => Math.min(3 * sessions, 5000);

/** For open transactions to finish. The gateways replay the others. */
export const FINISH_MS = 2000;
