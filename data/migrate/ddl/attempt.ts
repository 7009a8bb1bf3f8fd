import { randomInt } from 'node:crypto';
import { CHECKSUM, EVENT } from '../../../common/binlog/format.ts';
import { parseQueryEvent } from '../../../common/binlog/query-event.ts';
import { typeOf } from '../../../common/binlog/stream-events.ts';
import { CURSOR, type Cursor } from '../cursor.ts';
import { currentPosition, type MigrationPosition } from '../position.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';
import { loggedSince } from '../stream/logged-events.ts';
import type { Ddl } from './classify.ts';
import { wordsOf } from './statement.ts';

/*
 * Ensures that replicated DDL is applied exactly once. DDL commits implicitly, so the stored
 * replication position cannot be updated in the same transaction. Instead, each DDL statement runs
 * under a random thread ID, which appears in the destination's binary log if and only if the
 * statement committed. A GTID tag would be easier to look up, but MySQL 8.0 and many binary log
 * readers fail on a server that has ever used a tag.
 */

/**
 * The `pseudo_thread_id` of DDL that the migration itself issues. The audit attributes this and all
 * higher IDs to the migration.
 */
export const HOUSEKEEPING_THREAD = 2 ** 31;

interface Attempt {
  readonly transaction: string;
  readonly threadId: number;
  /** The destination's own binary log position before the DDL statement ran. */
  readonly position: MigrationPosition;
}

/**
 * Records in the cursor (the migration's stored replication position) that a DDL statement is about
 * to run.
 * @returns the new cursor, and a `pseudo_thread_id` to use only for that DDL statement
 */
export async function recordAttempt(
  session: MigrationSession,
  cursor: Sequenced<Cursor>,
  transaction: string,
  { action, tail }: Ddl,
): Promise<{ readonly cursor: Sequenced<Cursor>; readonly threadId: number }> {
  const threadId = randomInt(HOUSEKEEPING_THREAD + 1, 2 ** 32);
  const attempt: Attempt = { transaction, threadId, position: await currentPosition(session) };
  // A cutover aborts if `lastDdl` changes after the source's tables were compared with the copy.
  // The cutover itself runs ALTER EVENT … DISABLE, so that statement must not change `lastDdl`.
  const isPause = action === 'ALTER EVENT' && wordsOf(tail) === 'DISABLE';
  const lastDdl = isPause ? cursor.value.lastDdl : transaction;
  const value = { ...cursor.value, lastDdl, pendingDdl: JSON.stringify(attempt) };
  return { cursor: await CURSOR.replace(session, cursor, value), threadId };
}

/**
 * Whether an earlier attempt to apply the DDL statement committed. Call this while holding the lock
 * for applying replicated changes. The earlier attempt held the same lock until its statement
 * ended, so that statement cannot commit after this check.
 */
export async function hasCommitted(
  session: MigrationSession,
  { pendingDdl }: Cursor,
  transaction: string,
  signal: AbortSignal,
): Promise<boolean> {
  const attempt = JSON.parse(pendingDdl ?? 'null') as Attempt | null;
  if (attempt?.transaction !== transaction) return false;
  for await (const event of loggedSince(session.server, attempt.position, signal)) {
    if (typeOf(event) !== EVENT.query) continue;
    if (parseQueryEvent(event.subarray(0, -CHECKSUM)).threadId === attempt.threadId) return true;
  }
  return false;
}
