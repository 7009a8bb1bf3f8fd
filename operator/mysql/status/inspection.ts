import { EPOCH_CHANNEL, USERS } from '../../../common/names.ts';
import { quoted } from '../../../common/sql/quote.ts';
import type { Bypass, ForeignTable, Inspection } from '../../decide/inspection.ts';
import { printable } from '../../diagnose/text.ts';
import { errnoOf, type Row } from '../session.ts';
import { readKeylessTables } from './keyless-tables.ts';

type Run = (sql: string) => Promise<readonly Row[]>;

const quotedList = (names: readonly string[]): string => `('${names.join("', '")}')`;

/** Setting one of these can make a member's data differ from what its replicas get. */
const BYPASSING = ['sql_log_bin', 'gtid_purged', 'binlog_format'];

/** Variables that SET PERSIST must not override, in addition to `rpl_semi_sync_*`. */
const PROTECTED = [
  'activate_all_roles_on_login',
  'binlog_format',
  'disabled_storage_engines',
  'enforce_gtid_consistency',
  'event_scheduler',
  'gtid_mode',
  'innodb_flush_log_at_trx_commit',
  'innodb_native_foreign_keys',
  'log_replica_updates',
  'mandatory_roles',
  'offline_mode',
  'read_only',
  'relay_log_recovery',
  'replica_exec_mode',
  'replica_preserve_commit_order',
  'replica_skip_errors',
  'skip_replica_start',
  'super_read_only',
  'sync_binlog',
  'sync_relay_log',
];

/**
 * Finds out who last set `read_only` or a variable that bypasses replication. `variables_info`
 * needs no instrumentation, and also shows changes made by stored programs and by sessions that
 * have ended. The filter on SET_HOST excludes changes that the `init_file` made at startup.
 */
export const VARIABLES_STATEMENT = `SELECT VARIABLE_NAME AS variable, CAST(SET_TIME AS CHAR) AS at,
    SET_USER AS user, SET_HOST AS host
  FROM performance_schema.variables_info WHERE SET_HOST IS NOT NULL
    AND VARIABLE_NAME IN ${quotedList([...BYPASSING, 'read_only', 'super_read_only'])}
  ORDER BY SET_TIME DESC`;

const SYSTEM_SCHEMAS = ['information_schema', 'performance_schema', 'sys'];

/**
 * Builds one SELECT of the UNION in CATALOG_STATEMENT. The columns are wrapped in a JSON object,
 * because the UNION would otherwise mix the different collations of the queried tables.
 */
const found = (kind: string, db: string, name: string, engine = "''"): string =>
  `SELECT JSON_OBJECT('kind', '${kind}', 'db', ${db}, 'name', ${name}, 'engine', ${engine}) AS found`;

/** Returns a row for each table, setting, grant, channel or replica that needs attention. */
export const CATALOG_STATEMENT = `${found('engine', 'TABLE_SCHEMA', 'TABLE_NAME', 'ENGINE')}
  FROM information_schema.tables WHERE TABLE_TYPE = 'BASE TABLE' AND ENGINE <> 'InnoDB'
    AND TABLE_SCHEMA NOT IN ${quotedList(SYSTEM_SCHEMAS)}
    AND (TABLE_SCHEMA, TABLE_NAME) NOT IN (('mysql', 'general_log'), ('mysql', 'slow_log'))
  UNION ALL ${found('key', 'TABLE_SCHEMA', 'TABLE_NAME')}
  FROM information_schema.tables WHERE TABLE_TYPE = 'BASE TABLE'
    AND TABLE_SCHEMA NOT IN ${quotedList([...SYSTEM_SCHEMAS, 'mysql'])}
    AND (TABLE_SCHEMA, TABLE_NAME) NOT IN (SELECT TABLE_SCHEMA, TABLE_NAME
      FROM information_schema.table_constraints WHERE CONSTRAINT_TYPE = 'PRIMARY KEY')
  UNION ALL ${found('persisted', "''", 'VARIABLE_NAME')} FROM performance_schema.persisted_variables
    WHERE VARIABLE_NAME IN ${quotedList(PROTECTED)} OR VARIABLE_NAME LIKE 'rpl_semi_sync%'
  UNION ALL ${found('grant', "''", 'Db')} FROM mysql.db WHERE INSTR(Db, '%') OR INSTR(Db, CHAR(92))
  UNION ALL ${found('channel', "''", 'QUOTE(CHANNEL_NAME)')}
  FROM performance_schema.replication_connection_configuration
    WHERE CHANNEL_NAME NOT IN ${quotedList(['', EPOCH_CHANNEL])}
  UNION ALL ${found('replica', "''", 'PROCESSLIST_USER')}
  FROM performance_schema.user_variables_by_thread JOIN performance_schema.threads USING (THREAD_ID)
    WHERE VARIABLE_NAME LIKE 'rpl_semi_sync%' AND PROCESSLIST_USER <> '${USERS.replication}'`;

