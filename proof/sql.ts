import { connect } from 'node:net';
import { createConnection, type Connection, type RowDataPacket } from 'mysql2/promise';
import { DATABASE, TABLES, USERS } from '../common/names.ts';
import { streamOptions, type TlsPeer } from '../mysql-client/encryption.ts';
import { storedIn, type StoredProperty } from './history/notes.ts';

/**
 * Opens a session on a MySQL member. The caller ends it.
 * @param user the operator's account may read everything, and change system variables
 * @param tls with it, TLS is required
 */
export async function openSession(
  port: number,
  password: string,
  user: string = USERS.operator,
  tls?: TlsPeer,
): Promise<Connection> {
  const sql = await createConnection({
    stream: connect({ host: '127.0.0.1', port, noDelay: true }),
    user,
    password,
    connectTimeout: 3000,
    supportBigNumbers: true,
    dateStrings: true,
    ...streamOptions(tls),
  });
  // A member may die while nothing is asked of it. The next statement gets the error.
  sql.on('error', () => undefined);
  return sql;
}

const PROPERTY = `${DATABASE}.${TABLES.property}`;
/** Loads make rows that sort before this, and there is an index for that. */
const LOADED = `SELECT id, address, land_size FROM ${PROPERTY}
  WHERE sold_time < '1975-01-01' AND address LIKE ?`;
/** Small transactions: replicas and other clients do not wait for them. */
const DELETED_AT_ONCE = 100;

/** All rows of a load. @param marker what their addresses begin with */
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
