import { REPLAY_VARIABLES } from '../../common/mysql/replay-variables.ts';
import { SITE_USER, sitePassword, TWO_SITES_TABLE } from '../../common/mysql/sites.ts';
import type { MemberControl } from '../mysql/control.ts';
import { jsonObject } from '../mysql/json-object.ts';
import type { Row } from '../mysql/session.ts';

const STATEMENT_MS = 10_000;
const ACCOUNT = `${SITE_USER}@'%'`;

/** Creates the account with which each site reads from the other. It is replicated. */
export const createSiteAccount = (primary: MemberControl): Promise<void> =>
  primary.inOwnSession(async (session) => {
    const password = [sitePassword(primary.replicationPassword)];
    await session.query(
      `CREATE TABLE IF NOT EXISTS ${TWO_SITES_TABLE} (id INT PRIMARY KEY)`,
      STATEMENT_MS,
    );
    await session.query(`CREATE USER IF NOT EXISTS ${ACCOUNT} ACCOUNT LOCK`, STATEMENT_MS);
    // `holdfast verify` reads all tables. An account that may clone has all data anyway.
    const privileges = 'SELECT, REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN';
    await session.query(`GRANT ${privileges} ON *.* TO ${ACCOUNT}`, STATEMENT_MS);
    const unlock = `ALTER USER ${ACCOUNT} IDENTIFIED BY ? PASSWORD EXPIRE NEVER ACCOUNT UNLOCK`;
    await session.query(unlock, STATEMENT_MS, password);
  });

const SESSIONS = `FROM performance_schema.processlist WHERE USER = '${SITE_USER}'`;

/** Drops that account, and ends its binary log streams, which would outlive it. */
export const dropSiteAccount = (primary: MemberControl): Promise<void> =>
  primary.inOwnSession(async (session) => {
    await session.query(`DROP USER IF EXISTS ${ACCOUNT}`, STATEMENT_MS);
    for (const { id } of await session.query(`SELECT ID AS id ${SESSIONS}`, STATEMENT_MS))
      await session.query(`KILL ${Number(id)}`, STATEMENT_MS).catch(() => undefined);
    await session.query(`DROP TABLE IF EXISTS ${TWO_SITES_TABLE}`, STATEMENT_MS);
  });

/** The defaults on which a statement's result depends, and which a session would lose in a switch. */
const SESSION_DEFAULTS = [
  'auto_increment_increment',
  'auto_increment_offset',
  'collation_server',
  'explicit_defaults_for_timestamp',
  'foreign_key_checks',
  'group_concat_max_len',
  'init_connect',
  'sql_mode',
  'sql_select_limit',
  'transaction_isolation',
];

/** The variables in which the sites must agree, as one column. */
export const VARIABLES = `${jsonObject({
  ...Object.fromEntries(
    [...REPLAY_VARIABLES, ...SESSION_DEFAULTS].map((name) => [name, `@@global.${name}`]),
  ),
  time_zone: "IF(@@global.time_zone = 'SYSTEM', @@system_time_zone, @@global.time_zone)",
})} AS variables`;

export const variablesIn = (row: Row = {}): Row => (row['variables'] as Row | undefined) ?? {};

export const STREAMS_STATEMENT = `SELECT COUNT(*) AS streams, ${VARIABLES} ${SESSIONS} AND COMMAND LIKE 'Binlog Dump%'`;

/** How many members of the other site replicate from this primary, and its variables. */
export async function readSource(
  primary: MemberControl,
): Promise<{ readonly streams: number; readonly variables: Row }> {
  const [row] = await primary.run(STREAMS_STATEMENT);
  return { streams: Number(row?.['streams']), variables: variablesIn(row) };
}

export const LAST_COMMIT_STATEMENT = `SELECT MAX(at) AS at FROM (
  SELECT LAST_QUEUED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP AS at
  FROM performance_schema.replication_connection_status WHERE CHANNEL_NAME = ''
  UNION SELECT LAST_APPLIED_TRANSACTION_ORIGINAL_COMMIT_TIMESTAMP
  FROM performance_schema.replication_applier_status_by_worker WHERE CHANNEL_NAME = ''
) AS times WHERE at > '2000-01-01'`;

/**
 * When the source committed the last transaction that the member has received, in ISO 8601 format.
 * @returns undefined if it has received none since it started
 */
export async function readLastCommit(member: MemberControl): Promise<string | undefined> {
  const at = (await member.run(LAST_COMMIT_STATEMENT))[0]?.['at'];
  return typeof at === 'string' ? `${at.slice(0, 23).replace(' ', 'T')}Z` : undefined;
}
