import { randomUUID } from 'node:crypto';
import type { ConnectionOptions, RowDataPacket } from 'mysql2/promise';
import { Problem } from '../../common/errors/problem.ts';
import type { ObservedRow } from '../api/history/file-format.ts';
import { LARGE_SCHEMA, triggerOn } from '../production/schema.ts';
import type { DrillContext } from '../scenario.ts';
import { FLEET_DATABASE, primaryOf, withSql } from '../stack/members.ts';

type Where = Pick<DrillContext, 'stack' | 'signal'>;

export const FLEET_USER = 'drill_fleet';
const ENTRY = `${FLEET_DATABASE}.entry`;
const COUNTER = `${FLEET_DATABASE}.counter`;
const COUNTERS = 256;
/** Connections reserved for the API, the operator, and the gateways' own sessions. */
const OTHER_CONNECTIONS = 200;

/**
 * Runs statements directly on the primary, bypassing the gateway.
 * @returns the last result
 */
async function onPrimary({ stack, signal }: Where, ...texts: string[]): Promise<RowDataPacket[]> {
  return await withSql(stack, await primaryOf(stack, signal), async (sql) => {
    let rows: RowDataPacket[] = [];
    for (const text of texts)
      [rows] = await sql.query<RowDataPacket[]>({ sql: text, timeout: 60_000 });
    return rows;
  });
}

export async function dropFleetDatabase(where: Where): Promise<void> {
  await onPrimary(
    where,
    `DROP USER IF EXISTS ${FLEET_USER}`,
    `DROP DATABASE IF EXISTS ${FLEET_DATABASE}`,
  );
}

/** @throws Problem if the primary's `max_connections` is too low for this number of clients */
export async function checkCapacity(where: Where, connections: number): Promise<void> {
  const [row] = await onPrimary(where, 'SELECT @@max_connections AS allowed');
  const allowed = Number(row?.['allowed']);
  const needed = connections + OTHER_CONNECTIONS;
  if (allowed < needed)
    throw new Problem(
      `${connections} SQL clients require max_connections of ${needed}, but the primary has ${allowed}. ` +
        'Give the members more memory, or set mysql.config.max_connections. A low ulimit -Hn also reduces it.',
    );
}

/**
 * Creates the tables and an account.
 * @returns the account's login
 */
export async function createFleetDatabase(
  where: Where,
  hasLargeSchema: boolean,
): Promise<ConnectionOptions> {
  const password = randomUUID();
  await dropFleetDatabase(where);
  await onPrimary(
    where,
    `CREATE DATABASE ${FLEET_DATABASE}`,
    `CREATE TABLE ${ENTRY} (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(40), counter INT)`,
    `CREATE TABLE ${COUNTER} (id INT PRIMARY KEY, value INT NOT NULL)`,
    `INSERT INTO ${COUNTER} VALUES ${Array.from({ length: COUNTERS }, (_, id) => `(${id}, 0)`).join()}`,
    `CREATE USER ${FLEET_USER} IDENTIFIED BY '${password}'`,
    `GRANT SELECT, INSERT, UPDATE ON ${FLEET_DATABASE}.* TO ${FLEET_USER}`,
    ...(hasLargeSchema
      ? [...triggerOn(ENTRY), `GRANT SELECT ON ${LARGE_SCHEMA}.* TO ${FLEET_USER}`]
      : []),
  );
  return { user: FLEET_USER, password, database: FLEET_DATABASE };
}

/**
 * Describes how many sessions the drill's SQL clients have on the primary, and how many of them
 * hold row locks.
 */
export async function describeSessions(where: Where): Promise<string> {
  const [row] = await onPrimary(
    where,
    `SELECT COUNT(*) AS sessions, COUNT(trx_id) AS locking FROM information_schema.processlist
    LEFT JOIN information_schema.innodb_trx ON trx_mysql_thread_id = id AND trx_rows_locked > 0
    WHERE user = '${FLEET_USER}'`,
  );
  return `Before the fault, the primary had ${row?.['sessions']} sessions of SQL clients, and ${row?.['locking']} of them held row locks.`;
}

export const readEntries = async (where: Where): Promise<readonly ObservedRow[]> =>
  (await onPrimary(where, `SELECT id, name FROM ${ENTRY}`)).map((row) => [
    Number(row['id']),
    String(row['name']),
    1,
  ]);

export interface Counter {
  readonly id: number;
  readonly value: number;
  /**
   * The number of `entry` rows for this counter. Each transaction that increments the counter also
   * inserts one such row.
   */
  readonly entries: number;
}

export const readCounters = async (where: Where): Promise<readonly Counter[]> =>
  (await onPrimary(
    where,
    `SELECT c.id, c.value, COUNT(e.id) AS entries
    FROM ${COUNTER} c LEFT JOIN ${ENTRY} e ON e.counter = c.id GROUP BY c.id`,
  )) as Counter[];
