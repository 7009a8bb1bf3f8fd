/*
 * Timeouts for the gateways' preparation for a planned switchover. The gateways first close idle
 * sessions on the primary, and then let open transactions finish. The operator waits for at most
 * the sum of the two timeouts.
 */

/**
 * The time allowed for closing the given number of idle sessions on the primary. Client statements
 * are not delayed during this phase.
 */
export const releaseMs = (sessions: number): number => Math.min(3 * sessions, 5000);

/**
 * The time allowed for open transactions to finish. The gateways replay any unfinished transaction
 * on the new primary.
 */
export const FINISH_MS = 2000;

/** Begins the operator's refusal of a switchover that a long writer prevents. Writes did not pause. */
export const LONG_WRITER_REFUSAL = 'The switchover was refused without a pause';

/** Begins the refusal of a switchover that can be repeated at once. Writes did not pause. */
export const COMPARISON_REFUSAL = 'The switchover waits for the comparison of rebuilt tables';
