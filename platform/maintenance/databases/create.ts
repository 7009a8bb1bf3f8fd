import { Problem } from '../../../common/errors/problem.ts';
import { accountKey } from '../../../common/mysql/database-names.ts';
import { fingerprintOf } from '../../../common/mysql/password-fingerprint.ts';
import { newSecret } from '../../../common/security/secrets.ts';
import { quoted } from '../../../common/sql/quote.ts';
import { refuseCopies } from '../../../data/import/migration-guard.ts';
import { keyOf, subjectOf, type Address, type Databases, type Wanted } from './adapter.ts';
import { adopt, finishAdoption } from './adopt.ts';
import {
  accessChange,
  changeAccess,
  grantInitial,
  upgradeAdmin,
  type AccessChange,
} from './grants.ts';
import { accountsOf, hasDatabase, hasPassword, type Account } from './observe.ts';
import { marked } from './password-fingerprints.ts';
import { onPrimary, type Primary, type Query } from './primary.ts';

export interface Created extends AccessChange {
  /** The database in the account's connection URL. */
  readonly database: string;
  /**
   * What happened to the account. Two outcomes mean that an existing account got a new password.
   * With `password added`, its previous password remains valid too. With `password replaced`, it
   * already had two passwords, and the older of those is no longer valid.
   */
  readonly outcome: 'created' | 'unchanged' | 'password added' | 'password replaced';
  readonly password: string;
  /** The key of the login in the credential store. */
  readonly key: string;
  readonly address: Address;
  /**
   * Messages that list the imported views, routines, triggers and scheduled events whose definer
   * was changed to this account.
   */
  readonly adoption: readonly string[];
  /** The account's TLS requirement, if it was changed. */
  readonly requirement?: 'SSL' | 'NONE';
}

const pendingMark = (key: string): string => `creating ${key}`;

const isPending = ({ isLocked, mark }: Account, key: string): boolean =>
  isLocked && mark === pendingMark(key);

/** Returns the advice for the error message when a user name is already taken. */
export function anotherName({ role, isDeclared }: Wanted): string {
  if (role !== undefined)
    return 'Choose another name, or drop that account with npx holdfast account drop.';
  return `Choose another name ${isDeclared ? 'in the setting databases' : 'with --user'}.`;
}

/** Explains why an existing account does not match the request; undefined if it matches. */
function whyUnrelated(account: Account | undefined, wanted: Wanted): string | undefined {
  const { database, user, role } = wanted;
  if (account !== undefined && account.role !== null)
    return account.role === role ? undefined : `it exists with the role ${account.role}`;
  if (role !== undefined) return `that user name exists without the role ${role}`;
  const first = account?.storedWith === accountKey(user) ? undefined : account?.storedWith;
  const owned = first ?? account?.databases.find((name) => name === database);
  if (account !== undefined && (owned === database || isPending(account, keyOf(wanted))))
    return undefined;
  return owned === undefined
    ? `that user name exists, and '${user}'@'%' does not have all privileges on ${database}`
    : `it is the account of the database ${owned} (to give it a second one: npx holdfast database create ${owned} --also ${database})`;
}

/**
 * Looks up the requested account.
 * @returns undefined when the user name is free
 * @throws Problem when the user name belongs to an unrelated account
 */
async function existingAccount(query: Query, wanted: Wanted): Promise<Account | undefined> {
  const accounts = await accountsOf(query, wanted.user);
  if (accounts.length === 0) return undefined;
  const account = accounts.find(({ host }) => host === '%');
  const reason = whyUnrelated(account, wanted);
  if (reason === undefined) return account;
  throw new Problem(
    `Cannot create the account ${wanted.user}: ${reason}. Nothing was changed. ${anotherName(wanted)}`,
    { code: 'ACCOUNT_EXISTS' },
  );
}

/**
 * For an account with a role, such as `read-only`, checks that each database to be granted exists.
 * @throws Problem if a database does not exist
 */
async function checkAccess(
  query: Query,
  wanted: Wanted,
  account: Account | undefined,
): Promise<void> {
  if (wanted.role === undefined) return;
  for (const name of accessChange(wanted, account).granted) {
    if (await hasDatabase(query, name)) continue;
    throw new Problem(
      `Cannot let ${wanted.user} use the database ${name}: it does not exist. Nothing was changed. ` +
        'Create it first, or check the name with npx holdfast database list.',
      { code: 'OPERATION_REFUSED' },
    );
  }
}

