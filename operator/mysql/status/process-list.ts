import { USERS } from '../../../common/names.ts';
import { COMMIT_STATES } from '../../diagnose/sample.ts';
import type { MemberControl } from '../control.ts';

/** The accounts of the operator, replication, the supervisor, and mysqld's own threads. */
const INTERNAL_USERS = [USERS.operator, USERS.replication, USERS.supervisor, 'system user'];
/**
 * The process list's `Command` values for threads without an application client. `Killed` is
 * included because a killed session may stay listed after its client is disconnected.
 */
const WITHOUT_CLIENT = ['Killed', 'Daemon', 'Binlog Dump GTID', 'Binlog Dump'];

export const THREADS_STATEMENT = 'SELECT COUNT(*) AS threads FROM performance_schema.threads';

/**
 * Returns an upper bound on the number of sessions. This query is much faster than listing the
 * sessions.
 */
export const countThreads = async (control: MemberControl): Promise<number> =>
  Number((await control.run(THREADS_STATEMENT))[0]?.['threads']);

/**
 * Lists the sessions that have a client, and tells whether a killed one may be rolling back.
 * Requires `performance_schema_show_processlist = OFF`,
 * since the Performance Schema does not show which sessions are killed.
 * INFORMATION_SCHEMA.PROCESSLIST is not used, because it needs a temporary table, which can crash
 * mysqld on a full disk.
 */
export async function listSessions(
  control: MemberControl,
): Promise<{ clients: readonly { id: number }[]; mayRollBack: boolean }> {
  const rows = (await control.run('SHOW PROCESSLIST')).filter(
    (row) => !INTERNAL_USERS.includes(String(row['User'])),
  );
  return {
    clients: rows
      .filter((row) => !WITHOUT_CLIENT.includes(String(row['Command'])))
      .map((row) => ({ id: Number(row['Id']) })),
    mayRollBack: rows.some(
      (row) => row['Command'] === 'Killed' && !COMMIT_STATES.includes(String(row['State'])),
    ),
  };
}

/** @public Lists only the sessions that have a client. */
export const clientSessions = async (control: MemberControl): Promise<readonly { id: number }[]> =>
  (await listSessions(control)).clients;
