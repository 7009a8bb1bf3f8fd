import type { Connection, RowDataPacket } from 'mysql2/promise';
import { EPOCH_TABLE, USERS } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { createEpochTable } from '../../operator/mysql/epoch-row.ts';
import { TEST_PASSWORDS, type TestMember } from './servers.ts';

/** Makes a member the replica of another one. */
export async function follow(
  replica: Connection,
  source: { readonly host: string; readonly port: number },
): Promise<void> {
  await replica.query('STOP REPLICA');
  await replica.query(
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_PORT = ?, SOURCE_USER = ?,
      SOURCE_PASSWORD = ?, SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 0, GET_SOURCE_PUBLIC_KEY = 1,
      SOURCE_HEARTBEAT_PERIOD = 0.5, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 31536000
      FOR CHANNEL ''`,
    [source.host, source.port, USERS.replication, TEST_PASSWORDS.replication],
  );
  await replica.query("START REPLICA FOR CHANNEL ''");
}

const ACKNOWLEDGERS = `SELECT VARIABLE_VALUE FROM performance_schema.global_status
  WHERE VARIABLE_NAME = 'Rpl_semi_sync_source_clients'`;

/**
 * Waits until a semisynchronous replica is connected to the primary. Call this before writing. If a
 * commit is already in flight when the replica connects, MySQL never requests its acknowledgment,
 * and the commit hangs until the next write.
 */
export const acknowledged = (primary: Connection): Promise<void> =>
  waitFor(
    'a replica that acknowledges',
    async () => Number(await value<string>(primary, ACKNOWLEDGERS)) > 0,
  );

const IN_STATE = 'SELECT COUNT(*) FROM information_schema.processlist WHERE state = ?';

/** Waits until the observer's process list shows a session in this state. */
export const untilState = (observer: Connection, state: string): Promise<void> =>
  waitFor(state, async () => (await value<number>(observer, IN_STATE, [state])) > 0);

/**
 * Waits until a commit is waiting for a semisynchronous acknowledgment on the member that
 * `observer` is connected to.
 */
export const untilCommitHangs = (observer: Connection): Promise<void> =>
  untilState(observer, 'Waiting for semi-sync ACK from replica');

/** The first value of the first row. */
export async function value<T>(
  connection: Connection,
  query: string,
  parameters: readonly unknown[] = [],
): Promise<T> {
  const [rows] = await connection.query<RowDataPacket[]>(query, [...parameters]);
  return Object.values(rows[0] ?? {})[0] as T;
}

/**
 * Sets up replication without an operator: the first member is the primary of epoch 1, and the
 * others acknowledge its commits. Can be called again after members have restarted.
 */
export async function openReplication(members: readonly TestMember[]): Promise<void> {
  const connections = await Promise.all(members.map((member) => member.connect('operator')));
  const all = (action: (connection: Connection) => Promise<unknown>): Promise<unknown> =>
    Promise.all(connections.map(action));
  const [primary, ...replicas] = connections;
  const [first] = members;
  if (primary === undefined || first === undefined) throw new Error('There is no member to open');
  try {
    await Promise.all(replicas.map((replica) => follow(replica, first)));
    if (replicas.length > 0) {
      await primary.query('SET GLOBAL rpl_semi_sync_source_enabled = ON');
      await acknowledged(primary);
    }
    await primary.query('SET GLOBAL super_read_only = OFF, GLOBAL read_only = OFF');
    await createEpochTable(async (sql) => (await primary.query<RowDataPacket[]>(sql))[0]);
    const row = `REPLACE INTO ${EPOCH_TABLE} VALUES (1, 1, ?, @@server_uuid, NOW(6))`;
    await primary.query(row, [first.name]);
    const executed = await value<string>(primary, 'SELECT @@global.gtid_executed');
    await Promise.all(
      replicas.map((replica) =>
        value(replica, 'SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 10)', [executed]),
      ),
    );
    await all((connection) => connection.query('SET GLOBAL offline_mode = OFF'));
  } finally {
    await all((connection) => connection.end());
  }
}
