import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { API_PATH as PATH } from '../../../common/names.ts';
import { value } from '../../../testing/harness/replication.ts';
import { type ApiResponse, type Ask, ask, sameResponse, statusesOf } from '../http.ts';
import { count, post, primary, stack, webs } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };
const NONE = `${PATH}/999999999`;
const WAITED = { 'x-waited': '0.000' };
const STALE = { 'if-match': '"00000000000000000000000000000000"' };

const put = (path: string, address: string, headers: Ask['headers'] = {}): Promise<ApiResponse> =>
  ask(webs[0].url, path, { method: 'PUT', body: { address }, headers });
const remove = (path: string, headers: Ask['headers'] = {}): Promise<ApiResponse> =>
  ask(webs[0].url, path, { method: 'DELETE', headers });
const pathOf = ({ headers }: ApiResponse): string => String(headers['location']);
const executed = (): Promise<string> => value<string>(primary, 'SELECT @@global.gtid_executed');

test(
  'reusing an idempotency key with a different body gets 422, but formatting differences are ignored',
  LIMIT,
  async () => {
    const headers = { 'idempotency-key': 'key-2' };
    const first = await post('mine', headers);
    const other = await post('theirs', headers);
    assert.deepEqual([other.status, other.headers['set-cookie']], [422, undefined]);
    assert.equal(await count('theirs'), 0);
    const body = '{ "price": null,\n "address": "mine" }';
    const blanks = await ask(webs[0].url, PATH, { method: 'POST', body, headers });
    assert.deepEqual(sameResponse(blanks), sameResponse(first));
  },
);

test(
  'the stored request hash ignores omitted fields, so a retry still matches after a deployment adds an optional field',
  LIMIT,
  async () => {
    await post('updated', { 'idempotency-key': 'key-3' });
    // The stored request hash excludes omitted fields, so a new optional field would not change it.
    const fingerprint = '[[["address","updated"]],null]';
    const keys = 'SELECT COUNT(*) FROM idempotency_key WHERE body_hash = UNHEX(SHA2(?, 256))';
    assert.equal(await value<number>(primary, keys, [fingerprint]), 1);
  },
);

test(
  'key-theft: two requests are separate writes if they differ in the letter case of the idempotency key, the sender of the key (client or nginx), the method or the path',
  LIMIT,
  async () => {
    const id = 'ab'.repeat(16);
    const results = [
      await post('theft', { 'idempotency-key': id }),
      await post('theft', { 'idempotency-key': id.toUpperCase() }),
      await post('theft', { 'x-request-id': id, ...WAITED }),
      // Without X-Waited, the request did not come through nginx, so its ID is not used as a key.
      await post('theft', { 'x-request-id': id }),
      await post('theft', { 'x-request-id': id }),
    ];
    assert.deepEqual(statusesOf(results), [201, 201, 201, 201, 201]);
    assert.equal(new Set(results.map(pathOf)).size, 5);
    const [path = ''] = results.map(pathOf);
    assert.equal((await put(path, 'theft', { 'idempotency-key': id })).status, 200);
  },
);

test('an Idempotency-Key must be 1 to 255 printable ASCII characters', LIMIT, async () => {
  assert.equal((await post('key', { 'idempotency-key': 'k'.repeat(255) })).status, 201);
  for (const key of ['', 'k'.repeat(256), 'k\u00e9y', 'k\ty'])
    assert.equal((await post('bad key', { 'idempotency-key': key })).status, 400, key);
  assert.equal(await count('bad key'), 0);
});

test(
  "nginx's request ID serves as the idempotency key, unless the client sends an Idempotency-Key",
  LIMIT,
  async () => {
    const nginx = { 'x-request-id': 'cd'.repeat(16), ...WAITED };
    const first = await post('named', nginx);
    const again = await post('named', { ...nginx, 'x-waited': '1.234' }, webs[1]);
    assert.deepEqual(sameResponse(again), sameResponse(first));
    assert.equal(await count('named'), 1);
    await post('named', { ...nginx, 'idempotency-key': 'own' });
    assert.equal(await count('named'), 2);
  },
);

test(
  'a retry with the same idempotency key gets its original 404, 412 or 204, even after the row has changed',
  LIMIT,
  async () => {
    const path = pathOf(await post('short-lived'));
    const stale = (): Promise<ApiResponse> =>
      put(path, 'new', { 'idempotency-key': 'stale', ...STALE });
    const replace = (): Promise<ApiResponse> => put(path, 'new', { 'idempotency-key': 'put' });
    const drop = (key: string): Promise<ApiResponse> => remove(path, { 'idempotency-key': key });
    const all = async (): Promise<readonly unknown[]> => {
      const results = [await stale(), await replace(), await drop('delete'), await drop('late')];
      return results.map(sameResponse);
    };
    const first = await all();
    assert.deepEqual(
      first.map((response) => (response as readonly number[])[0]),
      [412, 200, 204, 404],
    );
    const id = Number(path.split('/').at(-1));
    await primary.query("INSERT INTO property (id, address) VALUES (?, 'back again')", [id]);
    assert.deepEqual(await all(), first);
    assert.equal(await count('back again'), 1);
  },
);

