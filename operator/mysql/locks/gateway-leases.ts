import {
  ALIVE_LOCK,
  EMPTY_LOCK,
  LEASE_TABLE,
  MAX_GATEWAYS,
  PROCESS_MARK,
} from '../../../common/names.ts';
import { errnoOf, type AdminSession } from '../session.ts';

const QUERY_MS = 5000;
const PROCESS_ID_LENGTH = 16;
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

const LEASES = `SELECT lease, process, slot % ${MAX_GATEWAYS} AS gateway,
  IS_FREE_LOCK(CONCAT('${EMPTY_LOCK}', process)) AS mayHaveSessions FROM ${LEASE_TABLE}`;

export interface GatewayLease {
  /** Differs each time that a process acquires a lease. */
  readonly id: string;
  /** The ID of the gateway process. */
  readonly process: string;
  /** The gateway's number. */
  readonly gateway: number;
  readonly mayHaveSessions: boolean;
}

/** Lists the leases. There are none if no gateway is installed. */
export async function readLeases(primary: AdminSession): Promise<readonly GatewayLease[]> {
  try {
    const rows = await primary.query(LEASES, QUERY_MS);
    return rows.map(({ lease, process, gateway, mayHaveSessions }) => ({
      id: String(lease),
      process: String(process),
      gateway: Number(gateway),
      mayHaveSessions: Number(mayHaveSessions) === 1,
    }));
  } catch (error) {
    if (errnoOf(error) !== ER_NO_SUCH_TABLE) throw error;
    return [];
  }
}

/** The IDs of the gateway processes that have sessions on a member. */
export async function processesOn(member: AdminSession): Promise<readonly string[]> {
  const rows = await member.query(
    `SELECT DISTINCT variable_name AS mark FROM performance_schema.user_variables_by_thread
      WHERE variable_name LIKE ?`,
    QUERY_MS,
    [PROCESS_MARK + '_'.repeat(PROCESS_ID_LENGTH)],
  );
  return rows.map(({ mark }) => String(mark).slice(PROCESS_MARK.length));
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