/**
 * Checks that the account gains no write access to a database that `holdfast migrate` is still
 * replicating from another server.
 * @throws Problem if the account would gain such access
 */
async function checkMigration(
  query: Query,
  wanted: Wanted,
  account: Account | undefined,
): Promise<void> {
  const { database, user, role } = wanted;
  const operation = `Cannot set up the account ${user}`;
  if (role === 'admin' && (account === undefined || isPending(account, keyOf(wanted))))
    await refuseCopies(query, 'all', operation);
  if (role !== undefined && role !== 'read-write' && role !== 'migrator') return;
  const isSetUp = account?.storedWith === keyOf(wanted) && (await hasDatabase(query, database));
  const { granted } = accessChange(wanted, account);
  await refuseCopies(query, isSetUp ? granted : [database, ...granted], operation);
}

interface Login {
  readonly password: string;
  /** Whether the password comes from the account's `passwordSecret`. */
  readonly isSupplied: boolean;
}

/**
 * Gives a database's further account a key of its own in the credential store. Only a declared
 * account replaces the database's stored login.
 */
async function withKey({ read }: Primary, wanted: Wanted): Promise<Wanted> {
  const { database, user, isDeclared } = wanted;
  if (isDeclared) return wanted;
  const key = accountKey(user);
  const { user: first = user } = (await read(keyOf(wanted))) ?? {};
  return first !== user || (await read(key))?.database === database ? { ...wanted, key } : wanted;
}

async function chooseLogin(
  { read, readSupplied }: Primary,
  wanted: Wanted,
  fresh: string,
): Promise<Login> {
  const { user, passwordSecret } = wanted;
  const stored = await read(keyOf(wanted));
  const supplied = passwordSecret === undefined ? undefined : await readSupplied?.(passwordSecret);
  return {
    password: supplied ?? (stored?.user === user ? stored.password : fresh),
    isSupplied: supplied !== undefined,
  };
}

/**
 * Chooses the database to name in the account's connection URL, normally the requested database.
 * The exception is a command that grants more databases to an existing account with a role (such as
 * `read-only`). That account's URL keeps naming the first database that the account can access.
 */
function urlDatabase({ role, isDeclared, database }: Wanted, account: Account | undefined): string {
  return role === undefined || isDeclared ? database : (account?.access[0] ?? database);
}

/**
 * Makes the account the DEFINER of the views and stored programs that were imported into its
 * database.
 * Changing a definer recreates the object, which could disturb a running application. Accounts that
 * the settings declare are processed at every start of holdfast. So if such an account already
 * exists, this function only finishes a definer change that was interrupted.
 */
async function adoptImported(
  query: Query,
  wanted: Wanted,
  isNew: boolean,
): Promise<readonly string[]> {
  if (wanted.key !== undefined) return [];
  if (isNew || !wanted.isDeclared) return adopt(query, wanted);
  await finishAdoption(query, wanted.user);
  return [];
}

/**
 * Sets REQUIRE SSL or NONE. TLS is required only if the members support it, since the account could
 * not log in otherwise.
 */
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
 * Makes one attempt of {@link createDatabase}. Safe to retry after an interruption at any step: a
 * generated password is stored before it is set in MySQL, and a new account stays locked until the
 * last statement. A supplied password cannot be lost, so it is stored only once MySQL accepts it.
 * @param fresh the password to use if none is stored
 */
export async function ensureDatabase(
  primary: Primary,
  requested: Wanted,
  fresh: string,
): Promise<Created> {
  const { query, store } = primary;
  const wanted = await withKey(primary, requested);
  const { key, user } = wanted;
  const account = await existingAccount(query, wanted);
  if (!wanted.isDeclared && account?.hasOldPassword === true && account.storedWith === null)
    throw new Problem(
      `Cannot store a password for ${user}: it has two, and a third would revoke one. Nothing was changed. ` +
        `When all clients use the newer one, run npx holdfast account rotate ${user} --discard-old.`,
      { code: 'PASSWORD_ROTATION_REFUSED' },
    );
  await checkAccess(query, wanted, account);
  await checkMigration(query, wanted, account);
  const database = urlDatabase(wanted, account);
  const login = await chooseLogin(primary, wanted, fresh);
  const credentials = {
    ...(key !== undefined && { key }),
    database,
    user,
    password: login.password,
  };
  if (!login.isSupplied) await store(credentials);
  const created = await ensureAccount(primary, wanted, account, { ...login, database });
  if (login.isSupplied) await store(credentials);
  return created;
}

