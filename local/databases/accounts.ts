import { randomUUID } from 'node:crypto';
import { Problem } from '../../common/problem.ts';
import { newSecret } from '../../common/secrets.ts';
import { accountsOf, type Account } from './observe.ts';
import type { Query } from './primary.ts';

/*
 * Each function can be repeated after any of its statements. The statement that sets a password
 * also stores the ID of its request in the account's `holdfast` attribute, so a retry after a
 * failover knows whether that statement was committed. Names must have passed names.ts.
 */

/** A password to set. All attempts of one command use the same request. */
export interface PasswordRequest {
  readonly id: string;
  readonly password: string;
}

export const newPasswordRequest = (): PasswordRequest => ({
  id: randomUUID(),
  password: newSecret(),
});

const marked = (mark: string): string => `ATTRIBUTE '${JSON.stringify({ holdfast: mark })}'`;

/**
 * Creates a database and its account. The account stays locked until the last statement, so a later
 * command can finish an interrupted one without changing a password that is in use.
 * @returns whether the account has the password of the request; otherwise it keeps its own
 * @throws Problem when the user name is taken
 */
export async function createDatabase(
  query: Query,
  database: string,
  user: string,
  { id, password }: PasswordRequest,
): Promise<boolean> {
  const accounts = await accountsOf(query, user);
  const account = accounts.find(({ host }) => host === '%');
  const pending = `creating ${database}`;
  const isPending = account?.isLocked === true && account.mark === pending;
  const isComplete = !isPending && account?.databases.includes(database) === true;
  if (accounts.length > 0 && !isPending && !isComplete) {
    throw new Problem(
      `Cannot create the account ${user}: that user name exists, and '${user}'@'%' does not have ` +
        `all privileges on ${database}. Nothing was changed. Choose another name with --user.`,
      { code: 'ACCOUNT_EXISTS' },
    );
  }
  await query(`CREATE DATABASE IF NOT EXISTS \`${database}\``);
  if (isComplete) return account?.mark === id;
  if (!isPending) {
    await query(`CREATE USER ?@'%' IDENTIFIED BY ? ACCOUNT LOCK ${marked(pending)}`, [
      user,
      password,
    ]);
  }
  // With partial_revokes, _ is not a wildcard here, and escaping it would name another database.
  await query(`GRANT ALL ON \`${database}\`.* TO ?@'%'`, [user]);
  await query(`ALTER USER ?@'%' IDENTIFIED BY ? ACCOUNT UNLOCK ${marked(id)}`, [user, password]);
  return true;
}

async function requireAccount(query: Query, user: string): Promise<Account> {
  const account = (await accountsOf(query, user)).find(({ host }) => host === '%');
  if (account !== undefined) return account;
  throw new Problem(
    `The account '${user}'@'%' does not exist. Check the name with npx holdfast database list.`,
    { code: 'ACCOUNT_NOT_FOUND' },
  );
}

/**
 * Gives an account a new password, and keeps the old one valid.
 * @param replaceNew during a rotation, replace the newer password instead of refusing
 * @returns the databases on which the account has all privileges
 */
export async function rotatePassword(
  query: Query,
  user: string,
  { id, password }: PasswordRequest,
  replaceNew: boolean,
): Promise<readonly string[]> {
  const { mark, isLocked, hasOldPassword, databases } = await requireAccount(query, user);
  if (mark === id) return databases;
  if (isLocked) {
    throw new Problem(
      `Cannot rotate the password of ${user}: the account is locked. If its creation was ` +
        'interrupted, run npx holdfast database create again. Otherwise unlock it with ALTER USER.',
      { code: 'PASSWORD_ROTATION_REFUSED' },
    );
  }
  if (hasOldPassword && !replaceNew) {
    throw new Problem(
      `Cannot rotate the password of ${user}: it already has two passwords, and a third would ` +
        'revoke one. When all clients use the new password, add --discard-old. If the new ' +
        'password was lost, add --replace-new.',
      { code: 'PASSWORD_ROTATION_REFUSED' },
    );
  }
  // Without RETAIN, MySQL leaves the secondary password as it is.
  const retain = hasOldPassword ? '' : 'RETAIN CURRENT PASSWORD';
  await query(`ALTER USER ?@'%' IDENTIFIED BY ? ${retain} ${marked(id)}`, [user, password]);
  return databases;
}

/** Revokes the password that a rotation retained, if there is one. */
export async function discardOldPassword(query: Query, user: string): Promise<void> {
  const { hasOldPassword } = await requireAccount(query, user);
  if (hasOldPassword) await query("ALTER USER ?@'%' DISCARD OLD PASSWORD", [user]);
}
