import { createHash } from 'node:crypto';
import type { Row } from '../../../mysql-client/connections/connections.ts';
import { LOOPBACK, MONITOR_USER, UNSAFE_ROLE, USERS } from '../../../names.ts';
import { quoted } from '../../../sql/quote.ts';
import type { TableName } from '../columns.ts';
import { rowsFingerprint } from './row-fingerprint.ts';

/* Computes a fingerprint of each database, table, stored object and account, to verify backups. */

/** Runs one statement. */
export type Query = (sql: string) => Promise<readonly Row[]>;

/** Maps a readable object description, such as ``view `shop`.`totals` ``, to its fingerprint. */
export type Fingerprints = ReadonlyMap<string, string>;

/** A base table. */
export interface Table extends TableName {
  /** The quoted and schema-qualified name, for statements and messages. */
  readonly path: string;
  readonly engine: string;
}

const qualified = (...parts: readonly unknown[]): string =>
  parts
    .filter((part) => typeof part === 'string')
    .map(quoted)
    .join('.');

const SERVER_SCHEMAS = "('information_schema', 'performance_schema', 'sys')";

/** Each grant table, with the columns that name the account of a row. */
const GRANT_TABLES: Readonly<Record<string, readonly [user: string, host: string]>> = {
  user: ['User', 'Host'],
  db: ['User', 'Host'],
  tables_priv: ['User', 'Host'],
  columns_priv: ['User', 'Host'],
  procs_priv: ['User', 'Host'],
  proxies_priv: ['User', 'Host'],
  global_grants: ['USER', 'HOST'],
  default_roles: ['USER', 'HOST'],
  role_edges: ['TO_USER', 'TO_HOST'],
  password_history: ['User', 'Host'],
};

/**
 * Tables of the `mysql` schema that are not checksummed. Some are not replicated. The others are
 * grant tables, which are compared account by account instead.
 */
const NOT_COMPARED = [
  '(innodb|slave|replication|ndb|help)_.*',
  '(general|slow)_log',
  '(engine|server)_cost',
  'gtid_executed',
  'plugin',
  'component',
  'servers',
  ...Object.keys(GRANT_TABLES),
];

const TABLES = `SELECT TABLE_SCHEMA AS db, TABLE_NAME AS name, ENGINE AS engine
  FROM information_schema.TABLES
  WHERE TABLE_TYPE = 'BASE TABLE' AND TABLE_SCHEMA NOT IN ${SERVER_SCHEMAS}
    AND NOT (TABLE_SCHEMA = 'mysql' AND TABLE_NAME REGEXP '^(${NOT_COMPARED.join('|')})$')`;

/** The tables of all databases, with any engine. */
export const tablesOf = async (query: Query): Promise<readonly Table[]> =>
  (await query(TABLES)).map(({ db, name, engine }) => ({
    database: String(db),
    name: String(name),
    path: qualified(db, name),
    engine: String(engine),
  }));

const SESSION = 'SQL_MODE, DEFINER, CHARACTER_SET_CLIENT, COLLATION_CONNECTION';

/** For each kind of object: its information_schema view, name columns and columns to compare. */
export const OBJECTS = [
  {
    kind: 'database',
    view: 'SCHEMATA',
    db: 'SCHEMA_NAME',
    name: 'NULL',
    columns: 'DEFAULT_COLLATION_NAME, DEFAULT_ENCRYPTION',
  },
  {
    kind: 'view',
    view: 'VIEWS',
    db: 'TABLE_SCHEMA',
    name: 'TABLE_NAME',
    columns: 'VIEW_DEFINITION, CHECK_OPTION, DEFINER, SECURITY_TYPE',
  },
  {
    kind: 'routine',
    view: 'ROUTINES',
    db: 'ROUTINE_SCHEMA',
    name: 'ROUTINE_NAME',
    columns: `ROUTINE_TYPE, DTD_IDENTIFIER, ROUTINE_DEFINITION, IS_DETERMINISTIC, SQL_DATA_ACCESS,
      SECURITY_TYPE, ROUTINE_COMMENT, ${SESSION}`,
  },
  {
    kind: 'routine',
    view: 'PARAMETERS',
    db: 'SPECIFIC_SCHEMA',
    name: 'SPECIFIC_NAME',
    columns: 'ROUTINE_TYPE, ORDINAL_POSITION, PARAMETER_MODE, PARAMETER_NAME, DTD_IDENTIFIER',
  },
  {
    kind: 'trigger',
    view: 'TRIGGERS',
    db: 'TRIGGER_SCHEMA',
    name: 'TRIGGER_NAME',
    columns: `EVENT_OBJECT_TABLE, EVENT_MANIPULATION, ACTION_TIMING, ACTION_ORDER, ACTION_STATEMENT,
      ${SESSION}`,
  },
  {
    // STATUS, ORIGINATOR and LAST_EXECUTED are not compared, because they differ between primary
    // and replicas.
    kind: 'event',
    view: 'EVENTS',
    db: 'EVENT_SCHEMA',
    name: 'EVENT_NAME',
    columns: `EVENT_DEFINITION, EXECUTE_AT, INTERVAL_VALUE, INTERVAL_FIELD, STARTS, ENDS,
      ON_COMPLETION, TIME_ZONE, EVENT_COMMENT, ${SESSION}`,
  },
] as const;

