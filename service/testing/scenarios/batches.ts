import assert from 'node:assert/strict';
import { request } from 'node:http';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RowDataPacket } from 'mysql2/promise';
import { claim } from '../../../common/mysql-client/writes/once.ts';
import { API_PATH as PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { type ApiResponse, ask, sameResponse, statusesOf } from '../http.ts';
import { count, onReplicas, operator, primary, stack, webs, metric } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };

const send = (body: object, key: string, web = webs[0]): Promise<ApiResponse> =>
  ask(web.url, PATH, { method: 'POST', body, headers: { 'idempotency-key': key } });
const post = (address: string, key: string, web = webs[0]): Promise<ApiResponse> =>
  send({ address }, key, web);
const crowd = (what: string, count: number, web = webs[0]): Promise<ApiResponse>[] =>
  Array.from({ length: count }, (_, index) => post(what, `${what} ${index}`, web));
const statuses = (responses: readonly ApiResponse[]): readonly number[] => [
  ...new Set(statusesOf(responses)),
];

/** Reads from the metrics how many transactions and writes the first web process has sent. */
const sent = async () => ({
  transactions: await metric('holdfast_writes_per_transaction_count'),
  writes: await metric('holdfast_writes_per_transaction_sum'),
});

const BODIES: readonly object[] = [
  {
    address: `it's "12" \\ Street; -- \u0000\b\t\r\n\u001a %_ \u{1F3E0} e\u0301 \u00e9 \uFEFF ? ?`,
    suburb_name: '',
    property_type: null,
    price: 0,
  },
  {
    address: ' trailing  ',
    suburb_name: 'null',
    property_type: "'); DROP TABLE property; --",
    price: 0.01,
    bedrooms: 0,
    sold_time: '1000-01-01T00:00:00Z',
  },
  {
    address: '\u{1F3E0}'.repeat(127),
    suburb_name: '\u4e2d'.repeat(255),
    property_type: '\\"'.repeat(50),
    price: 9_999_999_999_999.99,
    land_size: 4_294_967_295,
    sold_time: '9999-12-31T23:59:59Z',
  },
  {
    address: '0',
    price: 0.1,
    bedrooms: 1,
    bathrooms: 2,
    carparks: 3,
    land_size: 4,
    sold_time: '2016-05-07T10:00:00+10:00',
    link: "https://example.com/o'b?x=[1]&y=%22",
  },
  { address: '{"a":[null,true]}', price: 1_234_567_890.1, bedrooms: null, link: null },
];

test(
  'concurrent POSTs share transactions, and store the same rows as individual POSTs',
  LIMIT,
  async () => {
    const alone: ApiResponse[] = [];
    for (const [index, body] of BODIES.entries()) alone.push(await send(body, `alone ${index}`));
    const begun = await sent();
    const responses = await Promise.all(
      Array.from({ length: 100 }, (_, index) => send(BODIES[index % 5] ?? {}, `many ${index}`)),
    );
    const ended = await sent();
    assert.deepEqual(statuses(responses), [201]);
    const transactions = ended.transactions - begun.transactions;
    assert.ok(transactions < 50, `${transactions} transactions`);
    assert.equal(ended.writes - begun.writes, 100);
    assert.equal(new Set(responses.map(({ headers }) => headers['location'])).size, 100);
    for (const [index, { headers, body }] of responses.entries()) {
      // The ETag is a hash of the stored row, so equal ETags show that batching stored the same
      // values.
      assert.equal(headers.etag, alone[index % 5]?.headers.etag);
      const read = await ask(webs[1].url, String(headers['location']));
      assert.deepEqual([read.status, read.body, read.headers.etag], [200, body, headers.etag]);
    }
  },
);

