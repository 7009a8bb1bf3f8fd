import { USERS } from '../../common/names.ts';
import { requirementStatement } from '../../servers/mysql/accounts.ts';
import type { AdminSession } from './session.ts';

const STATEMENT_MS = 5000;

const IS_OPEN = 'SELECT 1 FROM DUAL WHERE NOT @@global.read_only AND NOT @@global.offline_mode';

const UNRESTRICTED = "SELECT 1 FROM mysql.user WHERE User IN (?) AND Host = '%' AND ssl_type = ''";

/** Backups stream binlogs with the same account, but do not register as replicas. */
const REPLICAS = 'SHOW REPLICAS';

const PLAINTEXT_DUMPS = `SELECT processlist_id AS id FROM performance_schema.threads
  WHERE processlist_user = ? AND processlist_command LIKE 'Binlog Dump%'
    AND connection_type = 'TCP/IP'`;

/**
 * One step toward a cluster whose own accounts refuse plaintext, on the primary. The change is an
 * ordinary replicated transaction, so no member restarts. It is safe to repeat.
 * @param replicas how many the cluster has
 * @returns whether nothing is left to do
 * @throws DeadlineError, SessionError
 */
export async function requireTls({ query }: AdminSession, replicas: number): Promise<boolean> {
  const rows = (sql: string, ...values: readonly unknown[]) => query(sql, STATEMENT_MS, values);
  const isOpen = async (): Promise<boolean> => (await rows(IS_OPEN)).length === 1;
  if (!(await isOpen())) return false;
  if ((await rows(UNRESTRICTED, Object.values(USERS))).length > 0)
    await rows(requirementStatement('SSL'));
  // A replica that restarted with a backlog has kept the settings of its channel. Once the primary
  // refuses it, the operator configures it again. The other replica acknowledges meanwhile.
  const [plaintext] = await rows(PLAINTEXT_DUMPS, USERS.replication);
  const hasAll = (await rows(REPLICAS)).length >= replicas;
  if (plaintext !== undefined && hasAll) await rows('KILL ?', plaintext['id']);
  // A member that is being demoted can report a commit that no replica has.
  return plaintext === undefined && hasAll && isOpen();
}
