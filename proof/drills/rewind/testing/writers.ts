import { Clients } from '../../../harness/clients.ts';
import type { SqlSession } from '../../../harness/sql.ts';

const WRITERS = 16;
const DDL_PAUSE_MS = 100;
const RECONNECT_MS = 200;
const STATEMENT_MS = 60_000;

export const TABLES = [
  'CREATE TABLE shop.written (id SERIAL PRIMARY KEY, n INT NOT NULL)',
  'CREATE TABLE shop.counter (id INT PRIMARY KEY, n INT NOT NULL)',
];

/**
 * Returns the statements of one write. Even-numbered writers use autocommit, and odd-numbered
 * writers use a transaction.
 */
function write(writer: number, n: number): readonly string[] {
  const insert = `INSERT INTO written (n) VALUES (${n})`;
  const update = `INSERT INTO counter VALUES (${writer}, 1) ON DUPLICATE KEY UPDATE n = n + 1`;
  return writer % 2 === 0 ? [insert] : ['BEGIN', insert, update, 'COMMIT'];
}

const changeSchema = (n: number): readonly string[] => [
  `CREATE TABLE a${n} (id INT PRIMARY KEY)`,
  `INSERT INTO a${n} VALUES (1), (2)`,
  `ALTER TABLE a${n} ADD COLUMN n INT DEFAULT 7, ALGORITHM = COPY`,
  `CREATE INDEX n ON a${n} (n)`,
  `RENAME TABLE a${n} TO b${n}`,
  `TRUNCATE TABLE b${n}`,
  `DROP TABLE b${n}`,
];

/**
 * Sixteen clients that write without a pause, and one that runs DDL. All reconnect after an error.
 * Each write inserts a unique number into `written.n`, and `acknowledged` lists the numbers of the
 * successful writes.
 */
export class Writers extends Clients<number> {
  schemaChanges = 0;
  #last = 0;

  constructor(connect: () => Promise<SqlSession>) {
    super();
    const client = { connect, errorPauseMs: RECONNECT_MS };
    for (let writer = 0; writer < WRITERS; writer += 1) {
      this.addSql(client, async (session) => {
        const n = (this.#last += 1);
        for (const sql of write(writer, n)) await session.query({ sql, timeout: STATEMENT_MS });
        return n;
      });
    }
    this.addSql({ ...client, pauseMs: DDL_PAUSE_MS }, async (session) => {
      const n = (this.#last += 1);
      for (const sql of changeSchema(n)) await session.query({ sql, timeout: STATEMENT_MS });
      this.schemaChanges += 1;
    });
  }
}
