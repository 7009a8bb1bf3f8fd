import assert from 'node:assert/strict';
import type { Connection, ResultSetHeader, RowDataPacket } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { rows, run, value } from './queries.ts';
import { bed } from './shared-bed.ts';

interface Reader {
  /** The statements that prepare the session. */
  readonly before: readonly string[];
  /** Waits for the uncommitted row, and returns the number of rows that it then finds. */
  readonly count: (one: Connection) => Promise<unknown>;
  /** It has committed or sent rows before it waits, so it cannot run again, and may lose its session. */
  readonly isUnrepeatable?: boolean;
}

const COUNT = 'SELECT COUNT(*) AS n FROM outbox FOR SHARE';
const AUDIT = 'INSERT INTO audit VALUES ()';
const streamed = async (one: Connection): Promise<number> =>
  (await rows(one, "SELECT REPEAT('x', 30000) FROM outbox FOR SHARE")).length;
const assigned = (expression: string): Reader => ({
  before: [],
  count: async (one) => value(await run(one, `SET @n = ${expression}`), 'SELECT @n'),
});

const READERS: Readonly<Record<string, Reader>> = {
  'a locking read': { before: [], count: (one) => value(one, COUNT) },
  'a locking read in a transaction': { before: ['BEGIN'], count: (one) => value(one, COUNT) },
  'a streamed read': { before: [], count: streamed },
  'a streamed read in a transaction': { before: ['BEGIN'], count: streamed },
  'a streamed read without autocommit': { before: ['SET autocommit = 0'], count: streamed },
  'a subquery of SET': assigned('(SELECT COUNT(*) FROM outbox)'),
  'a TABLE subquery of SET': assigned('3 + ((1, 0) IN (TABLE outbox))'),
  'a view that calls a locking function': {
    before: [],
    count: (one) => value(one, 'SELECT n FROM outbox_size'),
  },
  'a read and a commit in one query': {
    before: ['BEGIN'],
    count: async (one) =>
      (await one.query<RowDataPacket[][]>(`${COUNT}; COMMIT`))[0][0]?.[0]?.['n'],
  },
  'an update and a commit in one query': {
    before: ['BEGIN'],
    count: async (one) => {
      const sql = 'UPDATE outbox SET n = n WHERE id = 1; COMMIT';
      const [[updated]] = await one.query<ResultSetHeader[]>(sql);
      return 3 + (updated?.affectedRows ?? 0);
    },
  },
  'a write and a read in one query': {
    before: [],
    count: async (one) =>
      (await one.query<RowDataPacket[][]>(`${AUDIT}; ${COUNT}`))[0][1]?.[0]?.['n'],
    isUnrepeatable: true,
  },
  'a streamed view whose last row calls a locking function': {
    before: [],
    count: async (one) => (await rows(one, 'SELECT * FROM outbox_report')).at(-1)?.[1],
    isUnrepeatable: true,
  },
};

const session = async (...statements: readonly string[]): Promise<Connection> =>
  run(await bed.connect({ multipleStatements: true }), ...statements);

const connectReaders = () =>
  Promise.all(
    Object.entries(READERS).flatMap(([name, { before, ...rest }]) =>
      Array.from({ length: 3 }, async () => ({ name, ...rest, one: await session(...before) })),
    ),
  );

/** Each kind of statement that waits for an uncommitted row must find it, as on one server. */
export async function keepsReadersWaiting(): Promise<void> {
  const observer = await session(
    'CREATE TABLE outbox (id INT PRIMARY KEY, n INT DEFAULT 0)',
    'INSERT INTO outbox (id) VALUES (2), (3), (4)',
    `CREATE FUNCTION outbox_count() RETURNS INT READS SQL DATA RETURN (${COUNT})`,
    'CREATE VIEW outbox_size AS SELECT outbox_count() AS n',
    'CREATE TABLE audit (id SERIAL PRIMARY KEY)',
    'CREATE TABLE pages (id INT PRIMARY KEY)',
    'INSERT INTO pages VALUES (1), (2), (3), (4), (5), (6), (7), (8)',
    // The gateway lists a view that reads the time at once, and others within a second or so.
    `CREATE VIEW outbox_report AS
      SELECT REPEAT('x', 30000) AS page, IF(id = 8, outbox_count(), 0) AS n, NOW() FROM pages`,
  );
  // MySQL closes some readers before the writer, and some after it.
  const earlier = await connectReaders();
  const writer = await session('BEGIN', 'INSERT INTO outbox (id) VALUES (1)');
  const readers = [...earlier, ...(await connectReaders())];
  const counts = Promise.all(
    readers.map(async ({ name, count, isUnrepeatable, one }) => {
      const found = await count(one).then(Number, (error: Error) =>
        isUnrepeatable && 'fatal' in error ? undefined : Promise.reject(error),
      );
      if (found === undefined) return [];
      await one.query('ROLLBACK');
      return [{ name, found }];
    }),
  );
  await waitFor('all readers to wait', async () => {
    const running = await rows(observer, 'SHOW FULL PROCESSLIST');
    return running.filter((row) => row.join().includes('outbox')).length === readers.length;
  });
  await bed.forceSwitchover();
  await writer.query('COMMIT');
  assert.deepEqual(
    (await counts).flat().filter(({ found }) => found !== 4),
    [],
  );
}
