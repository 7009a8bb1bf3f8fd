import { Problem } from '../../../common/errors/problem.ts';
import { accountKey } from '../../../common/mysql/database-names.ts';
import { fingerprintOf } from '../../../common/mysql/password-fingerprint.ts';
import type { Credentials } from './adapter.ts';
import { accountsOf, hasPassword, type Account } from './observe.ts';
import { marked } from './password-fingerprints.ts';
import type { Primary, Query } from './primary.ts';

/*
 * Reads and rotates application passwords. Each function is safe to retry after any interruption.
 */

const findAccount = async (query: Query, user: string): Promise<Account | undefined> =>
  (await accountsOf(query, user)).find(({ host }) => host === '%');

export async function requireAccount(query: Query, user: string): Promise<Account> {
  const account = await findAccount(query, user);
  if (account !== undefined) return account;
  throw new Problem(
    `The account '${user}'@'%' does not exist. Specify a user name; npx holdfast account list shows the accounts.`,
    { code: 'ACCOUNT_NOT_FOUND' },
  );
}

const isCurrent = async (
  { user, password }: Credentials,
  account: Account | undefined,
): Promise<boolean> => account?.mark === (await fingerprintOf(user, password));

/**
 * Returns the stored credentials of a database. Also stores them again, to update the connection
 * address that is saved with them.
 * @throws Problem if no credentials are stored, or the stored password is not the account's current
 * one
 */
export async function currentCredentials(
  { query, read, store }: Primary,
  database: string,
): Promise<Credentials> {
  const stored = await read(database);
  if (stored !== undefined && (await isCurrent(stored, await findAccount(query, stored.user)))) {
    await store(stored);
    return stored;
  }
  const create = `npx holdfast database create ${database}`;
  throw new Problem(
    stored === undefined
      ? `No password is stored for a database named ${database}. Check the name with npx holdfast database list; for other accounts, use npx holdfast account url. If it is listed, ${create} adds a password and keeps the data.`
      : `The stored password of ${database} is not the current one of the account ${stored.user}. ${create} repairs that, and keeps the data.`,
    { code: 'PASSWORD_NOT_STORED' },
  );
}

/**
 * Like {@link currentCredentials}, but looks up the login by user name.
 * @throws Problem if the account does not exist, or its current password is not stored
 */
export async function credentialsOfUser(
  { query, read, store }: Primary,
  user: string,
): Promise<Credentials> {
  const account = await requireAccount(query, user);
  const stored = account.storedWith === null ? undefined : await read(account.storedWith);
  if (stored?.user === user && (await isCurrent(stored, account))) {
    await store(stored);
    return stored;
  }
  const databases = account.access.length === 0 ? '' : ` --databases ${account.access.join(' ')}`;
  const repair =
    account.role === null ? `rotate ${user}` : `create ${user} --role ${account.role}${databases}`;
  throw new Problem(
    `The current password of ${user} is not stored. npx holdfast account ${repair} prints one that works, and keeps the current one valid.`,
    { code: 'PASSWORD_NOT_STORED' },
  );
}

export interface Rotated {
  /** The database of the account, if it has exactly one. */
  readonly database: string | null;
  /** The key under which the password was stored; null if it was not stored. */
  readonly key: string | null;
}

/**
 * Gives an account a new password, and keeps the old one valid. MySQL is updated before the stored
 * credentials, so an application never reads a password that does not work yet.
 * @param replaceNew if an earlier rotation is unfinished, replace that rotation's new password
 * instead of failing
 */
export async function rotatePassword(
  { query, read, store }: Primary,
  { user, password }: Omit<Credentials, 'database'>,
  replaceNew: boolean,
): Promise<Rotated> {
  const account = await requireAccount(query, user);
  const { mark, hasOldPassword, storedWith, databases, role, access } = account;
  const stored = storedWith === null ? undefined : await read(storedWith);
  const fingerprint = await fingerprintOf(user, password);
  if (mark !== fingerprint) {
    checkRotation(user, account, replaceNew);
    // If the account already has a secondary (old) password, omit RETAIN. MySQL then keeps the
    // secondary password, and replaces only the primary password.
    const retain = hasOldPassword ? '' : 'RETAIN CURRENT PASSWORD';
    const alter = `ALTER USER ?@'%' IDENTIFIED BY ? ${retain} ${marked(fingerprint)}`;
    await query(alter, [user, password]);
  }
  if (role !== null || storedWith === accountKey(user)) {
    const key = accountKey(user);
    const database = stored?.database ?? access[0] ?? databases[0] ?? '';
    await store({ key, database, user, password });
    return { key, database };
  }
  const isStored = storedWith !== null && (stored === undefined || stored.user === user);
  if (isStored) await store({ database: storedWith, user, password });
  const [only = null] = databases.length === 1 ? databases : [];
  return { database: storedWith ?? only, key: isStored ? storedWith : null };
}

function checkRotation(user: string, account: Account, replaceNew: boolean): void {
  if (account.isLocked) {
    throw new Problem(
      `Cannot rotate the password of ${user}: the account is locked. If its creation was ` +
        'interrupted, run its create command again. Otherwise unlock it with ALTER USER.',
      { code: 'PASSWORD_ROTATION_REFUSED' },
    );
  }
  if (account.hasOldPassword && !replaceNew) {
    throw new Problem(
      `Cannot rotate the password of ${user}: it already has two passwords, and a third would ` +
        'revoke one. When all clients use the new password, add --discard-old. If the new ' +
        'password was lost, or the rotation was interrupted, add --replace-new.',
      { code: 'PASSWORD_ROTATION_REFUSED' },
    );
  }
}

/**
 * Revokes the old password that a rotation retained, if any. Fails if the new password was never
 * stored.
 */
export async function discardOldPassword(
  { query, read, store }: Primary,
  user: string,
): Promise<void> {
  const account = await requireAccount(query, user);
  if (!account.hasOldPassword) return;
  const stored = account.storedWith === null ? undefined : await read(account.storedWith);
  if (stored?.user === user) {
    if (!(await hasPassword(query, user, stored.password))) {
      throw new Problem(
        `Cannot discard the old password of ${user}: the new one was never stored, so clients ` +
          'may have only the old one. Repeat the rotation with --replace-new.',
        { code: 'PASSWORD_ROTATION_REFUSED' },
      );
    }
    // Before discarding the old password, store the current credentials again. This updates any
    // copy of the Kubernetes Secret in which an interrupted rotation left the old password.
    await store(stored);
  }
  await query("ALTER USER ?@'%' DISCARD OLD PASSWORD", [user]);
}
