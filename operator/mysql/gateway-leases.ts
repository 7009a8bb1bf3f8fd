import { ALIVE_LOCK, LEASE_TABLE, PROCESS_MARK } from '../../common/names.ts';
import { errnoOf, type AdminSession } from './session.ts';

const QUERY_MS = 5000;
const ER_NO_SUCH_THREAD = 1094;
const ER_NO_SUCH_TABLE = 1146;

/**
 * Finds the sessions that have set the given user variable. IGNORE INDEX forces a hash join, which
 * is faster here: the Performance Schema scans all threads for every index lookup.
 */
const MARKED_SESSIONS = `SELECT processlist_id AS id
  FROM performance_schema.threads IGNORE INDEX (PRIMARY)
  JOIN performance_schema.user_variables_by_thread IGNORE INDEX (PRIMARY) USING (thread_id)
  WHERE variable_name = ?`;

/** The IDs of the gateway processes that have a lease. Empty if no gateway is installed. */
export async function readLeases(primary: AdminSession): Promise<ReadonlySet<string>> {
  try {
    const rows = await primary.query(`SELECT process FROM ${LEASE_TABLE}`, QUERY_MS);
    return new Set(rows.map(({ process }) => String(process)));
  } catch (error) {
    if (errnoOf(error) !== ER_NO_SUCH_TABLE) throw error;
    return new Set();
  }
}

export async function sendsHeartbeats(primary: AdminSession, process: string): Promise<boolean> {
  const [row] = await primary.query('SELECT IS_FREE_LOCK(?) AS isFree', QUERY_MS, [
    ALIVE_LOCK + process,
  ]);
  return Number(row?.['isFree']) !== 1;
}

/** Kills all sessions of a gateway process on one member, and returns how many there were. */
export async function killSessionsOf(member: AdminSession, process: string): Promise<number> {
  const rows = await member.query(MARKED_SESSIONS, QUERY_MS, [PROCESS_MARK + process]);
  for (const { id } of rows)
    await member.query(`KILL ${Number(id)}`, QUERY_MS).catch((error: unknown) => {
      if (errnoOf(error) !== ER_NO_SUCH_THREAD) throw error;
    });
  return rows.length;
}
