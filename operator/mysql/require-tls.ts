import { USERS } from '../../common/names.ts';
import { requirementStatement } from '../../common/servers/mysql/accounts.ts';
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
 * Makes holdfast's own accounts require TLS, and disconnects plaintext replicas, one per call. The
 * ALTER USER runs on the primary and replicates, so no member restarts. Safe to repeat.
 * @param replicas the number of replicas in the cluster
 * @returns true once the accounts require TLS and all replicas are connected with TLS
 * @throws DeadlineError, SessionError
 */
export async function requireTls({ query }: AdminSession, replicas: number): Promise<boolean> {
  const rows = (sql: string, ...values: readonly unknown[]) => query(sql, STATEMENT_MS, values);
  const isOpen = async (): Promise<boolean> => (await rows(IS_OPEN)).length === 1;
  if (!(await isOpen())) return false;
  if ((await rows(UNRESTRICTED, Object.values(USERS))).length > 0)
    await rows(requirementStatement('SSL'));
  // Disconnect one replica that still replicates without TLS. (A replica keeps its old replication
  // settings if it restarts with unapplied transactions.) The primary now rejects plaintext logins,
  // so the replica cannot reconnect, and the operator then reconfigures that replica with TLS.
  // Meanwhile, the other replica acknowledges commits.
  const [plaintext] = await rows(PLAINTEXT_DUMPS, USERS.replication);
  const hasAll = (await rows(REPLICAS)).length >= replicas;
  if (plaintext !== undefined && hasAll) await rows('KILL ?', plaintext['id']);
  // Check again that the primary is writable before reporting success. On a primary that is being
  // demoted, the ALTER USER that requires TLS can return OK without reaching any replica.
  return plaintext === undefined && hasAll && isOpen();
}
