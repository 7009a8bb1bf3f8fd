import { randomInt } from 'node:crypto';
import { CHECKSUM } from '../../common/binlog/events.ts';
import { TYPE, typeOf } from '../../gateway/binlog/events.ts';
import { CURSOR, type Cursor } from '../cursor.ts';
import { currentPosition, type MigrationPosition } from '../position.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';
import { loggedSince } from '../stream/logged.ts';
import type { Ddl } from './classify.ts';
import { parseQueryEvent } from './query-event.ts';
import { wordsOf } from './statement.ts';

/*
 * DDL commits by itself, so it cannot move the cursor. Instead it runs under a random thread ID,
 * which the destination's binary log has exactly if the statement has committed. A GTID tag would
 * be easier to look up, but MySQL 8.0 and many log readers fail on a server that has ever had one.
 */

interface Attempt {
  readonly transaction: string;
  readonly threadId: number;
  /** In the destination's own log, before the statement. */
  readonly position: MigrationPosition;
}

/** @returns the new cursor, and the `pseudo_thread_id` for the statement and nothing else */
export async function recordAttempt(
  session: MigrationSession,
  cursor: Sequenced<Cursor>,
  transaction: string,
  { action, tail }: Ddl,
): Promise<{ readonly cursor: Sequenced<Cursor>; readonly threadId: number }> {
  const threadId = randomInt(2 ** 31, 2 ** 32);
  const attempt: Attempt = { transaction, threadId, position: await currentPosition(session) };
  // A cutover itself disables events, after its verification.
  const isPause = action === 'ALTER EVENT' && wordsOf(tail) === 'DISABLE';
  const lastDdl = isPause ? cursor.value.lastDdl : transaction;
  const value = { ...cursor.value, lastDdl, pendingDdl: JSON.stringify(attempt) };
  return { cursor: await CURSOR.replace(session, cursor, value), threadId };
}

/** The result is final under the apply lock, which a session holds until its statement ends. */
export async function hasCommitted(
  session: MigrationSession,
  { pendingDdl }: Cursor,
  transaction: string,
  signal: AbortSignal,
): Promise<boolean> {
  const attempt = JSON.parse(pendingDdl ?? 'null') as Attempt | null;
  if (attempt?.transaction !== transaction) return false;
  for await (const event of loggedSince(session.server, attempt.position, signal)) {
    if (typeOf(event) !== TYPE.query) continue;
    if (parseQueryEvent(event.subarray(0, -CHECKSUM)).threadId === attempt.threadId) return true;
  }
  return false;
}
