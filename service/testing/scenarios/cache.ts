import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import type { Client, Primary } from '../../../common/mysql-client/index.ts';
import { clientOf } from '../../../common/mysql-client/testing/client.ts';
import { API_PATH } from '../../../common/names.ts';
import { randomFrom } from '../../../common/values/random.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { changeSources, openGaps, readFeed } from '../../cache/feed-table.ts';
import { type ApiResponse, type Ask, ask, cookieOf } from '../http.ts';
import { onReplicas, primary, stack, webs, metric, delayReplicas } from '../shared-stack.ts';

// Tests when a client sees its own and other clients' writes, using real servers and two API
// processes.

const LIMIT = { timeout: 120_000 };
const ROWS = 60;
const TIMES = [null, ...[1, 2, 3, 4].map((day) => `2016-05-0${day}T00:00:00Z`)];
const [{ url }, { url: other }] = webs;

interface Row {
  readonly id: number;
  readonly price: number | null;
}

/** Sends a write, and returns the response with its read-your-writes cookie. */
async function write(
  method: string,
  path: string,
  values: object = {},
  to = url,
): Promise<ApiResponse & { readonly cookie: string }> {
  const body = { address: 'x', price: 1, ...values };
  const response = await ask(to, path, method === 'DELETE' ? { method } : { method, body });
  assert.ok(response.status < 300, response.body);
  return { ...response, cookie: cookieOf(response) };
}

/** Reads all rows directly from MySQL, in list order. */
async function listed(): Promise<readonly Row[]> {
  const [rows] = await primary.query<RowDataPacket[]>(
    'SELECT id, price FROM property ORDER BY sold_time, id',
  );
  return rows.map(({ id, price }) => ({ id: Number(id), price: price && Number(price) }));
}

/** Fetches a list page, and returns its rows and the path of the next page. */
async function page(
  from: string,
  path: string,
  headers: Ask['headers'] = {},
): Promise<{ readonly rows: readonly Row[]; readonly next: string }> {
  const response = await ask(from, path, { headers });
  assert.deepEqual([response.status, response.headers['x-freshness']], [200, undefined]);
  const rows = (response.json() as readonly Row[]).map(({ id, price }) => ({ id, price }));
  return { rows, next: String(/^<([^>]+)>/.exec(String(response.headers['link']))?.[1]) };
}

const priceOf = async (from: string, id: number): Promise<number | null> =>
  ((await ask(from, `${API_PATH}/${id}`)).json() as Row).price;
/** Adds a property with the price 1. */
const create = async (): Promise<number> => ((await write('POST', API_PATH)).json() as Row).id;

test(
  'a client immediately sees each of its writes in every list page, through either API process',
  LIMIT,
  async () => {
    for (let row = 0; row < ROWS; row += 1)
      await write('POST', API_PATH, { sold_time: TIMES[row % TIMES.length] });
    const random = randomFrom(2026);
    const oneOf = <T>(list: readonly T[]): T => list[Math.floor(random() * list.length)] as T;
    const cursors: { path: string; behind: number }[] = [];
    for (const start of [0, 10, 30]) {
      const { rows, next } = await page(url, `${API_PATH}?start=${start}&limit=10`);
      cursors.push({ path: next, behind: rows.at(-1)?.id ?? 0 });
    }
    // Never modify the rows that the cursors point at.
    const fixed = new Set(cursors.map(({ behind }) => behind));
    const hits = await metric('holdfast_cache_hits_total', webs);
    const rounds = 150;
    for (let round = 0; round < rounds; round += 1) {
      const path = `${API_PATH}/${oneOf((await listed()).filter((row) => !fixed.has(row.id))).id}`;
      const values = { price: round, sold_time: oneOf(TIMES) };
      const { url: writer } = oneOf(webs);
      const kind = random();
      const { cookie } = await (kind < 0.4
        ? write('POST', API_PATH, values, writer)
        : write(kind < 0.8 ? 'PUT' : 'DELETE', path, values, writer));
      const list = await listed();
      const pages = [
        ...[0, 10, 20, 40].map((from) => ({ path: `${API_PATH}?start=${from}&limit=10`, from })),
        ...cursors.map(({ path: next, behind }) => ({
          path: next,
          from: list.findIndex(({ id }) => id === behind) + 1,
        })),
      ];
      for (const web of webs) {
        for (const { path: target, from } of pages) {
          const { rows } = await page(web.url, target, { cookie });
          assert.deepEqual(rows, list.slice(from, from + 10), `round ${round}, ${target}`);
        }
      }
    }
    const part = ((await metric('holdfast_cache_hits_total', webs)) - hits) / (rounds * 2 * 7);
    assert.ok(part > 0.5, `only ${(part * 100).toFixed(0)} % of the pages came from the cache`);
  },
);

