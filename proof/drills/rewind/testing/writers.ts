import { setTimeout as sleep } from 'node:timers/promises';
import type { SqlSession } from '../../../harness/sql.ts';

const WRITERS = 16;
const DDL_PAUSE_MS = 100;
const RECONNECT_MS = 200;
const STATEMENT_MS = 60_000;

export const TABLES = [
  'CREATE TABLE shop.written (id SERIAL PRIMARY KEY, n INT NOT NULL)',
  'CREATE TABLE shop.counter (id INT PRIMARY KEY, n INT NOT NULL)',
];

/** Half of the writers use transactions. */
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

/** Sixteen clients that write without a pause, and one that runs DDL. All reconnect after an error. */
export class Writers {
  /** The `written.n` value of each acknowledged write. */
  readonly acknowledged: number[] = [];
  schemaChanges = 0;
  readonly #connect: () => Promise<SqlSession>;
  readonly #clients: readonly Promise<void>[];
  #last = 0;
  #isStopped = false;

  constructor(connect: () => Promise<SqlSession>) {
    this.#connect = connect;
    const writers = Array.from({ length: WRITERS }, (_, writer) =>
      this.#repeat(async (session, n) => {
        for (const sql of write(writer, n)) await session.query({ sql, timeout: STATEMENT_MS });
        this.acknowledged.push(n);
      }),
    );
    const ddl = this.#repeat(async (session, n) => {
      for (const sql of changeSchema(n)) await session.query({ sql, timeout: STATEMENT_MS });
      this.schemaChanges += 1;
      await sleep(DDL_PAUSE_MS);
    });
    this.#clients = [...writers, ddl];
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#clients);
  }

  async #repeat(work: (session: SqlSession, n: number) => Promise<void>): Promise<void> {
    while (!this.#isStopped) {
      try {
        using session = await this.#connect();
        while (!this.#isStopped) await work(session, (this.#last += 1));
      } catch {
        await sleep(RECONNECT_MS);
      }
    }
  }
}
