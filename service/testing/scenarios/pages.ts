import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { startCli, stdoutOf } from '../../../drills/harness/cli.ts';
import { value } from '../../../testing/harness/replication.ts';
import type { MadePage, Select } from '../../cache/pages.ts';
import { fillList } from '../../property/sql.ts';
import { Cursors, type PageRequest, readListQuery } from '../../resource/parameters.ts';
import { primary, stack } from '../shared-stack.ts';

const LIMIT = { timeout: 90_000 };
const ROWS = 20_000;

const seed = (...args: readonly string[]) => startCli(['seed', ...args], stack.environment);

/** Queries the primary. Like the client's pool, it returns times and decimals as text. */
const select: Select = async (sql, values) => {
  const [rows] = await primary.query<RowDataPacket[]>({ sql, dateStrings: true }, [...values]);
  return rows;
};

const cursors = new Cursors('a secret for tests only');
const page = (request: PageRequest): Promise<MadePage> => fillList(request, cursors)(select);

/** Rows and index entries that this session has touched so far. */
const touches = async (): Promise<number> =>
  (await select("SHOW SESSION STATUS LIKE 'Handler_read%'", [])).reduce(
    (sum, row) => sum + Number(row['Value']),
    0,
  );

async function touchedBy(request: PageRequest): Promise<number> {
  const before = await touches();
  await page(request);
  return (await touches()) - before;
}

const HALF = ['--rows', String(ROWS / 2), '--seed', '1'];
const NONSENSE = [['--rows', '0'], ['--rows', 'many'], [], ['--rows', '1', '--colour', 'red']];

test('a list of 20,000 rows', async (t) => {
  await t.test(
    'holdfast seed inserts rows through the primary, and rejects invalid options',
    LIMIT,
    async () => {
      await primary.query('DELETE FROM property');
      const stdout = await stdoutOf(seed(...HALF));
      assert.match(stdout, /^1,000 of 10,000 rows\n(?:.*\n)*10,000 rows added in \d+\.\d s\n$/);
      await stdoutOf(seed(...HALF));
      assert.equal(await value(primary, 'SELECT COUNT(*) FROM property'), ROWS);
      assert.equal(await value(primary, 'SELECT COUNT(DISTINCT link) FROM property'), ROWS / 2);
      for (const args of NONSENSE) assert.equal((await seed(...args).ended).code, 2);
    },
  );

  await t.test(
    'cursors page through the whole list, even with many equal or null sort keys',
    LIMIT,
    async () => {
      await primary.query("UPDATE property SET sold_time = '2012-01-01' WHERE id % 4 = 0");
      const all = await select('SELECT id FROM property ORDER BY sold_time, id', []);
      const walked: number[] = [];
      for (
        let request: PageRequest | undefined = { limit: 100, start: 0 };
        request !== undefined;
      ) {
        const { body, headers }: MadePage = await page(request);
        walked.push(
          ...(JSON.parse(body) as readonly { readonly id: number }[]).map(({ id }) => id),
        );
        const query = /\?(.*)>/.exec(headers.link ?? '')?.[1];
        request = query === undefined ? undefined : readListQuery(query, cursors);
      }
      assert.deepEqual(
        walked,
        all.map(({ id }) => id),
      );
    },
  );

  await t.test(
    'with cursor pagination, a page far into the list makes MySQL read about as many rows as the first page',
    LIMIT,
    async () => {
      const first = await touchedBy({ limit: 10, start: 0 });
      // Pick cursors among the null times, among many equal times, and near the end.
      const places = await select(
        `SELECT sold_time, id FROM (
      SELECT sold_time, id, ROW_NUMBER() OVER (ORDER BY sold_time, id) AS place FROM property
    ) AS places WHERE place IN (10, 1000, 10000, ?)`,
        [ROWS - 100],
      );
      assert.equal(places.length, 4);
      for (const { sold_time: sortedBy, id } of places) {
        const after = { sortedBy: sortedBy as string | null, id: Number(id) };
        const cost = await touchedBy({ limit: 10, after });
        assert.ok(cost <= first + 40, `${cost} behind ${after.id}, ${first} for the first page`);
      }
      assert.ok((await touchedBy({ limit: 10, start: 10_000 })) > 10_000, 'an offset does cost');
    },
  );
});
