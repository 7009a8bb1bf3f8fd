import { isProtected } from '../../../common/mysql/stored-names.ts';
import { FOLLOW_DATABASE } from '../../../common/names.ts';
import { literals, qualified, quoted } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';
import type { KnownPasswords } from './known-passwords.ts';
import { bestPattern, PRIVILEGES, wholeDatabase } from './privileges.ts';

/*
 * Reads a server's accounts, and their privileges on the selected databases, from the grant tables.
 */

/** The only authentication plugin that the cluster supports. */
export const PLUGIN = 'caching_sha2_password';

export interface AccountName {
  readonly user: string;
  readonly host: string;
}

export interface Grant {
  /**
   * Identifies the database, table, column or routine, for matching grants between the source and
   * the cluster.
   */
  readonly key: string;
  /** The text after ON in the GRANT statement. */
  readonly on: string;
  readonly privileges: readonly string[];
}

export interface Account extends AccountName {
  readonly isLocked: boolean;
  readonly plugin: string;
  /** The server's own plugin, if `plugin` and `hashes` were converted with a known password. */
  readonly convertedFrom?: string;
  readonly hasKnownPassword?: boolean;
  /**
   * The hex-encoded hashes of the current password and of the retained secondary password, if any.
   */
  readonly hashes: readonly string[];
  /** The `ssl_type` column: empty, `ANY`, `X509` or `SPECIFIED`. */
  readonly tls: string;
  /** Resource limits and password policies, as ALTER USER clauses. */
  readonly options: readonly string[];
  /**
   * Grants on the selected databases. Global and wildcard grants appear as grants on each database.
   */
  readonly grants: readonly Grant[];
  readonly hasGlobalPrivileges: boolean;
  /** Whether it has the CREATE USER privilege. */
  readonly managesAccounts: boolean;
  readonly isDeclaredAdministrator: boolean;
  readonly otherDatabases: readonly string[];
  readonly roles: readonly (AccountName & { isDefault: boolean; isAdmin: boolean })[];
}

export interface Catalog {
  readonly accounts: readonly Account[];
  /** The definers of the stored objects in the selected databases. */
  readonly definers: readonly AccountName[];
  /** The user name of the session that read this catalog. */
  readonly ownUser: string;
}

export const nameOf = ({ user, host }: AccountName): string => `${quoted(user)}@${quoted(host)}`;

export const isSame = (a: AccountName, b: AccountName): boolean =>
  a.user === b.user && a.host === b.host;

/** The account, and all roles that it can activate. */
export function withRoles(account: Account, { accounts }: Catalog): readonly Account[] {
  const reached = new Set([account]);
  for (const { roles } of reached)
    for (const role of accounts.filter((one) => roles.some((name) => isSame(name, one))))
      reached.add(role);
  return [...reached];
}

/** @param text `user@host`, without quotes */
export function parseName(text: string): AccountName {
  const at = text.lastIndexOf('@');
  return { user: text.slice(0, at), host: text.slice(at + 1) };
}

type Row<Column extends string> = AccountName & Readonly<Record<Column, string>>;
type UserRow = Row<
  | 'locked'
  | 'plugin'
  | 'hash'
  | 'tls'
  | 'options'
  | 'attributes'
  | 'privileges'
  | 'administers'
  | 'manages'
>;

interface Attributes {
  readonly additional_password?: string;
  readonly multi_factor_authentication?: unknown;
  readonly metadata?: { readonly holdfast?: unknown };
  readonly Restrictions?: readonly { Database: string; Privileges: readonly string[] }[];
}

interface Tables {
  readonly schemas: readonly string[];
  readonly isLiteral: boolean;
  readonly onDatabases: readonly Row<'db' | 'privileges'>[];
  readonly onObjects: readonly Row<'db' | 'type' | 'name' | 'col' | 'privileges'>[];
  readonly roles: readonly Row<'role' | 'isDefault' | 'admin'>[];
}

const LISTED = `CONCAT_WS(',', ${Object.entries(PRIVILEGES)
  .map(([column, name]) => `IF(${column}_priv = 'Y', '${name}', NULL)`)
  .join(', ')}) AS privileges`;

