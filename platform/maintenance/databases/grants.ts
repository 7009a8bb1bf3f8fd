import type { Role } from '../../../common/mysql/database-names.ts';
import { FOLLOW_DATABASE, OPERATOR_DATABASE } from '../../../common/names.ts';
import { quoted } from '../../../common/sql/quote.ts';
import type { Wanted } from './adapter.ts';
import type { Account } from './observe.ts';
import type { Query } from './primary.ts';

/*
 * Privileges of application accounts. None gets SUPER or CONNECTION_ADMIN (which bypass `read_only`
 * and `offline_mode`), RELOAD, SYSTEM_USER, or a privilege that allows `SET sql_log_bin`. MySQL
 * roles are not used, because tools look up their privileges directly in the grant tables.
 */

const WRITE = `INSERT, UPDATE, DELETE, CREATE, DROP, ALTER, INDEX, REFERENCES, TRIGGER, CREATE VIEW,
  CREATE ROUTINE, ALTER ROUTINE, EXECUTE`;

/**
 * The privileges of the admin role. The operator's account must have each of them with GRANT
 * OPTION: see common/servers/mysql/accounts.ts.
 */
const ADMIN = `${WRITE}, SELECT, SHOW VIEW, SHOW_ROUTINE, SHOW DATABASES, EVENT, LOCK TABLES,
  CREATE TEMPORARY TABLES, CREATE USER, CREATE ROLE, DROP ROLE, ROLE_ADMIN, PROCESS, REPLICATION CLIENT,
  REPLICATION SLAVE, BACKUP_ADMIN, FLUSH_TABLES, FLUSH_PRIVILEGES, SET_ANY_DEFINER,
  ALLOW_NONEXISTENT_DEFINER`;

const GLOBAL: Readonly<Record<Role, readonly string[]>> = {
  'read-only': [],
  'read-write': [],
  migrator: [],
  cdc: ["GRANT REPLICATION SLAVE, REPLICATION CLIENT, FLUSH_TABLES ON *.* TO ?@'%'"],
  admin: [
    `GRANT ${ADMIN} ON *.* TO ?@'%' WITH GRANT OPTION`,
    ...['mysql', OPERATOR_DATABASE, FOLLOW_DATABASE].map(
      (schema) => `REVOKE ${WRITE} ON ${schema}.* FROM ?@'%'`,
    ),
  ],
};

/**
 * Each role's privileges on its databases. Read-only roles do not get EXECUTE, because a routine
 * can write with the privileges of its definer.
 */
const PER_DATABASE: Readonly<Record<Role, string>> = {
  'read-only': 'SELECT, SHOW VIEW',
  cdc: 'SELECT, SHOW VIEW, LOCK TABLES',
  'read-write':
    'SELECT, SHOW VIEW, LOCK TABLES, INSERT, UPDATE, DELETE, EXECUTE, CREATE TEMPORARY TABLES',
  migrator: 'ALL',
  admin: 'ALL',
};

/** Gives an admin account from an earlier release the privilege that it lacks. */
export async function upgradeAdmin(query: Query, user: string): Promise<void> {
  const found = await query(
    "SELECT 1 FROM mysql.global_grants WHERE USER = ? AND HOST = '%' AND PRIV = 'ROLE_ADMIN'",
    [user],
  );
  if (found.length === 0) await query("GRANT ROLE_ADMIN ON *.* TO ?@'%' WITH GRANT OPTION", [user]);
}

/**
 * Grants a new, still locked account all privileges on its database, or its role's global
 * privileges.
 */
export async function grantInitial(query: Query, { database, user, role }: Wanted): Promise<void> {
  // Do not escape `_` in the database name: the members run with partial_revokes, so GRANT takes
  // the name literally.
  const all = role === undefined ? [`GRANT ALL ON ${quoted(database)}.* TO ?@'%'`] : GLOBAL[role];
  for (const sql of all) await query(sql, [user]);
}

export interface AccessChange {
  readonly granted: readonly string[];
  readonly revoked: readonly string[];
}

/**
 * Computes the databases to which an account gains or loses access. A CLI command only adds access.
 * An account that is declared in the settings also loses any access that holdfast granted earlier
 * and that the settings do not list.
 */
export function accessChange(
  { access, database, role, isDeclared }: Wanted,
  account: Account | undefined,
): AccessChange {
  const present = account?.access ?? [];
  const wanted = access?.filter((name) => role !== undefined || name !== database) ?? present;
  return {
    granted: wanted.filter((name) => !present.includes(name)),
    revoked: isDeclared ? present.filter((name) => !wanted.includes(name)) : [],
  };
}

/** Applies {@link accessChange}. Safe to retry after an interruption at any step. */
export async function changeAccess(
  query: Query,
  wanted: Wanted,
  account: Account | undefined,
): Promise<AccessChange> {
  const { user, role } = wanted;
  const change = accessChange(wanted, account);
  const { granted, revoked } = change;
  if (granted.length + revoked.length === 0) return change;
  for (const name of revoked) await query("REVOKE ALL ON ??.* FROM ?@'%'", [name, user]);
  for (const name of granted)
    await query(`GRANT ${role === undefined ? 'ALL' : PER_DATABASE[role]} ON ??.* TO ?@'%'`, [
      name,
      user,
    ]);
  const access = [...(account?.access ?? []).filter((name) => !revoked.includes(name)), ...granted];
  await query("ALTER USER ?@'%' ATTRIBUTE ?", [user, JSON.stringify({ holdfast_access: access })]);
  return change;
}
