import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { API_PATH } from '../../../common/names.ts';
import { randomFrom } from '../../../common/values/random.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { value } from '../../../testing/harness/replication.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { Cursors } from '../../resource/parameters.ts';
import { fillMergedList } from '../../shards/list.ts';
import { idRange, shardOfId } from '../../shards/map.ts';
import { type ApiResponse, type Ask, ask } from '../http.ts';
import {
  only,
  primaries,
  second,
  single,
  sqlOn,
  stack,
  startWeb,
  third,
  useThreeShards,
} from '../sharded-stack.ts';
import { addSlowTriggers, slowRow } from '../slow-triggers.ts';

// The API on three shards.

const LIMIT = { timeout: 120_000 };

interface Property {
  readonly id: number;
  readonly address: string;
  readonly sold_time: string | null;
}

/**
 * Creates an HTTP client that keeps its cookies, and sends each request to the next of the given
 * URLs.
 */
function browser(urls: readonly string[]) {
  const jar = new Map<string, string>();
  let turn = 0;
  return async (path: string, request: Ask = {}): Promise<ApiResponse> => {
    const headers = { ...request.headers, cookie: [...jar.values()].join('; ') };
    const response = await ask(urls[turn++ % urls.length] ?? '', path, { ...request, headers });
    for (const [pair = ''] of response.headers['set-cookie']?.map((one) => one.split(';')) ?? [])
      jar.set(pair.split('=')[0] ?? '', pair);
    return response;
  };
}

async function byCursor(client: ReturnType<typeof browser>, limit: number) {
  const rows: Property[] = [];
  for (let path: string | undefined = `${API_PATH}?limit=${limit}`; path !== undefined;) {
    const page: ApiResponse = await client(path);
    rows.push(...(page.json() as Property[]));
    path = /<(.*)>/.exec(String(page.headers['link']))?.[1];
  }
  return rows;
}

const inOrder = (rows: readonly Property[]) =>
  rows.toSorted((a, b) => (a.sold_time ?? '').localeCompare(b.sold_time ?? '') || a.id - b.id);
const contents = (rows: readonly Property[]) =>
  rows.map(({ address, sold_time: sold }) => `${address} ${sold}`).toSorted();

async function onAllShards(sql: string): Promise<void> {
  for (const member of primaries) {
    using connection = await sqlOn(member);
    await connection.query(sql);
  }
}

const seeding = (rows: number): string =>
  `INSERT /*+ SET_VAR(cte_max_recursion_depth = 1M) */ INTO property (address, sold_time)
  WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < ${rows})
  SELECT n, '2020-01-01' + INTERVAL n SECOND FROM numbers`;

test(
  'the same random sequence of requests produces the same rows on three shards as on one',
  LIMIT,
  async (t) => {
    await useThreeShards();
    await onAllShards('DELETE FROM property');
    const webs = await Promise.all([startWeb(t, 3), startWeb(t, 3), startWeb(t, 1, only(single))]);
    const urls = webs.map(({ url }) => url);
    const sharded = browser(urls.slice(0, 2));
    const plain = browser(urls.slice(2));
    const random = randomFrom(30);
    const below = (count: number): number => Math.floor(random() * count);
    const paths: (readonly string[])[] = [];
    const both = async (at: readonly string[], request: Ask): Promise<readonly ApiResponse[]> => {
      const [a, b] = await Promise.all([
        sharded(at[0] ?? '', request),
        plain(at[1] ?? '', request),
      ]);
      assert.deepEqual([a.status, a.headers.etag], [b.status, b.headers.etag]);
      return [a, b];
    };

    for (let step = 0; step < 200; step += 1) {
      const sold = below(5) === 0 ? null : `2020-01-0${1 + below(6)}T00:00:00Z`;
      const body = { address: `row ${step}`, sold_time: sold };
      const row = below(5) < 3 ? undefined : paths[below(paths.length)];
      if (row === undefined) {
        const headers = { 'idempotency-key': `seeded ${step}` };
        const created = await both([API_PATH, API_PATH], { method: 'POST', body, headers });
        paths.push(created.map((one) => String(one.headers.location)));
      } else {
        await both(row, below(3) === 0 ? { method: 'DELETE' } : { method: 'PUT', body });
        await both(row, {});
      }
      // Reuse a few list pages, so that they are already cached when the next write arrives.
      const [start = 0, limit = 7] =
        [
          [0, 7],
          [5, 7],
          [40, 20],
          [500, 7],
        ][step % 4] ?? [];
      const page = await sharded(`${API_PATH}?start=${start}&limit=${limit}`);
      const all = await byCursor(sharded, 30);
      assert.deepEqual(all, inOrder(all));
      assert.deepEqual(page.json(), all.slice(start, start + limit));
      assert.deepEqual(contents(all), contents(await byCursor(plain, 100)));
    }
    const used = new Set((await byCursor(sharded, 1)).map(({ id }) => shardOfId(id)));
    assert.deepEqual(used, new Set([0, 1, 2]));
  },
);

