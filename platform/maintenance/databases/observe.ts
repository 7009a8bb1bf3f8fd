import { isReservedDatabase } from '../../../common/mysql/database-names.ts';
import { isHashOf } from '../../../common/mysql/password-hashes.ts';
import type { Query } from './primary.ts';

/** One row of `mysql.user`. */
export interface Account {
  readonly host: string;
  readonly isLocked: boolean;
  readonly hasOldPassword: boolean;
  readonly requiresTls: boolean;
  /**
   * The account attribute `holdfast`: a fingerprint of the current password (see password-fingerprints.ts), or a
   * marker that the account is still being created.
   */
  readonly mark: string | null;
  /**
   * The account attribute `holdfast_database`: the key under which the account's password is
   * stored.
   */
  readonly storedWith: string | null;
  /**
   * The role, such as `read-only`, from the account attribute `holdfast_role`, if any.
   */
  readonly role: string | null;
  /** The databases in the `holdfast_access` attribute on which the account still has privileges. */
  readonly access: readonly string[];
  /** The databases on which the account has all privileges. */
  readonly databases: readonly string[];
}

/** An application's database, with the accounts that have database-level privileges on it. */
export interface Database {
  readonly name: string;
  readonly accounts: readonly {
    readonly user: string;
    readonly host: string;
    readonly hasOldPassword: boolean;
  }[];
}

const HAS_OLD = "JSON_EXTRACT(User_attributes, '$.additional_password') IS NOT NULL";

const ROLE = "User_attributes->>'$.metadata.holdfast_role'";

const HAS_ALL = `Select Insert Update Delete Create Drop References Index Alter Create_tmp_table
  Lock_tables Create_view Show_view Create_routine Alter_routine Execute Event Trigger`
  .split(/\s+/)
  .map((privilege) => `${privilege}_priv = 'Y'`)
  .join(' AND ');

/** The accounts of a user name, one for each host. */
export async function accountsOf(query: Query, user: string): Promise<readonly Account[]> {
  const rows = await query<
    Pick<Account, 'host' | 'mark' | 'storedWith' | 'role'> & {
      access: readonly string[] | null;
      locked: string;
      old: number;
      tls: number;
    }
  >(
    `SELECT Host AS host, account_locked AS locked, ${HAS_OLD} AS old, ssl_type <> '' AS tls,
      User_attributes->>'$.metadata.holdfast' AS mark, ${ROLE} AS role,
      User_attributes->'$.metadata.holdfast_access' AS access,
      User_attributes->>'$.metadata.holdfast_database' AS storedWith FROM mysql.user WHERE User = ?`,
    [user],
  );
  const grants = await query<{ host: string; db: string; hasAll: number }>(
    `SELECT Host AS host, Db AS db, ${HAS_ALL} AS hasAll FROM mysql.db WHERE User = ? ORDER BY Db`,
    [user],
  );
  return rows.map(({ host, locked, old, tls, mark, storedWith, role, access }) => ({
    host,
    isLocked: locked === 'Y',
    hasOldPassword: old === 1,
    requiresTls: tls === 1,
    mark,
    storedWith,
    role,
    // Also match the lowercase name, which is how MySQL stores a grant under
    // lower_case_table_names.
    access: (access ?? []).filter((name) =>
      grants.some((grant) => grant.host === host && [name, name.toLowerCase()].includes(grant.db)),
    ),
    databases: grants
      .filter((grant) => grant.host === host && grant.hasAll === 1)
      .map(({ db }) => db),
  }));
}

/** Whether a password is the primary password of `user@'%'`, as opposed to its secondary one. */
export async function hasPassword(query: Query, user: string, password: string): Promise<boolean> {
  const rows = await query<{ plugin: string; hash: string }>(
    "SELECT plugin, HEX(authentication_string) AS hash FROM mysql.user WHERE User = ? AND Host = '%'",
    [user],
  );
  return rows.some(({ plugin, hash }) => isHashOf(password, plugin, Buffer.from(hash, 'hex')));
}

export const hasDatabase = async (query: Query, name: string): Promise<boolean> =>
  (await query('SELECT 1 FROM information_schema.schemata WHERE schema_name = ?', [name])).length >
  0;

/** All databases except those of MySQL and holdfast, sorted by name. */
export async function listDatabases(query: Query): Promise<readonly Database[]> {
  const schemas = await query<{ name: string }>(
    'SELECT schema_name AS name FROM information_schema.schemata ORDER BY 1',
  );
  const grants = await query<{ db: string; user: string; host: string; old: number }>(
    `SELECT Db AS db, User AS user, Host AS host, ${HAS_OLD} AS old
      FROM mysql.db JOIN mysql.user USING (User, Host) ORDER BY 2, 3`,
  );
  return schemas
    .filter(({ name }) => !isReservedDatabase(name))
    .map(({ name }) => ({
      name,
      accounts: grants
        .filter(({ db, user }) => db === name && !user.startsWith('holdfast_'))
        .map(({ user, host, old }) => ({ user, host, hasOldPassword: old === 1 })),
    }));
}

/** A row of `holdfast account list`. */
export interface ListedAccount {
  readonly user: string;
  readonly host: string;
  /**
   * The account's role: `owner` for a database's own account, and null for an account that holdfast
   * has not set up.
   */
  readonly role: string | null;
  /**
   * The databases on which the account has database-level privileges, including databases that do
   * not exist.
   */
  readonly databases: readonly string[];
  readonly hasOldPassword: boolean;
}

/** All accounts except those of MySQL and holdfast, sorted by name. */
export async function listAccounts(query: Query): Promise<readonly ListedAccount[]> {
  const rows = await query<
    Pick<ListedAccount, 'user' | 'host' | 'role'> & { old: number; marked: number }
  >(
    `SELECT User AS user, Host AS host, ${HAS_OLD} AS old, ${ROLE} AS role,
      User_attributes->'$.metadata.holdfast' IS NOT NULL AS marked FROM mysql.user ORDER BY 1, 2`,
  );
  const grants = await query<{ db: string; user: string; host: string; hasAll: number }>(
    `SELECT Db AS db, User AS user, Host AS host, ${HAS_ALL} AS hasAll FROM mysql.db ORDER BY 1`,
  );
  return rows
    .filter(({ user }) => !/^(?:root$|mysql\.|holdfast_)/.test(user))
    .map(({ user, host, role, old, marked }) => {
      const own = grants.filter((grant) => grant.user === user && grant.host === host);
      const isOwner = marked === 1 && own.some(({ hasAll }) => hasAll === 1);
      return {
        user,
        host,
        role: role ?? (isOwner ? 'owner' : null),
        databases: own.map(({ db }) => db),
        hasOldPassword: old === 1,
      };
    });
}

/** The user names of the applications' accounts that have all privileges on a database. */
export async function ownersOf(query: Query, database: string): Promise<readonly string[]> {
  const rows = await query<{ user: string }>(
    `SELECT User AS user FROM mysql.db WHERE Db = ? AND Host = '%' AND ${HAS_ALL}
      AND User NOT REGEXP '^holdfast_'
      AND User NOT IN (SELECT User FROM mysql.user WHERE ${ROLE} IS NOT NULL)`,
    [database],
  );
  return rows.map(({ user }) => user);
}
