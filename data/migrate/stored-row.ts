import { FOLLOW_DATABASE } from '../../common/names.ts';
import { literal } from '../../common/sql/quote.ts';
import { Rejected, Unavailable } from './errors.ts';
import type { MigrationSession } from './session.ts';

/** The MySQL error codes for a missing database (ER_BAD_DB_ERROR) or table (ER_NO_SUCH_TABLE). */
const MISSING = new Set([1049, 1146]);

export interface Sequenced<T> {
  readonly value: T;
  /** A version number that increases with each write and never repeats. */
  readonly sequence: number;
}

/**
 * A JSON value in a single-row table, with compare-and-set. Writes are part of the session's
 * transaction. A failover could still undo a value that was just read or written, so call
 * `MigrationSession.confirm` before making any external change that depends on the value.
 */
export class StoredRow<T> {
  readonly #table: string;

  constructor(name: string) {
    this.#table = `${FOLLOW_DATABASE}.${name}`;
  }

  async read(session: MigrationSession): Promise<Sequenced<T> | undefined> {
    try {
      const [row] = await session.query<{ value: string; sequence: string }>(
        `SELECT value, sequence FROM ${this.#table} WHERE value IS NOT NULL`,
      );
      return row && { value: JSON.parse(row.value) as T, sequence: Number(row.sequence) };
    } catch (error) {
      if (error instanceof Rejected && MISSING.has(error.errno)) return undefined;
      throw error;
    }
  }

  /** Creates the table if necessary, and replaces any value. Commits implicitly. */
  async reset(session: MigrationSession, value: T | undefined): Promise<void> {
    const json = value === undefined ? 'NULL' : literal(JSON.stringify(value));
    await session.query(`CREATE DATABASE IF NOT EXISTS ${FOLLOW_DATABASE}`);
    await session.query(`CREATE TABLE IF NOT EXISTS ${this.#table} (id TINYINT PRIMARY KEY,
      sequence BIGINT NOT NULL, value LONGTEXT CHARACTER SET utf8mb4) ENGINE = InnoDB`);
    await session.query(`INSERT INTO ${this.#table} VALUES (1, 1, ${json}) AS new
      ON DUPLICATE KEY UPDATE sequence = ${this.#table}.sequence + 1, value = new.value`);
  }

  /** Removes the value, if there is one. The table stays, so that no sequence number repeats. */
  async clear(session: MigrationSession): Promise<void> {
    if ((await this.read(session)) !== undefined)
      await session.query(`UPDATE ${this.#table} SET value = NULL, sequence = sequence + 1`);
  }

  /**
   * Replaces the value with a compare-and-set.
   * @throws Unavailable, without writing, if the row has changed since `last` was read
   */
  async replace(session: MigrationSession, last: Sequenced<T>, value: T): Promise<Sequenced<T>> {
    const { affectedRows } = await session.execute(`UPDATE ${this.#table}
      SET value = ${literal(JSON.stringify(value))}, sequence = sequence + 1
      WHERE id = 1 AND sequence = ${last.sequence}`);
    if (affectedRows !== 1) throw new Unavailable(`Another session has changed ${this.#table}`);
    return { value, sequence: last.sequence + 1 };
  }
}