const USERS = `SELECT User AS user, Host AS host, account_locked AS locked, plugin, ssl_type AS tls,
  HEX(IFNULL(authentication_string, '')) AS hash, IFNULL(User_attributes, '{}') AS attributes, ${LISTED},
  'Y' IN (Super_priv, Process_priv, File_priv, Reload_priv, Repl_slave_priv, Repl_client_priv, Create_user_priv)
    OR (User, Host) IN (SELECT USER, HOST FROM mysql.global_grants) AS administers,
  Create_user_priv = 'Y' AS manages,
  CONCAT_WS(',',
    CONCAT('WITH MAX_QUERIES_PER_HOUR ', max_questions, ' MAX_UPDATES_PER_HOUR ', max_updates,
      ' MAX_CONNECTIONS_PER_HOUR ', max_connections, ' MAX_USER_CONNECTIONS ', max_user_connections),
    CONCAT('FAILED_LOGIN_ATTEMPTS ', IFNULL(User_attributes->'$.Password_locking.failed_login_attempts' + 0, 0),
      ' PASSWORD_LOCK_TIME ',
      REPLACE(IFNULL(User_attributes->'$.Password_locking.password_lock_time_days' + 0, 0), '-1', 'UNBOUNDED')),
    CONCAT('PASSWORD EXPIRE ',
      IFNULL(IF(password_lifetime = 0, 'NEVER', CONCAT('INTERVAL ', password_lifetime, ' DAY')), 'DEFAULT')),
    IF(password_expired = 'Y', 'PASSWORD EXPIRE', NULL)) AS options
  FROM mysql.user ORDER BY User, Host`;

const ON_OBJECTS = `SELECT User AS user, Host AS host, Db AS db, 'TABLE' AS type, Table_name AS name,
    '' AS col, Table_priv AS privileges FROM mysql.tables_priv
  UNION ALL SELECT User, Host, Db, 'TABLE', Table_name, Column_name, Column_priv FROM mysql.columns_priv
  UNION ALL SELECT User, Host, Db, Routine_type, LOWER(Routine_name), '', Proc_priv FROM mysql.procs_priv`;

const ROLES = `SELECT TO_USER AS user, TO_HOST AS host, CONCAT(FROM_USER, '@', FROM_HOST) AS role,
  WITH_ADMIN_OPTION AS admin, @@activate_all_roles_on_login OR (TO_USER, TO_HOST, FROM_USER, FROM_HOST) IN
    (SELECT d.USER, d.HOST, DEFAULT_ROLE_USER, DEFAULT_ROLE_HOST FROM mysql.default_roles d) AS isDefault
  FROM mysql.role_edges`;

export const definersIn = (databases: readonly string[]): string =>
  ['views WHERE table', 'routines WHERE routine', 'triggers WHERE trigger', 'events WHERE event']
    .map(
      (part) =>
        `SELECT definer AS name FROM information_schema.${part}_schema IN ${literals(databases)}`,
    )
    .join(' UNION ');

const split = (list = ''): readonly string[] =>
  list
    .toUpperCase()
    .split(',')
    .filter(Boolean)
    .map((name) => (name === 'GRANT' ? 'GRANT OPTION' : name));

/**
 * Finds the `mysql.db` row that applies to an account. As MySQL does, falls back to the same user
 * name with the host `%`, and then to the anonymous user.
 */
function databaseRow(
  account: AccountName,
  database: string,
  tables: Tables,
): Row<'db' | 'privileges'> | undefined {
  for (const holder of [account, { user: account.user, host: '%' }, { user: '', host: '%' }]) {
    const rows = tables.onDatabases.filter((row) => isSame(row, holder));
    const best = bestPattern(
      rows.map(({ db }) => db),
      database,
      tables.isLiteral,
    );
    if (best !== undefined) return rows.find(({ db }) => db === best);
  }
  return undefined;
}

