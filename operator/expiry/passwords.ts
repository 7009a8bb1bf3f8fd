import type { Expiry } from '../../common/expiry/expiry.ts';
import { printable } from '../diagnose/text.ts';
import type { AdminSession } from '../mysql/session.ts';

const STATEMENT_MS = 5000;
const DAY_MS = 86_400_000;
/** The most accounts to report, which bounds the size of the status and the number of time series. */
const REPORTED = 20;

/**
 * Omits locked accounts, which include roles, and passwords that an administrator has expired on
 * purpose. Only the listed plugins support a password lifetime.
 */
const STATEMENT = `SELECT User AS user, Host AS host,
    UNIX_TIMESTAMP(password_last_changed) AS changed,
    COALESCE(password_lifetime, @@global.default_password_lifetime) AS days
  FROM mysql.user WHERE account_locked = 'N' AND password_expired = 'N'
    AND plugin IN ('caching_sha2_password', 'sha256_password', 'mysql_native_password')
  HAVING days > 0 AND changed IS NOT NULL ORDER BY changed + days * 86400 LIMIT ${REPORTED}`;

/**
 * Reads the passwords that expire first.
 * @throws DeadlineError, SessionError
 */
export async function readPasswordExpiries({ query }: AdminSession): Promise<readonly Expiry[]> {
  return (await query(STATEMENT, STATEMENT_MS)).map(({ user, host, changed, days }) => {
    const name = printable(`'${String(user)}'@'${String(host)}'`);
    const issuedAt = Number(changed) * 1000;
    return {
      kind: 'password',
      name,
      description: `The password of ${name}`,
      issuedAt,
      expiresAt: issuedAt + Number(days) * DAY_MS,
      effect: 'new sessions of that account can only change its password',
      remedy:
        'Change it with npx holdfast database rotate, npx holdfast account rotate or ALTER USER. ' +
        'Lock the account if it is unused.',
    };
  });
}
