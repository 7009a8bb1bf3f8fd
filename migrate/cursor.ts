import { Unavailable } from './errors.ts';
import type { MigrationPosition } from './position.ts';
import type { MigrationSession } from './session.ts';
import { StoredRow } from './stored-row.ts';

/** Stored on the destination, in the same transaction as the changes that it counts. */
export interface Cursor {
  /** The destination has exactly the changes before it. */
  readonly position: MigrationPosition;
  /** While a session holds {@link VERIFY_LOCK}, the follower applies no change that comes after it. */
  readonly stopAt?: MigrationPosition | undefined;
  /** Set before a DDL statement, to tell after an interruption whether it has committed. */
  readonly pendingDdl?: string | undefined;
  /** The transaction of the last DDL statement that a verification must have seen. */
  readonly lastDdl?: string | undefined;
}

export const CURSOR = new StoredRow<Cursor>('applied');

/** Held on the destination, so that a killed verification does not leave the follower paused. */
export const VERIFY_LOCK = "'holdfast.verify'";
export const APPLY_LOCK = "'holdfast.follow'";

/**
 * Whoever changes the destination's databases or its cursor does so in a session that holds this
 * lock, and reads the cursor after taking it. Close the session after an error.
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
