import { USERS } from '../../../common/names.ts';
import type { PrivateMysqld } from '../private-mysqld.ts';

/* A staging copy has the original's data and privileges, but accepts none of its passwords. */

/** The accounts whose primary password every restore replaces. */
const isOwn = (user: string, host: string): boolean =>
  user === 'root'
    ? host === 'localhost'
    : host === '%' && Object.values<string>(USERS).includes(user);

/** Leaves out roles and MySQL's reserved accounts, which are locked and have no password. */
const ACCOUNTS = `SELECT User AS user, Host AS host, plugin,
    User_attributes->>'$.metadata.holdfast' AS mark
  FROM mysql.user WHERE NOT (account_locked = 'Y'
    AND (authentication_string = '' OR User IN ('mysql.sys', 'mysql.session', 'mysql.infoschema')))`;

const PASSWORD_PLUGINS = `SELECT plugin_name AS name FROM information_schema.plugins
  WHERE plugin_status = 'ACTIVE'
    AND plugin_name IN ('caching_sha2_password', 'sha256_password', 'mysql_native_password')`;

/**
 * Replaces the fingerprint of the original's password, which holdfast would take as proof that the
 * account still has it. The mark of an unfinished creation has a space, and stays.
 */
const NO_FINGERPRINT = `ATTRIBUTE '{"holdfast": "revoked"}'`;

/**
 * Gives every account a random password that nobody knows, and discards all secondary passwords.
 * An account that logged in otherwise, such as by LDAP, needs such a password too.
 */
export async function revokePasswords({ query }: PrivateMysqld): Promise<void> {
  const plugins = new Set((await query(PASSWORD_PLUGINS)).map(({ name }) => String(name)));
  for (const { user, host, plugin, mark } of await query(ACCOUNTS)) {
    const account = [String(user), String(host)] as const;
    if (!isOwn(...account)) {
      const method = plugins.has(String(plugin)) ? '' : 'WITH caching_sha2_password';
      const attribute = typeof mark === 'string' && !mark.includes(' ') ? NO_FINGERPRINT : '';
      await query(`ALTER USER ?@? IDENTIFIED ${method} BY RANDOM PASSWORD ${attribute}`, account);
    }
    await query('ALTER USER ?@? DISCARD OLD PASSWORD', account);
  }
}

export const STAGING_NOTE =
  "This is a staging copy: none of the original's passwords work, and it backs up only to a built-in repository of its own.";
