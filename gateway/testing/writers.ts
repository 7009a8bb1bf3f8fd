import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import { Clients } from '../../testing/harness/clients.ts';

type Row = RowDataPacket & { id: number; token: string };
type Write = (connection: Connection, table: string, token: string) => Promise<number>;

const insert: Write = async (connection, table, token) =>
  (await connection.execute<ResultSetHeader>(`INSERT INTO ${table} (token) VALUES (?)`, [token]))[0]
    .insertId;

const inTransaction: Write = async (connection, table, token) => {
  await connection.query('BEGIN');
  const id = await insert(connection, table, 'unfinished');
  await sleep(2);
  await connection.query(`UPDATE ${table} SET token = ? WHERE id = ?`, [token, id]);
  await connection.query('COMMIT');
  return id;
};

/**
 * Starts clients that never reconnect and never retry. By default, each client has its own table.
 * @returns a function that stops the clients and asserts that none got an error. The function also
 * asserts that the primary has each write exactly once, with the ID that the client received.
 */
export async function startWriters(
  connect: () => Promise<Connection>,
  prefix: string,
  tableCount = Infinity,
): Promise<() => Promise<void>> {
  const clients = new Clients<readonly [token: string, id: number]>();
  const errors: string[] = [];
  const onError = (error: unknown): void => void errors.push((error as Error).message);
  const writes = [insert, insert, insert, insert, inTransaction, inTransaction];
  const tables = writes.slice(0, tableCount).map((_, index) => `${prefix}${index}`);
  for (const [index, write] of writes.entries()) {
    const table = `${prefix}${index % tableCount}`;
    const connection = await connect();
    await connection.query(
      `CREATE TABLE IF NOT EXISTS ${table} (id INT PRIMARY KEY AUTO_INCREMENT, token CHAR(36))`,
    );
    clients.add({ pauseMs: 5, onError }, async () => {
      const token = randomUUID();
      return [token, await write(connection, table, token)] as const;
    });
  }
  return async () => {
    await clients.stop();
    const reportedIds = new Map(clients.acknowledged);
    const all = tables.map((table) => `SELECT id, token FROM shop.${table}`).join(' UNION ALL ');
    const [rows] = await (await connect()).query<Row[]>(all);
    const tokens = new Set(rows.map(({ token }) => token));
    const problems = {
      errors,
      lost: [...reportedIds.keys()].filter((token) => !tokens.has(token)).length,
      duplicated: rows.length - tokens.size,
      wrongIds: rows.filter(({ id, token }) => reportedIds.get(token) !== id).length,
    };
    assert.deepEqual(problems, { errors: [], lost: 0, duplicated: 0, wrongIds: 0 });
    assert.notEqual(reportedIds.size, 0);
  };
}
