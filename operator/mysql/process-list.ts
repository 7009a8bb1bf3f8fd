import { USERS } from '../../common/names.ts';
import type { MemberControl } from './control.ts';

/** Accounts of replication, the operators, what starts mysqld, and mysqld itself. */
const INTERNAL_USERS = [USERS.operator, USERS.replication, USERS.supervisor, 'system user'];
/** A killed session that still waits has no client any more. */
const WITHOUT_CLIENT = ['Killed', 'Daemon', 'Binlog Dump GTID', 'Binlog Dump'];

/**
 * The sessions that have a client. Requires `performance_schema_show_processlist = OFF`, since the
 * Performance Schema does not show which sessions are killed. The list in INFORMATION_SCHEMA does,
 * but needs a temporary table, which can crash mysqld on a full disk.
 */
export const clientSessions = async (control: MemberControl): Promise<readonly { id: number }[]> =>
  (await control.run('SHOW PROCESSLIST'))
    .filter((row) => !INTERNAL_USERS.includes(String(row['User'])))
    .filter((row) => !WITHOUT_CLIENT.includes(String(row['Command'])))
    .map((row) => ({ id: Number(row['Id']) }));
