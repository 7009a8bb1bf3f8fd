import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { DATABASE, EPOCH_TABLE, USERS } from '../../common/names.ts';
import { connectSql, type SqlSession } from '../../drills/harness/sql.ts';
import { type WaitOptions, STRICT, waitFor } from '../../drills/harness/wait.ts';
import { Clients } from '../../testing/harness/clients.ts';
import { waitUntilHealthy, type TestCluster } from '../../testing/harness/cluster.ts';
import { TEST_PASSWORDS, type TestMember } from '../../testing/harness/servers.ts';
import type { Operator } from '../operator.ts';
import { valueOnEach } from './root.ts';

/** The table that the tests write to. Each value is written exactly once, by one client. */
const TABLE = `${DATABASE}.probe`;
/**
 * Delays between writes and between searches for a primary, ms. They leave CPU time for members
 * that are starting.
 */
const PAUSE_MS = 5;
const POLL_MS = 50;

/** A set of running writers, and their acknowledged writes. */
export interface Load {
  /**
   * The values of the acknowledged writes. A write counts as acknowledged only if one more
   * statement succeeds after the commit, because a mysqld that is shutting down reports success for
   * unreplicated commits.
   */
  readonly acknowledged: readonly string[];
  /** Waits until `count` more writes are acknowledged. */
  readonly more: (count?: number, options?: WaitOptions) => Promise<void>;
  /** Stops the writers after their current write. */
  readonly stop: () => Promise<void>;
}

/** Creates the test table on the primary. */
export const makeTable = (primary: TestMember): Promise<void> =>
  primary.run(`CREATE TABLE IF NOT EXISTS ${TABLE}
    (id BIGINT AUTO_INCREMENT PRIMARY KEY, value VARCHAR(64) NOT NULL)`);

/** Starts writers that each discover the primary themselves, as the service does. */
export function startLoad({ members, over }: TestCluster, writers = 4): Load {
  const clients = new Clients<string>();
  const { acknowledged } = clients;
  over.addEventListener('abort', () => void clients.stop());
  const connect = async (): Promise<Connection> => {
    const connection = await findPrimary(members);
    if (connection !== undefined) return connection;
    await sleep(POLL_MS);
    throw new Error('No member is the primary');
  };
  for (let writer = 0; writer < writers; writer += 1)
    clients.addSql({ connect, pauseMs: PAUSE_MS, errorPauseMs: 0 }, (connection) =>
      write(connection, randomUUID()),
    );
  return {
    acknowledged,
    more: (count = 50, options = {}) => {
      const enough = acknowledged.length + count;
      return waitFor(`${count} more writes`, () => acknowledged.length >= enough, {
        ...STRICT,
        ...options,
      });
    },
    stop: () => Promise.race([clients.stop(), sleep(3000)]),
  };
}

/** One write, acknowledged when the commit and the statement after it have succeeded. */
export async function write(connection: Connection, value: string): Promise<string> {
  await connection.query(`INSERT INTO ${TABLE} (value) VALUES (?); DO 0`, [value]);
  return value;
}

/**
 * Connects as an ordinary client, without the privileges that bypass offline_mode and read_only.
 */
export async function clientOf({ host, port }: TestMember): Promise<SqlSession> {
  return await connectSql({
    host,
    port,
    user: USERS.service,
    password: TEST_PASSWORDS.service,
    connectTimeout: 1000,
    multipleStatements: true,
    allowPublicKeyRetrieval: true,
  });
}

async function findPrimary(members: readonly TestMember[]): Promise<Connection | undefined> {
  const found = await Promise.all(
    members.map((member) => askPrimary(member).catch(() => undefined)),
  );
  const [best, ...rest] = found
    .filter((one) => one !== undefined)
    .sort((a, b) => b.epoch - a.epoch);
  for (const { connection } of rest) connection.destroy();
  return best?.connection;
}

interface Primary {
  readonly epoch: number;
  readonly connection: Connection;
}

async function askPrimary(member: TestMember): Promise<Primary | undefined> {
  const connection = await clientOf(member);
  try {
    const [rows] = await connection.query<RowDataPacket[]>(`SELECT epoch FROM ${EPOCH_TABLE}
      WHERE server_uuid = @@global.server_uuid
        AND NOT @@global.read_only AND NOT @@global.offline_mode`);
    const epoch = (rows[0] as { readonly epoch?: number } | undefined)?.epoch ?? 0;
    if (epoch > 0) return { epoch, connection };
  } catch {
    // Ignore the error: a member that is offline or shutting down is not the primary.
  }
  connection.destroy();
  return undefined;
}

/** Counts the rows with each value on a member. */
export async function rowsOn(member: TestMember): Promise<ReadonlyMap<string, number>> {
  const connection = await member.connect('operator');
  const [rows] = await connection.query<RowDataPacket[]>(
    `SELECT value, COUNT(*) AS times FROM ${TABLE} GROUP BY value`,
  );
  await connection.end();
  return new Map(rows.map((row) => [String(row['value']), Number(row['times'])]));
}

/** Waits until all members have the same transactions. */
export async function sameEverywhere(
  members: readonly TestMember[],
  timeoutMs = 20_000,
): Promise<void> {
  await waitFor(
    'all members to have the same transactions',
    async () => new Set(await valueOnEach(members, 'SELECT @@gtid_executed')).size === 1,
    { ...STRICT, timeoutMs, everyMs: 50 },
  );
}

/**
 * Waits until the cluster is healthy, and asserts that every acknowledged value exists exactly once
 * on every member.
 */
export async function checkNothingLost(
  { members }: TestCluster,
  operator: Operator,
  load: Load,
): Promise<void> {
  await load.stop();
  await waitUntilHealthy(operator, 60_000);
  await sameEverywhere(members);
  for (const member of members) {
    const rows = await rowsOn(member);
    assert.deepEqual(
      load.acknowledged.filter((value) => rows.get(value) !== 1),
      [],
      member.name,
    );
  }
}
