import type { Named } from '../../common/sql/token-cursor.ts';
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
   * The position at which replication pauses, so that the data on both servers can be compared. The
   * position is ignored unless a session holds {@link VERIFY_LOCK}.
   */
  readonly stopAt?: MigrationPosition | undefined;
  /**
   * Set before a DDL statement runs. After an interruption, this value is used to determine whether
   * the statement committed.
   */
  readonly pendingDdl?: string | undefined;
  /**
   * Identifies the last applied DDL transaction, so that a cutover can detect DDL that ran after
   * the data was verified.
   */
  readonly lastDdl?: string | undefined;
  readonly skipped?: Skipped | undefined;
  /** While this is set, `position` does not hold for all tables, and there can be no cutover. */
  readonly recopy?: Recopy | undefined;
  /** The IDs of the latest requests for a recopy that are complete. */
  readonly recopied?: readonly string[];
}

/** The state of `migrate recopy`. */
export interface Recopy {
  readonly requests: readonly string[];
  readonly tables: readonly Named[];
  /** The only attempt that may change the destination. */
  readonly owner?: string;
  /** Those of `tables` that may be empty, incomplete or missing. Their row changes are skipped. */
  readonly abandoned?: readonly Named[];
  /** The lowercase names of the tables that may have become different through abandoned ones. */
  readonly suspects?: readonly string[];
}

/** The writes in statement format that were skipped, because they changed no migrated table. */
export interface Skipped {
  readonly statements: number;
  /** The first few databases that they used. */
  readonly databases: readonly string[];
}

export const CURSOR = new StoredRow<Cursor>('applied');

/**
 * A named lock that a data verification holds on the destination while replication is paused. If
 * the verification is killed, the lock is released and replication resumes.
 */
export const VERIFY_LOCK = "'holdfast.verify'";
export const APPLY_LOCK = "'holdfast.follow'";

/**
 * Runs `work` while holding the named lock {@link APPLY_LOCK}. Every change to the destination's
 * databases or stored {@link Cursor} requires this lock. Read the cursor only after taking the
 * lock. After an error, the lock is still held, so close the session.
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
