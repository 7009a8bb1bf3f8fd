import { Problem } from '../../../common/problem.ts';
import { newSecret } from '../../../common/secrets.ts';
import type { Address, DatabaseHome } from './home.ts';
import { fingerprintOf, marked } from './marks.ts';
import { accountsOf, hasDatabase, type Account } from './observe.ts';
import { onPrimary, type Primary, type Query } from './primary.ts';

/** A database and its account. The names must have passed common/database-names.ts. */
export interface Wanted {
  readonly database: string;
  readonly user: string;
  /** A declared account replaces the login that is stored for its database. */
  readonly isDeclared: boolean;
  /** Undefined leaves the account's requirement as it is. */
  readonly requireTls?: boolean | undefined;
}

export interface Created {
  /**
   * `password added`: the account had another password, which remains valid. `password replaced`:
   * it had two, and the newer one remains valid.
   */
  readonly outcome: 'created' | 'unchanged' | 'password added' | 'password replaced';
  /** Null: the account exists, and its password is not known. */
  readonly password: string | null;
  /** False: the stored login of the database is that of another account. */
  readonly isStored: boolean;
  readonly address: Address;
  /** The account's TLS requirement, if it was changed. */
  readonly requirement?: 'SSL' | 'NONE';
}

const pendingMark = (database: string): string => `creating ${database}`;

const isPending = ({ isLocked, mark }: Account, database: string): boolean =>
  isLocked && mark === pendingMark(database);

/**
 * @returns undefined when the user name is free
 * @throws Problem when it belongs to an unrelated account
 */
async function existingAccount(
  query: Query,
  { database, user, isDeclared }: Wanted,
): Promise<Account | undefined> {
  const accounts = await accountsOf(query, user);
  if (accounts.length === 0) return undefined;
  const account = accounts.find(({ host }) => host === '%');
  const owned = account?.storedWith ?? account?.databases.find((name) => name === database);
  if (account !== undefined && (owned === database || isPending(account, database))) return account;
  const reason =
    owned === undefined
      ? `that user name exists, and '${user}'@'%' does not have all privileges on ${database}`
      : `it is the account of the database ${owned}`;
  throw new Problem(
    `Cannot create the account ${user}: ${reason}. Nothing was changed. Choose another name ` +
      `${isDeclared ? 'in the setting databases' : 'with --user'}.`,
    { code: 'ACCOUNT_EXISTS' },
  );
}

/** Members without TLS could not admit an account that requires it. */
async function setRequirement(
  { query, hasTls }: Primary,
  { user, requireTls }: Wanted,
  account: Account | undefined,
): Promise<Pick<Created, 'requirement'>> {
  if (requireTls === undefined) return {};
  const isRequired = requireTls && hasTls;
  if (isRequired === (account?.requiresTls ?? false)) return {};
  const requirement = isRequired ? 'SSL' : 'NONE';
  await query(`ALTER USER ?@'%' REQUIRE ${requirement}`, [user]);
  return { requirement };
}

/**
 * One attempt of {@link createDatabase}, which can be repeated after any step. The password is stored
 * before MySQL gets it, and a new account stays locked until its last statement.
 * @param fresh the password to use if none is stored
 */
export async function ensureDatabase(
  primary: Primary,
  wanted: Wanted,
  fresh: string,
): Promise<Created> {
  const { query, read, store, address } = primary;
  const { database, user, isDeclared } = wanted;
  const account = await existingAccount(query, wanted);
  const stored = await read(database);
  const isStored = isDeclared || stored === undefined || stored.user === user;
  const password = stored?.user === user ? stored.password : fresh;
  if (isStored) await store({ database, user, password });

  if (!(await hasDatabase(query, database)))
    await query(`CREATE DATABASE IF NOT EXISTS \`${database}\``);

  const fingerprint = fingerprintOf(user, password);
  const setPassword = (option: string): Promise<unknown> =>
    query(
      `ALTER USER ?@'%' IDENTIFIED BY ? ${option} ${marked(fingerprint, isStored ? database : undefined)}`,
      [user, password],
    );
  if (account === undefined) {
    const locked = `ACCOUNT LOCK ${marked(pendingMark(database))}`;
    await query(`CREATE USER ?@'%' IDENTIFIED BY ? ${locked}`, [user, password]);
  }
  const changed = await setRequirement(primary, wanted, account);
  const result = { password, isStored, address, ...changed };
  if (account === undefined || isPending(account, database)) {
    // With partial_revokes, _ is not a wildcard here, and escaping it would name another database.
    await query(`GRANT ALL ON \`${database}\`.* TO ?@'%'`, [user]);
    await setPassword('ACCOUNT UNLOCK');
    return { ...result, outcome: 'created' };
  }
  if (account.mark === fingerprint) return { ...result, outcome: 'unchanged' };
  if (!isStored) return { ...result, password: null, outcome: 'unchanged' };
  // After a restore, or when the stored password was lost. Clients may use the current one.
  await setPassword('RETAIN CURRENT PASSWORD');
  return { ...result, outcome: account.hasOldPassword ? 'password replaced' : 'password added' };
}

/**
 * Creates what is missing of a database, its account and its stored login. It drops nothing.
 * @throws Problem
 */
export function createDatabase(
  home: DatabaseHome,
  wanted: Wanted,
  signal?: AbortSignal,
): Promise<Created> {
  const fresh = newSecret();
  const operation = `Creating the database ${wanted.database}`;
  return onPrimary(home, operation, (primary) => ensureDatabase(primary, wanted, fresh), signal);
}

/** What has changed, in one line without a password; undefined when nothing has. */
export function changeText(
  { database, user }: Wanted,
  { outcome, requirement }: Created,
): string | undefined {
  const added = `The account ${user} got the stored password.`;
  const text = {
    unchanged: undefined,
    created: `The database ${database} and its account ${user} are ready.`,
    'password added': `${added} Its previous password remains valid.`,
    'password replaced': `${added} Of its two previous passwords, only the newer one remains valid.`,
  }[outcome];
  if (requirement === undefined) return text;
  const tls = `The account ${user} ${requirement === 'SSL' ? 'now' : 'no longer'} requires TLS.`;
  return text === undefined ? tls : `${text} ${tls}`;
}
