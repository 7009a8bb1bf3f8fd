import { randomInt } from 'node:crypto';
import { CHECKSUM, EVENT } from '../../common/binlog/format.ts';
import { parseQueryEvent } from '../../common/binlog/query-event.ts';
import { typeOf } from '../../common/binlog/stream-events.ts';
import { CURSOR, type Cursor } from '../cursor.ts';
import { currentPosition, type MigrationPosition } from '../position.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';
import { loggedSince } from '../stream/logged.ts';
import type { Ddl } from './classify.ts';
import { wordsOf } from './statement.ts';

/*
 * Makes replayed DDL apply exactly once. DDL commits implicitly, so it cannot update the stored
 * replication position atomically. Instead it runs under a random thread ID, which appears in the
 * destination's binary log if and only if the statement committed. A GTID tag would be easier to
 * look up, but MySQL 8.0 and many binary log readers fail on a server that has ever used one.
 */

interface Attempt {
  readonly transaction: string;
  readonly threadId: number;
  /** The destination's own binary log position before the statement. */
  readonly position: MigrationPosition;
}

/**
 * Records in the cursor that a DDL statement is about to run.
 * @returns the new cursor, and a `pseudo_thread_id` to use for this statement only
 */
export async function recordAttempt(
  session: MigrationSession,
  cursor: Sequenced<Cursor>,
  transaction: string,
  { action, tail }: Ddl,
): Promise<{ readonly cursor: Sequenced<Cursor>; readonly threadId: number }> {
  const threadId = randomInt(2 ** 31, 2 ** 32);
  const attempt: Attempt = { transaction, threadId, position: await currentPosition(session) };
  // A cutover aborts if `lastDdl` has changed since the tables were compared. Leave it unchanged
  // for ALTER EVENT … DISABLE, which the cutover itself runs.
  const isPause = action === 'ALTER EVENT' && wordsOf(tail) === 'DISABLE';
  const lastDdl = isPause ? cursor.value.lastDdl : transaction;
  const value = { ...cursor.value, lastDdl, pendingDdl: JSON.stringify(attempt) };
  return { cursor: await CURSOR.replace(session, cursor, value), threadId };
}

/**
 * Whether an earlier attempt committed the DDL. The result is final while the apply lock is held,
 * because a session keeps that lock until its statement ends.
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
