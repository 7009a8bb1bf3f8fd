import { isReservedDatabase } from '../../../common/database-names.ts';
import type { Query } from './primary.ts';

/** One row of `mysql.user`. */
export interface Account {
  readonly host: string;
  readonly isLocked: boolean;
  readonly hasOldPassword: boolean;
  readonly requiresTls: boolean;
  /** The `holdfast` attribute: see accounts.ts. */
  readonly mark: string | null;
  /** The `holdfast_database` attribute: the database with which its password is stored. */
  readonly storedWith: string | null;
  /** The databases on which it has all privileges. */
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

const HAS_ALL = `Select Insert Update Delete Create Drop References Index Alter Create_tmp_table
  Lock_tables Create_view Show_view Create_routine Alter_routine Execute Event Trigger`
  .split(/\s+/)
  .map((privilege) => `${privilege}_priv = 'Y'`)
  .join(' AND ');

/** The accounts of a user name, one for each host. */
export async function accountsOf(query: Query, user: string): Promise<readonly Account[]> {
  const rows = await query<
    Pick<Account, 'host' | 'mark' | 'storedWith'> & { locked: string; old: number; tls: number }
  >(
    `SELECT Host AS host, account_locked AS locked, ${HAS_OLD} AS old, ssl_type <> '' AS tls,
      User_attributes->>'$.metadata.holdfast' AS mark,
      User_attributes->>'$.metadata.holdfast_database' AS storedWith FROM mysql.user WHERE User = ?`,
    [user],
  );
  const grants = await query<{ host: string; db: string }>(
    `SELECT Host AS host, Db AS db FROM mysql.db WHERE User = ? AND ${HAS_ALL} ORDER BY Db`,
    [user],
  );
  return rows.map(({ host, locked, old, tls, mark, storedWith }) => ({
    host,
    isLocked: locked === 'Y',
    hasOldPassword: old === 1,
    requiresTls: tls === 1,
    mark,
    storedWith,
    databases: grants.filter((grant) => grant.host === host).map(({ db }) => db),
  }));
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