test(
  'no-op-acks, replay-acks: the API commits a transaction before responding to any write request, even a retry or a request that changes nothing',
  LIMIT,
  async () => {
    const key = { 'idempotency-key': 'commits' };
    const path = pathOf(await post('unchanged', key));
    const writes: readonly (readonly [string, () => Promise<ApiResponse>, number])[] = [
      ['a replay', () => post('unchanged', key), 201],
      ['another body', () => post('changed', key), 422],
      ['a PUT that changes nothing', () => put(path, 'unchanged'), 200],
      ['412', () => put(path, 'x', STALE), 412],
      ['404', () => remove(NONE), 404],
    ];
    for (const [what, write, status] of writes) {
      const before = await executed();
      assert.equal((await write()).status, status, what);
      assert.notEqual(await executed(), before, what);
    }
  },
);

test('a purged idempotency key is treated as new', LIMIT, async () => {
  await post('twice', { 'idempotency-key': 'purged' });
  await primary.query('DELETE FROM idempotency_key');
  await post('twice', { 'idempotency-key': 'purged' });
  assert.equal(await count('twice'), 2);
});

test(
  'after the preceding writes and retries, both replicas have the same rows as the primary',
  LIMIT,
  async () => {
    await post('seen');
    const wanted = await executed();
    const checksum = 'CHECKSUM TABLE property, idempotency_key';
    const [expected] = await primary.query<RowDataPacket[]>(checksum);
    for (const index of [1, 2]) {
      using replica = await stack.connect(index, 'operator');
      await replica.query('SELECT WAIT_FOR_EXECUTED_GTID_SET(?, 10)', [wanted]);
      assert.deepEqual((await replica.query<RowDataPacket[]>(checksum))[0], expected);
    }
  },
);

const keyed = (address: string, key: string, web = webs[0]): Promise<ApiResponse> =>
  post(address, { 'idempotency-key': key }, web);

test('a quoted Idempotency-Key and its unquoted form are one key', LIMIT, async () => {
  for (const [first, second] of [
    ['"q1"', 'q1'],
    ['q2', '"q2"'],
    [String.raw`"q\\3"`, String.raw`q\3`],
  ] as const) {
    const created = await keyed(first, first);
    assert.equal(created.status, 201, created.body);
    for (const key of [second, first]) {
      assert.deepEqual(sameResponse(await keyed(first, key)), sameResponse(created));
      assert.equal((await keyed('another body', key)).status, 422);
    }
    const statuses = [];
    for (const key of [first, second])
      statuses.push((await remove(pathOf(created), { 'idempotency-key': key })).status);
    assert.deepEqual([...statuses, await count(first)], [204, 204, 0]);
  }
});

test(
  'concurrent requests with the quoted and unquoted form of one Idempotency-Key write once',
  LIMIT,
  async () => {
    const race = async (_: unknown, index: number): Promise<void> => {
      const key = `race ${index}`;
      const responses = await Promise.all(
        webs.flatMap((web) => [keyed(key, `"${key}"`, web), keyed(key, key, web)]),
      );
      assert.deepEqual(statusesOf(responses), [201, 201, 201, 201]);
      assert.equal(new Set(responses.map(pathOf)).size, 1);
      assert.equal(await count(key), 1);
    };
    await Promise.all(Array.from({ length: 20 }, race));
  },
);

test(
  'a trailing slash and the parameter _ do not make a request a different one',
  LIMIT,
  async () => {
    const headers = { 'idempotency-key': 'spellings' };
    const send = async (method: string, path: string, body?: object): Promise<ApiResponse> => {
      const request = { method, headers, ...(body && { body }) };
      const first = await ask(webs[0].url, `${path}/`, request);
      for (const suffix of ['', '?_=123', '/?_=124']) {
        const again = await ask(webs[1].url, path + suffix, request);
        assert.deepEqual(sameResponse(again), sameResponse(first), `${method} ${suffix}`);
      }
      return first;
    };
    const created = await send('POST', PATH, { address: 'spellings' });
    assert.equal(await count('spellings'), 1);
    const path = pathOf(created);
    const replaced = await send('PUT', path, { address: 'spellings', price: 1 });
    Object.assign(headers, { 'cache-control': 'no-cache' });
    const reads = [await send('GET', path), await send('GET', PATH), await send('HEAD', path)];
    const responses = [created, replaced, ...reads, await send('DELETE', path)];
    assert.deepEqual(statusesOf(responses), [201, 200, 200, 200, 200, 204]);
  },
);
