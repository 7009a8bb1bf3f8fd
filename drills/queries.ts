import { connect } from 'node:net';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { streamOptions, type TlsPeer } from '../common/mysql-client/connections/encryption.ts';
import { DATABASE, TABLES, USERS } from '../common/names.ts';
import { storedIn, type StoredProperty } from './api/history/record-requests.ts';
import { connectSql, type SqlSession } from './harness/sql.ts';

/**
 * Opens a session on a MySQL member. The caller must close it.
 * @param user defaults to the operator's account, which can read everything and set system
 * variables
 * @param tls if given, TLS is required
 */
export function openSession(
  port: number,
  password: string,
  user: string = USERS.operator,
  tls?: TlsPeer,
): Promise<SqlSession> {
  return connectSql({
    stream: connect({ host: '127.0.0.1', port, noDelay: true }),
    user,
    password,
    connectTimeout: 3000,
    supportBigNumbers: true,
    dateStrings: true,
    ...streamOptions(tls),
  });
}

const PROPERTY = `${DATABASE}.${TABLES.property}`;
/** All test rows have a `sold_time` before 1975, which lets this query use an index. */
const LOADED = `SELECT id, address, land_size FROM ${PROPERTY}
  WHERE sold_time < '1975-01-01' AND address LIKE ?`;
/** Rows are deleted in small batches, so that replicas and other clients are not delayed. */
const DELETED_AT_ONCE = 100;

/**
 * Reads all rows that a test load has written.
 * @param marker the prefix of their `address` column
 */
export async function markedRows(
  sql: Connection,
  marker: string,
  timeoutMs = 60_000,
): Promise<readonly StoredProperty[]> {
  const [rows] = await sql.query<RowDataPacket[]>({
    sql: LOADED,
    timeout: timeoutMs,
    values: [`${marker} %`],
  });
  return storedIn(rows);
}

export async function removeRows(
  sql: Connection,
  rows: readonly StoredProperty[],
  timeoutMs = 60_000,
): Promise<void> {
  const ids = rows.map(({ id }) => id);
  for (let from = 0; from < ids.length; from += DELETED_AT_ONCE) {
    const values = [ids.slice(from, from + DELETED_AT_ONCE)];
    await sql.query({ sql: `DELETE FROM ${PROPERTY} WHERE id IN (?)`, timeout: timeoutMs, values });
  }
}