function grantsOn(
  database: string,
  account: UserRow,
  { Restrictions }: Attributes,
  tables: Tables,
): readonly Grant[] {
  const revoked = split(Restrictions?.find((one) => one.Database === database)?.Privileges.join());
  const global = split(account.privileges).filter((name) => !revoked.includes(name));
  const row = databaseRow(account, database, tables);
  const isExact = row?.db.replaceAll('\\_', '_') === database;
  const all = [...new Set([...global, ...split(row?.privileges)])];
  const whole = {
    key: quoted(database),
    on: isExact ? `${quoted(row.db)}.*` : wholeDatabase(database, tables.isLiteral),
    privileges: all.join() === 'GRANT OPTION' ? [] : all,
  };
  const parts = tables.onObjects
    .filter((one) => one.db === database && isSame(one, account))
    .map(({ type, name, col, privileges }) => {
      const on = `${type} ${qualified(database, name)}`;
      const column = col && ` (${quoted(col.toLowerCase())})`;
      return { key: on + column, on, privileges: split(privileges).map((one) => one + column) };
    });
  return [whole, ...parts].filter(({ privileges }) => privileges.length > 0);
}

function accountFrom(row: UserRow, all: Tables, databases: readonly string[]): Account {
  const { user, host, tls } = row;
  const attributes = JSON.parse(row.attributes) as Attributes;
  const retained = Buffer.from(attributes.additional_password ?? '')
    .toString('hex')
    .toUpperCase();
  const tables = {
    ...all,
    onDatabases: all.onDatabases.filter((one) => one.user === user || one.user === ''),
    onObjects: all.onObjects.filter((one) => one.user === user),
  };
  const on = (database: string): readonly Grant[] => grantsOn(database, row, attributes, tables);
  return {
    user,
    host,
    tls,
    isLocked: row.locked === 'Y',
    plugin: attributes.multi_factor_authentication ? 'multifactor authentication' : row.plugin,
    hashes: retained === '' ? [row.hash] : [row.hash, retained],
    options: split(row.options),
    grants: databases.flatMap(on),
    hasGlobalPrivileges: row.privileges !== '' || row.administers === '1',
    managesAccounts: row.manages === '1',
    isDeclaredAdministrator: attributes.metadata?.holdfast === 'administrator',
    get otherDatabases() {
      return tables.schemas.filter((name) => !databases.includes(name) && on(name).length > 0);
    },
    roles: tables.roles
      .filter((edge) => isSame(edge, row))
      .map(({ role, isDefault, admin }) => ({
        ...parseName(role),
        isDefault: isDefault === '1',
        isAdmin: admin === 'Y',
      })),
  };
}

function withKnownPasswords(account: Account, known: KnownPasswords | undefined): Account {
  const { user, plugin, hashes } = account;
  const translated = hashes.map((hash) => known?.translate(user, plugin, hash));
  if (translated.every((hash) => hash === undefined)) return account;
  const verified = { ...account, hasKnownPassword: true };
  const merged = hashes.map((hash, at) => translated[at] ?? hash);
  if (plugin === PLUGIN) return { ...verified, hashes: merged };
  if (translated.includes(undefined)) return verified;
  return { ...verified, hashes: merged, plugin: PLUGIN, convertedFrom: plugin };
}

export async function readCatalog(
  session: MigrationSession,
  databases: readonly string[],
): Promise<Catalog> {
  const [{ own = '', isLiteral } = {}] = await session.query(
    'SELECT CURRENT_USER() AS own, @@partial_revokes AS isLiteral',
  );
  const schemas = await session.query<{ Database: string }>('SHOW DATABASES');
  const tables: Tables = {
    schemas: schemas
      .map((row) => row.Database)
      .filter((name) => !isProtected(name) && name !== FOLLOW_DATABASE),
    isLiteral: isLiteral === '1',
    onDatabases: await session.query(
      `SELECT User AS user, Host AS host, Db AS db, ${LISTED} FROM mysql.db`,
    ),
    onObjects: await session.query(ON_OBJECTS),
    roles: await session.query(ROLES),
  };
  const users = await session.query<UserRow>(USERS);
  const definers = await session.query<{ name: string }>(definersIn(databases));
  const accounts = users.map((row) =>
    withKnownPasswords(accountFrom(row, tables, databases), session.server.passwords),
  );
  return {
    accounts,
    definers: definers.map(({ name }) => parseName(name)),
    ownUser: parseName(own).user,
  };
}

/** A value that changes with the grant tables, and that is much quicker to read than a catalog. */
export const accountsChecksum = async (session: MigrationSession): Promise<string> =>
  JSON.stringify(
    await session.query(`CHECKSUM TABLE mysql.user, mysql.global_grants, mysql.db, mysql.tables_priv,
      mysql.columns_priv, mysql.procs_priv, mysql.role_edges, mysql.default_roles`),
  );
