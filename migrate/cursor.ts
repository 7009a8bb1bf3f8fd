import { Unavailable } from './errors.ts';
import type { MigrationPosition } from './position.ts';
import type { MigrationSession } from './session.ts';
import { StoredRow } from './stored-row.ts';

/**
 * A migration's replication position. It is stored on the server that receives the changes (the
 * destination), in the same transaction as those changes.
 */
export interface Cursor {
  /** The destination has applied exactly the changes before this position. */
  readonly position: MigrationPosition;
  /**
   * The position at which replication pauses for a verification. It applies only while a session
   * holds {@link VERIFY_LOCK}.
   */
  readonly stopAt?: MigrationPosition | undefined;
  /** Set before a DDL statement, to tell after an interruption whether it has committed. */
  readonly pendingDdl?: string | undefined;
  /**
   * Identifies the last applied DDL transaction. A cutover uses it to detect DDL since the
   * verification.
   */
  readonly lastDdl?: string | undefined;
}

export const CURSOR = new StoredRow<Cursor>('applied');

/**
 * A named lock that a verification holds on the destination. If the verification is killed, the
 * lock is released and the follower resumes.
 */
export const VERIFY_LOCK = "'holdfast.verify'";
export const APPLY_LOCK = "'holdfast.follow'";

/**
 * Runs `work` with the apply lock held. Every change to the destination's databases or cursor
 * requires this lock, and the cursor must be read after taking it. Close the session after an
 * error.
 */
export async function withApplyLock<T>(
  session: MigrationSession,
  work: () => Promise<T>,
  timeoutSeconds = 10,
): Promise<T> {
  if ((await session.value(`SELECT GET_LOCK(${APPLY_LOCK}, ${timeoutSeconds})`)) !== '1')
    throw new Unavailable(`Another session is applying changes to the ${session.server.kind}`);
  const result = await work();
  await session.query(`DO RELEASE_LOCK(${APPLY_LOCK})`);
  return result;
}
