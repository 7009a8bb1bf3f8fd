import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { literal, quoted } from '../../../common/sql/quote.ts';
import type { Cursor } from '../cursor.ts';
import { Rejected, Unavailable } from '../errors.ts';
import { withImplicitIndexes } from '../indexes/replay.ts';
import { recopyCommand } from '../recopy/names.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Sequenced } from '../stored-row.ts';
import { hasCommitted, recordAttempt } from './attempt.ts';
import type { Ddl } from './classify.ts';
import { refuseForeignDefiner } from './definer.ts';
import { hazardOf, storedColumns } from './hazards.ts';
import { rewritten } from './rewrite.ts';
import { executeWith } from './settings.ts';
import { wordsOf } from './statement.ts';
import { timeZoneFor } from './time-zone.ts';

export interface DdlContext {
  /**
   * The migration's replication position, as stored on the destination server. Before applying DDL,
   * the caller must advance this position past every transaction that has changed the destination.
   */
  readonly cursor: Sequenced<Cursor>;
  /**
   * Identifies the DDL statement's transaction in the binary log of the server that first ran it.
   */
  readonly transaction: string;
  readonly origin: Server;
  readonly log?: ((text: string) => void) | undefined;
  readonly signal: AbortSignal;
}

const UNKNOWN_DATABASE = 1049;
const LOCK_WAIT_TIMEOUT = 1205;

/**
 * Runs USE for the statement's default database. If that database is not part of the migration,
 * selects the migration's bookkeeping database instead, so that unqualified names cannot match
 * unrelated tables on the destination.
 */
async function useDatabase(session: MigrationSession, { statement }: Ddl): Promise<void> {
  await session.query(`USE ${FOLLOW_DATABASE}`);
  if (!statement.isSelected(statement.database)) return;
  await session.query(`USE ${quoted(statement.database)}`).catch((error: unknown) => {
    if (!(error instanceof Rejected && error.errno === UNKNOWN_DATABASE)) throw error;
  });
}

/**
 * Applies a DDL statement, unless an earlier attempt already committed it. The session must hold
 * the named lock APPLY_LOCK, and have no open transaction. Close the session after an error.
 * @returns the stored replication position, not yet advanced past the DDL. The caller must preserve
 * its `pendingDdl` field, which a retry needs to tell whether the DDL committed
 * @throws Broken if the DDL cannot be applied, or Unavailable if the failure is temporary
 */
export async function applyDdl(
  session: MigrationSession,
  ddl: Ddl,
  context: DdlContext,
): Promise<Sequenced<Cursor>> {
  const { cursor, transaction, origin, log = () => undefined, signal } = context;
  if (await hasCommitted(session, cursor.value, transaction, signal)) return cursor;
  try {
    const stored = await storedColumns(session, ddl);
    // Skip CREATE TABLE IF NOT EXISTS if the table exists. In that case, the original server logged
    // the statement without validating the table definition, so replaying the statement could fail.
    if (wordsOf(ddl.head) === 'CREATE TABLE IF NOT EXISTS' && stored.length > 0) return cursor;
    await refuseForeignDefiner(session, ddl);
    const hazard = await hazardOf(session, ddl, stored);
    if (hazard !== undefined) ddl.statement.refuse(hazard);
    const zone = await timeZoneFor(session, ddl, stored, context);
    const attempt = await recordAttempt(session, cursor, transaction, ddl);
    const { variables, timestamp } = ddl.statement.query;
    const own = { timestamp, time_zone: literal(zone), pseudo_thread_id: attempt.threadId };
    await useDatabase(session, ddl);
    await withImplicitIndexes(
      session,
      ddl,
      { origin, position: cursor.value.position, log, signal },
      () => executeWith(session, rewritten(ddl), { ...variables, ...own }),
    );
    return attempt.cursor;
  } catch (error) {
    if (!(error instanceof Rejected)) throw error;
    if (error.errno === LOCK_WAIT_TIMEOUT) throw new Unavailable(error.message);
    return ddl.statement.refuse(
      error.message.replace(/^The/, 'the') +
        (/^ALTER TABLE|INDEX$/.test(ddl.action)
          ? ` If the table differs there, run ${recopyCommand([ddl.target])} and then verify`
          : ''),
    );
  }
}