/**
 * An SQL expression for the SHA-256 digest of the columns. The server computes the digest, so that
 * the result does not depend on the client's settings.
 */
const digestOf = (columns: string): string => `SHA2(JSON_ARRAY(${columns}), 256)`;

/** The digest of one catalog row. An object's fingerprint can combine several rows. */
type Part = readonly [what: string, digest: string];

async function objects(query: Query): Promise<readonly Part[]> {
  const parts: Part[] = [];
  for (const { kind, view, db, name, columns } of OBJECTS) {
    const rows = await query(`SELECT ${db} AS db, ${name} AS name, ${digestOf(columns)} AS digest
      FROM information_schema.${view} WHERE ${db} NOT IN ${SERVER_SCHEMAS}`);
    for (const row of rows) {
      parts.push([`${kind} ${qualified(row['db'], row['name'])}`, String(row['digest'])]);
    }
  }
  return parts;
}

/**
 * Accounts that are not compared: each member creates them outside replication, and a restore
 * changes their passwords.
 */
const OWN_ACCOUNTS = new Set([
  '`root`@`localhost`',
  `${quoted(MONITOR_USER)}@${quoted(LOOPBACK)}`,
  ...[...Object.values(USERS), UNSAFE_ROLE].map((user) => `${quoted(user)}@\`%\``),
]);

/**
 * The query for the columns of a grant table that are compared. It leaves out timestamps and
 * grantors, which differ between the primary and the replicas.
 */
const grantColumns = (table: string): string => `SELECT COLUMN_NAME AS name
  FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME = '${table}'
    AND DATA_TYPE <> 'timestamp' AND COLUMN_NAME <> 'Grantor' ORDER BY ORDINAL_POSITION`;

async function accounts(query: Query): Promise<readonly Part[]> {
  const parts: Part[] = [];
  for (const [table, [user, host]] of Object.entries(GRANT_TABLES)) {
    const columns = (await query(grantColumns(table))).map(({ name }) => qualified(name));
    const rows = await query(`SELECT ${user} AS user, ${host} AS host,
      ${digestOf(columns.join())} AS digest FROM mysql.${table}`);
    for (const row of rows) {
      const account = `${qualified(row['user'])}@${qualified(row['host'])}`;
      if (!OWN_ACCOUNTS.has(account)) parts.push([`account ${account}`, String(row['digest'])]);
    }
  }
  return parts;
}

/**
 * The errors that mean that a table was dropped or altered while being read: ER_BAD_DB_ERROR,
 * ER_BAD_FIELD_ERROR, ER_NO_SUCH_TABLE, ER_TABLE_DEF_CHANGED and ER_TABLESPACE_DISCARDED.
 */
const CHANGED = new Set([1049, 1054, 1146, 1412, 1814]);

/**
 * Fingerprints a table's definition and rows.
 * @returns undefined if the table was dropped or altered concurrently, or has no tablespace
 */
export async function tableFingerprint(query: Query, table: Table): Promise<string | undefined> {
  try {
    const [created] = await query(`SHOW CREATE TABLE ${table.path}`);
    // Ignore AUTO_INCREMENT, which a rolled-back insert advances only on the primary.
    const definition = String(created?.['Create Table']).replace(
      /^(\).*?) AUTO_INCREMENT=\d+/m,
      '$1',
    );
    const rows = await rowsFingerprint({ query }, table);
    return `${rows} ${createHash('sha256').update(definition).digest('hex')}`;
  } catch (cause) {
    const { errno = 0 } = cause as { readonly errno?: number };
    if (CHANGED.has(errno)) return undefined;
    throw cause;
  }
}

/** The key of a table in {@link Fingerprints}. */
export const describe = ({ path }: Table): string => `table ${path}`;

/** Fingerprints everything that is replicated, except tables. */
export async function catalogFingerprints(query: Query): Promise<Fingerprints> {
  const parts: Part[] = [...(await accounts(query)), ...(await objects(query))];
  const groups = Map.groupBy(parts, ([what]) => what);
  return new Map(
    [...groups].map(([what, rows]) => [
      what,
      rows
        .map(([, digest]): string => digest)
        .toSorted()
        .join(),
    ]),
  );
}

/** Returns the objects whose fingerprints differ or are missing on one side. */
export const differences = (one: Fingerprints, other: Fingerprints): readonly string[] =>
  [...new Set([...one.keys(), ...other.keys()])]
    .filter((what) => one.get(what) !== other.get(what))
    .toSorted();

const LISTED = 10;

/** Formats the first few names for a message, with control characters replaced. */
export function listed(names: readonly string[]): string {
  const more = names.length > LISTED ? ` and ${names.length - LISTED} more` : '';
  return `${names
    .slice(0, LISTED)
    .join(', ')
    .replaceAll(/\p{Cc}/gu, '?')}${more}`;
}
