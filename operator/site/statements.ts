import { SITE_USER, sitePassword } from '../../common/mysql/sites.ts';
import { EPOCH_TABLE } from '../../common/names.ts';
import type { MemberControl } from '../mysql/control.ts';

const STATEMENT_MS = 10_000;
const ACCOUNT = `${SITE_USER}@'%'`;

/** Creates the account with which each site reads from the other. It is replicated. */
export const createSiteAccount = (primary: MemberControl): Promise<void> =>
  primary.inOwnSession(async (session) => {
    const password = [sitePassword(primary.replicationPassword)];
    await session.query(`CREATE USER IF NOT EXISTS ${ACCOUNT} ACCOUNT LOCK`, STATEMENT_MS);
    for (const grant of [
      'REPLICATION SLAVE, REPLICATION CLIENT, BACKUP_ADMIN ON *.*',
      `SELECT ON ${EPOCH_TABLE}`,
      'SELECT ON performance_schema.replication_connection_configuration',
    ])
      await session.query(`GRANT ${grant} TO ${ACCOUNT}`, STATEMENT_MS);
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
  });

export const STREAMS_STATEMENT = `SELECT COUNT(*) AS streams ${SESSIONS} AND COMMAND LIKE 'Binlog Dump%'`;

/** How many members of the other site replicate from this primary. */
export const countStreams = async (primary: MemberControl): Promise<number> =>
  Number((await primary.run(STREAMS_STATEMENT))[0]?.['streams']);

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