/** The part of {@link ensureDatabase} that changes MySQL. */
async function ensureAccount(
  primary: Primary,
  wanted: Wanted,
  account: Account | undefined,
  { database, password }: Login & Pick<Created, 'database'>,
): Promise<Created> {
  const { query, address } = primary;
  const { user, role } = wanted;
  const key = keyOf(wanted);
  if (role === undefined && !(await hasDatabase(query, database)))
    await query(`CREATE DATABASE IF NOT EXISTS ${quoted(database)}`);

  const fingerprint = await fingerprintOf(user, password);
  const attribute = marked(fingerprint, key);
  const setPassword = (option: string): Promise<unknown> =>
    query(`ALTER USER ?@'%' IDENTIFIED BY ? ${option} ${attribute}`, [user, password]);
  if (account === undefined) {
    const locked = `ACCOUNT LOCK ${marked(pendingMark(key), undefined, role)}`;
    // The real password is set only once, because password_history would refuse it a second time.
    await query(`CREATE USER ?@'%' IDENTIFIED BY RANDOM PASSWORD ${locked}`, [user]);
  }
  const changed = await setRequirement(primary, wanted, account);
  const access = await changeAccess(query, wanted, account);
  const isNew = account === undefined || isPending(account, key);
  if (isNew) await grantInitial(query, wanted);
  else if (role === 'admin') await upgradeAdmin(query, user);
  const adoption = await adoptImported(query, wanted, isNew);
  const result = { database, password, key, address, adoption, ...changed, ...access };
  if (isNew) {
    await setPassword('ACCOUNT UNLOCK');
    return { ...result, outcome: 'created' };
  }
  if (account.mark === fingerprint) return { ...result, outcome: 'unchanged' };
  if (await hasPassword(query, user, password)) {
    // Setting it again would revoke the secondary password, or violate password_history.
    await query(`ALTER USER ?@'%' ${attribute}`, [user]);
    return { ...result, outcome: 'unchanged' };
  }
  // The account's password in MySQL differs from the one in the credential store. That happens
  // after a restore, if the stored password was lost, or if the supplied one was changed. Set the
  // password in MySQL, but keep the previous one valid, since clients may still use it.
  await setPassword('RETAIN CURRENT PASSWORD');
  return { ...result, outcome: account.hasOldPassword ? 'password replaced' : 'password added' };
}

/**
 * Creates a database, its account and its stored login, skipping any that exist. Never drops
 * anything.
 * @throws Problem
 */
export function createDatabase(
  adapter: Databases,
  wanted: Wanted,
  signal?: AbortSignal,
): Promise<Created> {
  const fresh = newSecret();
  const operation = `Creating the ${subjectOf(keyOf(wanted))}`;
  return onPrimary(adapter, operation, (primary) => ensureDatabase(primary, wanted, fresh), signal);
}

/** Describes the changes in one line, without the password; undefined if nothing changed. */
export function changeText(
  { database, user, role }: Wanted,
  { outcome, requirement, granted, revoked, adoption }: Created,
): string | undefined {
  const added = `The account ${user} got the stored password.`;
  const text = {
    unchanged: undefined,
    created:
      role === undefined
        ? `The database ${database} and its account ${user} are ready.`
        : `The ${role} account ${user} is ready.`,
    'password added': `${added} Its previous password remains valid.`,
    'password replaced': `${added} Of its two previous passwords, only the newer one remains valid.`,
  }[outcome];
  const sentences = [
    text,
    requirement &&
      `The account ${user} ${requirement === 'SSL' ? 'now' : 'no longer'} requires TLS.`,
    granted.length > 0 && `The account ${user} got access to ${granted.join(', ')}.`,
    revoked.length > 0 && `The account ${user} lost access to ${revoked.join(', ')}.`,
    ...adoption,
  ];
  return sentences.filter(Boolean).join(' ') || undefined;
}