test(
  'slow writes through nginx run once on each shard, also with a trailing slash',
  LIMIT,
  async (t) => {
    await useThreeShards();
    const connections = await Promise.all(primaries.map(sqlOn));
    const counters = await Promise.all(connections.map((one) => addSlowTriggers(t, one)));
    t.after(() => connections.forEach((one) => one.destroy()));
    const edge = await stack.startEdge(await Promise.all([startWeb(t, 3), startWeb(t, 3)]));
    const created = await Promise.all(
      Array.from({ length: 12 }, (_, index) =>
        ask(edge, `${API_PATH}/`, {
          method: 'POST',
          body: slowRow('slow', 1200),
          headers: { 'idempotency-key': `slow ${index}` },
        }),
      ),
    );
    assert.deepEqual(new Set(created.map(({ status }) => status)), new Set([201]));
    const ids = created.map((response) => (response.json() as Property).id);
    assert.deepEqual(new Set(ids.map(shardOfId)), new Set([0, 1, 2]));
    const stored = "SELECT COUNT(*) FROM property WHERE address = 'slow'";
    const sum = async (counts: readonly Promise<number>[]): Promise<number> =>
      (await Promise.all(counts)).reduce((a, b) => a + b);
    assert.equal(await sum(connections.map((one) => value<number>(one, stored))), 12);
    // Do not count the rows of batches that were split.
    await sum(counters.map((runs) => runs()));
    const deleted = await Promise.all(
      ids.map((id) => ask(edge, `${API_PATH}/${id}/?_=1`, { method: 'DELETE' })),
    );
    assert.deepEqual(new Set(deleted.map(({ status }) => status)), new Set([204]));
    assert.equal(await sum(counters.map((runs) => runs())), 12);
  },
);

test(
  'while one shard is down, requests to other shards are not delayed, and list requests fail instead of returning incomplete results',
  LIMIT,
  async (t) => {
    await useThreeShards();
    await onAllShards(seeding(1));
    const [patient, web] = await Promise.all([
      startWeb(t, 3, { READ_DEADLINE_MS: '60000' }),
      startWeb(t, 3),
    ]);
    const rows = await byCursor(browser([patient.url]), 100);
    const row = `${API_PATH}/${rows.find(({ id }) => shardOfId(id) === 1)?.id}`;
    await third.freeze();
    t.after(third.thaw);
    let ended = 0;
    // Send more than READS_AT_ONCE reads to the frozen shard, all for uncached rows.
    const stuck = Array.from({ length: 130 }, (_, index) =>
      ask(patient.url, `${API_PATH}/${idRange(2).last - index}`).finally(() => (ended += 1)),
    );
    assert.equal((await ask(web.url, `${API_PATH}?limit=99`)).status, 503);
    const put = await ask(patient.url, row, { method: 'PUT', body: { address: 'up' } });
    const got = await ask(patient.url, row);
    assert.deepEqual([put.status, got.status, ended], [200, 200, 0]);
    await third.thaw();
    assert.deepEqual([...new Set((await Promise.all(stuck)).map(({ status }) => status))], [404]);
  },
);

test(
  'a shard rejects row IDs outside its ID range, and after TRUNCATE, rerunning the schema migrations moves AUTO_INCREMENT back into that range',
  LIMIT,
  async () => {
    await useThreeShards();
    await onAllShards(seeding(1));
    using sql = await sqlOn(second);
    const refusal = { message: /^Shard 1 has the ids 17592186044417 to/ };
    await assert.rejects(sql.query("INSERT INTO property (id, address) VALUES (7, 'a')"), refusal);
    await assert.rejects(sql.query('UPDATE property SET id = 7 LIMIT 1'), refusal);
    await sql.query('TRUNCATE property');
    const insert = "INSERT INTO property (address) VALUES ('a')";
    await assert.rejects(sql.query(insert), refusal);
    await stack.migrate({ SHARD: '1', ...only(second) });
    await sql.query(insert);
    assert.equal(Number(await value(sql, 'SELECT id FROM property')), 17_592_186_044_417);
  },
);

test(
  'listing rows across shards returns the right page when the offset is too large to skip in one query',
  LIMIT,
  async (t) => {
    await useThreeShards();
    await onAllShards('DELETE FROM property');
    await onAllShards(seeding(4000));
    const web = await startWeb(t, 3);
    const pageAt = async (start: number) =>
      ((await ask(web.url, `${API_PATH}?start=${start}&limit=4`)).json() as Property[]).map(
        ({ id, address }) => `${address} on ${shardOfId(id)}`,
      );
    await waitFor('the process to read', async () => (await pageAt(0)).length === 4);
    assert.deepEqual(await pageAt(10_001), ['3334 on 2', '3335 on 0', '3335 on 1', '3335 on 2']);
    assert.deepEqual(await pageAt(11_999), ['4000 on 2']);
  },
);

slowTest(
  'fetching a page with a cursor reads the same number of rows whether the table has 100,000 or 1,000,000 rows',
  { timeout: 600_000 },
  async (t) => {
    await useThreeShards();
    const connections = await Promise.all(primaries.map(sqlOn));
    t.after(() => connections.forEach((one) => one.destroy()));
    const reads = async (): Promise<number> => {
      const sql = `SELECT SUM(variable_value) FROM performance_schema.session_status
      WHERE variable_name IN ('Handler_read_key', 'Handler_read_next')`;
      const counts = await Promise.all(connections.map((one) => value<string>(one, sql)));
      return counts.reduce((sum, count) => sum + Number(count), 0);
    };
    const page = { limit: 10, after: { sortedBy: '2020-01-01 05:00:00', id: 1 } };
    const rowsRead = async (): Promise<number> => {
      const before = await reads();
      await fillMergedList(
        page,
        new Cursors('secret'),
      )(async (sql, values) => {
        const all = connections.map((one) =>
          one.query<RowDataPacket[]>({ sql, dateStrings: true }, [...values]),
        );
        return (await Promise.all(all)).flatMap(([rows]) => rows);
      });
      return (await reads()) - before;
    };
    await onAllShards('DELETE FROM property');
    await onAllShards(seeding(33_334));
    const few = await rowsRead();
    await onAllShards(seeding(300_000));
    const many = await rowsRead();
    t.diagnostic(`${few} index reads with 100,002 rows, ${many} with 1,000,002`);
    assert.ok(few >= 33 && few < 60, String(few));
    assert.equal(many, few);
  },
);
