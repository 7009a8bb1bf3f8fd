import { ownerOf } from '../../../common/mysql/database-names.ts';
import { fingerprintOf } from '../../../common/mysql/password-fingerprint.ts';
import { READER_USER } from '../../../common/names.ts';
import { newSecret } from '../../../common/security/secrets.ts';
import type { PrivateMysqld } from '../../../data/backup/private-mysqld.ts';
import { marked } from '../../maintenance/databases/password-fingerprints.ts';
import { storeLogin } from '../databases/store.ts';

/**
 * The accounts whose passwords the original has stored. If a database's `user` was changed, two
 * accounts have its key. The one that is not named after the database is the later, and comes last.
 */
const STORED = `SELECT User AS user, User_attributes->>'$.metadata.holdfast_database' AS storedWith,
    IF(User_attributes->>'$.metadata.holdfast_role' IS NULL,
      (SELECT MIN(Db) FROM mysql.db WHERE db.User = user.User AND db.Host = '%'),
      User_attributes->>'$.metadata.holdfast_access[0]') AS firstDatabase
  FROM mysql.user WHERE Host = '%' AND User_attributes->>'$.metadata.holdfast_database' IS NOT NULL
  ORDER BY User <> User_attributes->>'$.metadata.holdfast_database', User`;

/**
 * Gives the applications' accounts in a staging copy new passwords, and stores those.
 * @returns the user names
 */
export async function storeNewLogins(
  { query }: PrivateMysqld,
  dataDir: string,
): Promise<readonly string[]> {
  const accounts = new Map((await query(STORED)).map((row) => [String(row['storedWith']), row]));
  const users: string[] = [];
  for (const [key, row] of accounts) {
    const [user, password] = [String(row['user']), newSecret()];
    const attribute = marked(await fingerprintOf(user, password));
    await query(`ALTER USER ?@'%' IDENTIFIED BY ? ${attribute}`, [user, password]);
    const [kind, name] = ownerOf(key);
    const login =
      kind === 'database'
        ? { database: name }
        : { key, database: String(row['firstDatabase'] ?? '') };
    storeLogin(dataDir, { ...login, user, password });
    if (user !== READER_USER) users.push(user);
  }
  return users;
}
