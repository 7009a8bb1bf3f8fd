import type { Connection, ConnectionOptions } from 'mysql2/promise';
import type { DriverError } from '../../common/mysql-client/errors.ts';
import { openBinaryConnection } from '../../common/mysql/binary-connection.ts';
import { bytesOf } from '../../common/sql/latin1.ts';
import type { Session } from '../../drills/sql/schemas/generate.ts';

const ER_NOT_SUPPORTED_YET = 1235;

async function open(login: ConnectionOptions): Promise<Connection & Disposable> {
  const connection = await openBinaryConnection({ ...login, allowPublicKeyRetrieval: true });
  await connection.query("SET NAMES utf8mb4, time_zone = '+00:00'");
  return Object.assign(connection, { [Symbol.dispose]: () => connection.destroy() });
}

/** @returns MySQL's error, if it rejects the statement */
const errorOf = (connection: Connection, sql: string): Promise<DriverError | undefined> =>
  connection.query(bytesOf(sql)).then(
    () => undefined,
    (error: DriverError) => {
      if ((error.errno ?? 0) >= 1000) return error;
      throw new Error(`The connection failed at: ${sql}`, { cause: error });
    },
  );

export async function applyToStock(session: Session, stock: ConnectionOptions): Promise<void> {
  using connection = await open(stock);
  for (const sql of session) await errorOf(connection, sql);
}

const isRefusal = (error: DriverError | undefined): boolean =>
  error?.errno === ER_NOT_SUPPORTED_YET && !error.message.startsWith('This version of MySQL');

/**
 * Runs a session through the gateway, and on a stock server without the statements that the gateway refuses.
 * @returns the statements that had different outcomes, and the number of refusals
 */
export async function applyToBoth(
  session: Session,
  gateway: ConnectionOptions,
  stock: ConnectionOptions,
) {
  using cluster = await open(gateway);
  using oracle = await open(stock);
  const outcome = { differences: [] as string[], refusals: 0 };
  for (const sql of session) {
    const actual = await errorOf(cluster, sql);
    if (isRefusal(actual)) {
      outcome.refusals += 1;
      continue;
    }
    const expected = await errorOf(oracle, sql);
    if (expected?.errno !== actual?.errno)
      outcome.differences.push(
        sql,
        `stock:    ${expected?.message ?? 'OK'}`,
        `holdfast: ${actual?.message ?? 'OK'}`,
      );
  }
  return outcome;
}
