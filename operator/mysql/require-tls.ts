import { USERS } from '../../common/names.ts';
import { requirementStatement } from '../../servers/mysql/accounts.ts';
import type { AdminSession } from './session.ts';

const STATEMENT_MS = 5000;

const IS_OPEN = 'SELECT 1 FROM DUAL WHERE NOT @@global.read_only AND NOT @@global.offline_mode';

const UNRESTRICTED = "SELECT 1 FROM mysql.user WHERE User IN (?) AND Host = '%' AND ssl_type = ''";

/**
 * Lists the connected replicas. Counting binlog dump threads would also include backups, which use
 * the same account but do not register as replicas.
 */
const REPLICAS = 'SHOW REPLICAS';

const PLAINTEXT_DUMPS = `SELECT processlist_id AS id FROM performance_schema.threads
  WHERE processlist_user = ? AND processlist_command LIKE 'Binlog Dump%'
    AND connection_type = 'TCP/IP'`;

/**
 * Takes the next step toward requiring TLS for holdfast's own accounts. Runs on the primary as an
 * ordinary replicated transaction, so no member restarts. Safe to repeat.
 * @param replicas the number of replicas in the cluster
 * @returns whether nothing is left to do
 * @throws DeadlineError, SessionError
 */
export async function requireTls({ query }: AdminSession, replicas: number): Promise<boolean> {
  const rows = (sql: string, ...values: readonly unknown[]) => query(sql, STATEMENT_MS, values);
  const isOpen = async (): Promise<boolean> => (await rows(IS_OPEN)).length === 1;
  if (!(await isOpen())) return false;
  if ((await rows(UNRESTRICTED, Object.values(USERS))).length > 0)
    await rows(requirementStatement('SSL'));
  // Disconnect one plaintext replica. A replica that restarted with a backlog still has its old
  // channel settings, and the operator reconfigures it once the primary rejects its login. The
  // other replica acknowledges commits in the meantime.
  const [plaintext] = await rows(PLAINTEXT_DUMPS, USERS.replication);
  const hasAll = (await rows(REPLICAS)).length >= replicas;
  if (plaintext !== undefined && hasAll) await rows('KILL ?', plaintext['id']);
  // Check again that the primary is writable: during a demotion, the account change could have
  // reported success although no replica has it.
  return plaintext === undefined && hasAll && isOpen();
}