test(
  'other clients see a write eventually, or immediately with Cache-Control: no-cache',
  LIMIT,
  async () => {
    const id = await create();
    const path = `${API_PATH}/${id}`;
    assert.equal(await priceOf(other, id), 1);
    for (let price = 2; price < 12; price += 1) {
      await write('PUT', path, { price });
      const newest = await ask(other, path, { headers: { 'cache-control': 'no-cache' } });
      const shown = [(newest.json() as Row).price, newest.headers['x-freshness']];
      assert.deepEqual(shown, [price, undefined]);
    }
    await write('PUT', path, { price: 20 });
    const isShown = async (): Promise<boolean> => (await priceOf(other, id)) === 20;
    await waitFor('the other process to show it', isShown);
  },
);

test(
  'a direct SQL update invalidates the cache when its long-running transaction commits',
  LIMIT,
  async () => {
    const id = await create();
    const session = await stack.connect(0, 'migration');
    await session.query('START TRANSACTION');
    await session.query('UPDATE property SET price = 77 WHERE id = ?', [id]);
    const end = Date.now() + 7000;
    while (Date.now() < end) {
      await create();
      assert.equal(await priceOf(other, id), 1);
      await sleep(100);
    }
    await session.query('COMMIT');
    await session.end();
    for (const one of [url, other])
      await waitFor('the change to be seen', async () => (await priceOf(one, id)) === 77);
  },
);

function openClient(t: TestContext): Client {
  const db = clientOf(stack.mysql.members);
  t.after(() => db.close());
  return db;
}

/** Finds the primary through the MySQL client, as the change feed does. */
const findPrimary = (t: TestContext): Promise<Primary> =>
  openClient(t).topology.waitForPrimary(AbortSignal.timeout(5000));

test(
  "the change feed's latest position includes a commit that still waits for a replica's acknowledgment",
  LIMIT,
  async (t) => {
    const found = await findPrimary(t);
    await onReplicas('freeze');
    t.after(() => onReplicas('thaw'));
    // This commit hangs, because the frozen replicas cannot acknowledge it.
    const written = write('POST', API_PATH);
    await waitFor('the commit', async () => {
      const { after, latest } = await readFeed(found, []);
      return latest.n === after.n + 1;
    });
    await onReplicas('thaw');
    await written;
    const { after, latest } = await readFeed(found, []);
    assert.deepEqual(latest, after);
  },
);

test('the change feed checks at most 500 sequence number gaps per query', LIMIT, async (t) => {
  const found = await findPrimary(t);
  const gaps = Array.from({ length: 20_000 }, (_, index) => {
    const number = 1_000_000 + index * 2;
    return { from: number, to: number, since: 0 };
  });
  for (const source of changeSources([]))
    assert.equal((await openGaps(found, source, gaps)).length, 19_500);
});

test('reads fall back to the primary while the replicas lag', LIMIT, async (t) => {
  const path = `${API_PATH}/${await create()}`;
  const before = await metric('holdfast_cache_fills_total{source="primary"}', webs);
  await delayReplicas(t);
  const { cookie } = await write('PUT', path, { price: 5 });
  const { body, headers } = await ask(other, path, { headers: { cookie } });
  assert.deepEqual([(JSON.parse(body) as Row).price, headers['x-freshness']], [5, undefined]);
  assert.ok((await metric('holdfast_cache_fills_total{source="primary"}', webs)) > before);
});

test(
  "a read that must see an earlier write skips checking the replica's position if the replica is already known to have that write",
  LIMIT,
  async (t) => {
    const client = openClient(t);
    const { position } = await client.insert('property', { address: 'early' });
    // Use FOUND_ROWS() to detect whether the client checked the replica's position just before this
    // query. The value is 1 after that one-row check. Without the check, the value is 2, left by
    // the previous run of this two-row query.
    const sql = 'SELECT FOUND_ROWS() AS earlier UNION ALL SELECT 0';
    await waitFor('a read without the question', async () => {
      const { rows, source } = await client.reader.upTo(position, { sql, values: [] });
      return source === 'replica' && rows[0]?.['earlier'] === 2;
    });
    await delayReplicas(t);
    await client.insert('property', { address: 'not applied' });
    // Read twice per replica, to verify that a failed position check is not cached as a success.
    for (let turn = 0; turn < 4; turn += 1) {
      const rows = await client.read("SELECT address FROM property WHERE address = 'not applied'");
      assert.deepEqual(rows, [{ address: 'not applied' }]);
    }
  },
);

test('reads and writes succeed while Redis hangs', LIMIT, async (t) => {
  const master = await stack.redis.master();
  await master.freeze();
  t.after(master.thaw);
  for (let round = 0; round < 50; round += 1) {
    const { cookie } = await write('POST', API_PATH, { price: round });
    const read = await ask(other, `${API_PATH}?start=${round}`, { headers: { cookie } });
    assert.equal(read.status, 200);
  }
});
