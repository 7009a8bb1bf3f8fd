import assert from 'node:assert/strict';
import { podNames } from '../../../../common/deployment/kubernetes.ts';
import { USERS } from '../../../../common/names.ts';
import type { Kubectl } from '../kubectl.ts';

const TIMEOUT = { timeoutMs: 60_000 };

const AS_ROOT = `MYSQL_PWD=$(cat /etc/holdfast-passwords/root) \
  exec mysql -uroot -S /run/mysqld/mysqld.sock -N`;

/** Logs in with each account, without and then with TLS. */
const LOGINS = `for user; do for mode in DISABLED REQUIRED; do
  MYSQL_PWD=$(cat /etc/holdfast-passwords/$user) mysql -u$user -h "$POD_IP" -N \
    --get-server-public-key --ssl-mode=$mode -e "SELECT 'admitted'" 2>&1 | cut -c1-10
done; done`;

const IN_PLAINTEXT = `SELECT processlist_user, processlist_command FROM performance_schema.threads
  WHERE connection_type = 'TCP/IP' AND processlist_user LIKE 'holdfast%';
SELECT 'channel', host FROM performance_schema.replication_connection_configuration
  JOIN performance_schema.replication_connection_status USING (channel_name)
  WHERE service_state = 'ON' AND ssl_verify_server_certificate <> 'YES';`;

/** Runs statements as root. @returns their output */
export const asRoot = (kubectl: Kubectl, pod: string, input: string): Promise<string> =>
  kubectl.exec({ pod, container: 'mysql' }, AS_ROOT, { input, ...TIMEOUT });

/** Lists unencrypted sessions of holdfast's accounts, and replication without verified TLS. */
export const inPlaintext = (kubectl: Kubectl, pod: string): Promise<string> =>
  asRoot(kubectl, pod, IN_PLAINTEXT);

/**
 * Asserts that holdfast's accounts neither accept nor use plaintext on any member. The cluster must
 * be healthy.
 */
export async function assertOnlyTls(kubectl: Kubectl): Promise<void> {
  const args = Object.values(USERS);
  for (const pod of podNames('mysql')) {
    const where = { pod, container: 'mysql' };
    const logins = await kubectl.exec(where, LOGINS, { args, ...TIMEOUT });
    assert.equal(logins, 'ERROR 1045\nadmitted\n'.repeat(5), `${pod}: ${logins}`);
    assert.equal(await inPlaintext(kubectl, pod), '', pod);
  }
}