test(
  'POSTs that share an idempotency key are applied once, within one batch and across batches',
  LIMIT,
  async () => {
    const responses = await Promise.all(
      Array.from({ length: 80 }, (_, index) =>
        post('several', `several ${index % 10}`, webs[index % 20 < 10 ? 0 : 1]),
      ),
    );
    assert.deepEqual(statuses(responses), [201]);
    assert.equal(
      new Set(responses.map((response) => JSON.stringify(sameResponse(response)))).size,
      10,
    );
    assert.equal(await count('several'), 10);
  },
);

test(
  'a retried POST gets the response of its first attempt, even if the retry is batched with new writes',
  LIMIT,
  async () => {
    const first = await post('known', 'known');
    const begun = await sent();
    const fresh = crowd('fresh', 20);
    const replay = post('known', 'known');
    const other = post('unwanted', 'known');
    const more = crowd('fresher', 20);
    const twice = [post('either', 'either'), post('or', 'either')];
    assert.deepEqual(statuses(await Promise.all([...fresh, ...more])), [201]);
    assert.deepEqual(sameResponse(await replay), sameResponse(first));
    assert.equal((await other).status, 422, 'another body under the same key');
    assert.deepEqual(new Set(statuses(await Promise.all(twice))), new Set([201, 422]));
    const transactions = (await sent()).transactions - begun.transactions;
    assert.ok(transactions < 22, `${transactions} transactions`);
    const counts = await Promise.all(['fresh', 'fresher', 'known', 'unwanted'].map(count));
    assert.deepEqual(counts, [20, 20, 1, 0]);
    assert.equal((await count('either')) + (await count('or')), 1);
  },
);

test(
  "if another session stores a result under a POST's idempotency key while the POST is running, the POST returns that stored result",
  LIMIT,
  async () => {
    // A process's first insert looks up the table's key, which must not wait for the lock below.
    await post('unlocked', 'unlocked');
    using locker = await stack.connect(0, 'migration');
    const insertsWait = (expected: number): Promise<void> =>
      waitFor(`${expected} transactions to wait for the table`, async () => {
        const [rows] = await operator.query<RowDataPacket[]>('SHOW PROCESSLIST');
        // Count only INSERTs, because the change feed's queries also wait for the table.
        const waiting = rows.filter(
          ({ State, Info }) =>
            State === 'Waiting for table metadata lock' && String(Info).startsWith('INSERT'),
        );
        return waiting.length === expected;
      });
    const key = JSON.stringify(['client', 'POST', PATH, 'stolen']);
    const stolen = claim(key, [[['address', 'stolen']], null]);
    await locker.query('LOCK TABLES property WRITE');
    const before = crowd('ahead', 2);
    await insertsWait(2);
    const waiting = crowd('neighbour', 8);
    const known = post('stolen', 'stolen');
    await insertsWait(3);
    await primary.query(
      'INSERT INTO idempotency_key (key_hash, body_hash, result) VALUES (?, ?, ?)',
      [stolen.key, stolen.request, '{"status": 201, "id": 777777, "etag": null}'],
    );
    await locker.query('UNLOCK TABLES');
    assert.deepEqual(statuses(await Promise.all([...before, ...waiting])), [201]);
    assert.equal((await known).headers['location'], '/api/property/777777');
    assert.deepEqual([await count('neighbour'), await count('stolen')], [8, 0]);
  },
);

test(
  "when the API batches writes from several clients, one client's disconnect does not affect the other writes",
  LIMIT,
  async () => {
    await onReplicas('freeze');
    const first = crowd('hung', 1);
    const headers = { 'content-type': 'application/json' };
    const gone = request(`${webs[0].url}${PATH}`, { method: 'POST', headers });
    gone.on('error', () => undefined);
    gone.end(JSON.stringify({ address: 'gone' }));
    const neighbors = crowd('beside', 10);
    await sleep(400);
    gone.destroy();
    await sleep(100);
    await onReplicas('thaw');
    assert.deepEqual(statuses(await Promise.all([...first, ...neighbors])), [201]);
    assert.equal(await count('beside'), 10);
    assert.ok((await count('gone')) <= 1);
  },
);
