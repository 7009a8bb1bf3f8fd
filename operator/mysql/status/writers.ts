import type { Writer } from '../../decide/failover/writers.ts';
import { CLUSTER_USERS, COMMIT_STATES } from '../../diagnose/sample.ts';
import { printable, statementKind } from '../../diagnose/text.ts';
import type { MemberControl } from '../control.ts';
import { errnoOf, type Row } from '../session.ts';

/** The shortest useful interval between reads: MySQL refreshes INNODB_TRX after 100 ms without one. */
export const WRITERS_POLL_MS = 200;

/** INNODB_TRX reports times in the system time zone. */
export const TRANSACTIONS_STATEMENT = `SELECT trx_mysql_thread_id AS id, trx_state AS state,
  trx_rows_modified AS modified,
  TIMESTAMPDIFF(SECOND, trx_started, CONVERT_TZ(NOW(), @@time_zone, 'SYSTEM')) AS seconds
  FROM information_schema.innodb_trx WHERE trx_rows_modified > 0 OR trx_state <> 'RUNNING'`;

/** Lists the given sessions, and all that hold the lock for which `super_read_only` waits. */
export const WRITERS_STATEMENT = `SELECT PROCESSLIST_ID AS id, PROCESSLIST_USER AS user,
  PROCESSLIST_HOST AS host, PROCESSLIST_COMMAND AS command, PROCESSLIST_STATE AS state,
  PROCESSLIST_TIME AS seconds, LEFT(PROCESSLIST_INFO, 500) AS statement,
  THREAD_ID IN (SELECT OWNER_THREAD_ID FROM performance_schema.metadata_locks
    WHERE OBJECT_TYPE = 'GLOBAL' AND LOCK_TYPE = 'INTENTION_EXCLUSIVE' AND LOCK_STATUS = 'GRANTED') AS locks
  FROM performance_schema.threads
  WHERE NAME IN ('thread/sql/one_connection', 'thread/sql/event_worker')
  HAVING locks OR id IN (?)`;

/**
 * Lists a member's writers, largest first, whether or not they came through a gateway. Empty if the
 * member denies the query, as one that an old release started does.
 * @throws Error if the member does not respond
 */
export async function readWriters(control: MemberControl): Promise<readonly Writer[]> {
  // INNODB_TRX is unreadable while any statement has a character outside utf8mb3.
  const transactions = await control.run(TRANSACTIONS_STATEMENT).catch(ignoreServerError);
  const byId = new Map(transactions?.map((row) => [Number(row['id']), row]));
  const sessions = await control
    .run(WRITERS_STATEMENT, undefined, [[0, ...byId.keys()]])
    .catch(ignoreServerError);
  return (sessions ?? [])
    .filter((row) => !CLUSTER_USERS.includes(String(row['user'])))
    .map((row) => writerOf(row, transactions && (byId.get(Number(row['id'])) ?? {})))
    .toSorted((a, b) => (b.rowsModified ?? 0) - (a.rowsModified ?? 0));
}

function ignoreServerError(error: unknown): undefined {
  if (errnoOf(error) === undefined) throw error;
  return undefined;
}

function writerOf(session: Row, transaction: Row | undefined): Writer {
  const { statement } = session;
  const statementSeconds = Number(session['seconds']);
  return {
    session: Number(session['id']),
    account: printable(`${String(session['user'])}@${String(session['host'])}`),
    statement: statementKind(typeof statement === 'string' ? statement : null),
    activity: activityOf(session, transaction?.['state']),
    seconds: Math.max(statementSeconds, Number(transaction?.['seconds'] ?? 0)),
    statementSeconds,
    rowsModified: transaction && Number(transaction['modified'] ?? 0),
    blocksReadOnly: Number(session['locks']) === 1,
  };
}

function activityOf(session: Row, transactionState: unknown): Writer['activity'] {
  const state = String(session['state']);
  if (transactionState === 'ROLLING BACK') return 'rolling back';
  if (COMMIT_STATES.includes(state)) return 'committing';
  if (session['command'] === 'Sleep') return 'idle';
  const isWaiting = transactionState === 'LOCK WAIT' || /^(?:Waiting for|User lock)/.test(state);
  return isWaiting ? 'waiting' : 'running';
}