/** The fast part of an inspection, which takes a millisecond or two. */
export type Variables = Pick<Inspection, 'bypass' | 'wasWritable'>;
/** The slow part of an inspection, whose cost grows with the number of tables. */
export type Catalog = Omit<Inspection, keyof Variables | 'serverUuid'>;

/** Reads which variables were set since mysqld started. */
export async function readVariables(run: Run): Promise<Variables> {
  const rows = await run(VARIABLES_STATEMENT);
  const isBypassing = ({ variable }: Row): boolean => BYPASSING.includes(String(variable));
  const [bypass] = rows
    .filter((row) => isBypassing(row) && row['user'] !== USERS.operator)
    .map(({ variable, at, user, host }): Bypass => ({
      variable: String(variable),
      at: String(at),
      account: `${String(user)}@${String(host)}`,
    }));
  return { bypass, wasWritable: rows.some((row) => !isBypassing(row)) };
}

/** Reads the tables, grants, replicas, channels and persisted variables that need attention. */
export async function readCatalog(run: Run, before?: Catalog): Promise<Catalog> {
  const rows = (await run(CATALOG_STATEMENT)).map((row) => row['found'] as Row);
  const of = (kind: string): readonly Row[] => rows.filter((row) => row['kind'] === kind);
  const qualified = ({ db, name }: Row): string => `${quoted(String(db))}.${quoted(String(name))}`;
  const foreignTables: ForeignTable[] = [];
  for (const row of of('engine')) {
    const name = qualified(row);
    foreignTables.push({ name, engine: String(row['engine']), hasRows: await hasRows(run, name) });
  }
  return {
    foreignTables,
    keylessTables: (await readKeylessTables(run, of('key'))) ?? before?.keylessTables ?? [],
    wildcardGrants: of('grant').map(({ name }) => String(name)),
    outsideReplicas: [...new Set(of('replica').map(({ name }) => String(name)))],
    channels: of('channel').map(({ name }) => printable(String(name))),
    persisted: of('persisted').map(({ name }) => String(name)),
  };
}

/**
 * Whether a table has rows. An unreadable table, such as a crashed MyISAM table, is assumed to have
 * rows.
 */
const hasRows = (run: Run, table: string): Promise<boolean> =>
  run(`SELECT 1 FROM ${table} LIMIT 1`).then(
    (rows) => rows.length > 0,
    (error: unknown) => {
      if ((errnoOf(error) ?? 0) > 0) return true;
      throw error;
    },
  );

/** The sessions that have the binary log switched off now. */
export const SESSIONS_STATEMENT = `SELECT PROCESSLIST_ID AS id
  FROM performance_schema.variables_by_thread JOIN performance_schema.threads USING (THREAD_ID)
  WHERE VARIABLE_NAME = 'sql_log_bin' AND VARIABLE_VALUE = 'OFF'
    AND NAME = 'thread/sql/one_connection'`;

/** The connection IDs of the sessions that have `sql_log_bin` off. */
export const unloggedSessions = async (run: Run): Promise<readonly number[]> =>
  (await run(SESSIONS_STATEMENT)).map(({ id }) => Number(id));
