import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { ResultSetHeader } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { type ApiResponse, ask, sameResponse } from '../../service/testing/http.ts';
import { startStack } from '../../service/testing/servers.ts';
import { value } from '../../testing/harness/replication.ts';

/** The tables of release 0.1.0, and a stub of one of its procedures. */
const SCHEMA = readFileSync(join(import.meta.dirname, 'testing/service-schema.sql'), 'utf8');
const MIGRATIONS = [
  '0001-tables',
  '0002-procedures',
  '0003-batches',
  '0004-places',
  '0005-batches-at-once',
];
const LIMIT = { timeout: 60_000 };
const PATH = '/api/property';
const NULLS =
  '["suburb_name",null],["property_type",null],["bedrooms",null],["bathrooms",null],' +
  '["carparks",null],["land_size",null],["price",null],["sold_time",null],["link",null]';

const sha256 = (text: string): Buffer => hash('sha256', text, 'buffer');
const keyHash = (method: string, path: string, key: string): Buffer =>
  sha256(JSON.stringify(['client', method, path, key]));

const stack = await startStack();
after(stack.stop);
const owner = await stack.connect(0, 'migration');
await owner.query(`CREATE TABLE migration (
    name VARCHAR(100) CHARACTER SET ascii NOT NULL PRIMARY KEY,
    executed_at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP)`);
await owner.query('INSERT INTO migration (name) VALUES ?', [MIGRATIONS.map((name) => [name])]);
for (const statement of SCHEMA.split(/;\n\n(?=CREATE|INSERT)/)) await owner.query(statement);

/**
 * Stores a row and the idempotency key of the request that wrote it, as 0.1.0 did.
 * @returns the row's path and ETag
 */
async function store(method: 'POST' | 'PUT', key: string, address: string) {
  const [{ insertId: id }] = await owner.query<ResultSetHeader>(
    'INSERT INTO property (address) VALUES (?)',
    [address],
  );
  const path = `${PATH}/${id}`;
  const [target, preconditions, status] = method === 'POST' ? [PATH, null, 201] : [path, '{}', 200];
  const request = `[[["address","${address}"],${NULLS}],${preconditions}]`;
  await owner.query(
    `INSERT INTO idempotency_key (key_hash, body_hash, status, property_id, etag)
    SELECT ?, ?, ?, id, etag FROM property WHERE id = ?`,
    [keyHash(method, target, key), sha256(request), status, id],
  );
  const etag = await value<string>(owner, 'SELECT HEX(etag) FROM property WHERE id = ?', [id]);
  return { key, address, path, etag: `"${etag.toLowerCase()}"` };
}

const posted = await store('POST', '42', '1 Main Street');
const put = await store('PUT', '43', '3 Main Street');
// Up to 0.2.0, 47 and "47" were different keys, so each has its own result.
const quoted = [
  await store('POST', '"46"', '6 Main Street'),
  await store('POST', '47', '7 Main Street'),
  await store('POST', '"47"', '8 Main Street'),
];

const web = await stack.startWeb('web-0');
await waitFor('the migrations', async () => {
  return (await value(owner, "SELECT COUNT(*) FROM migration WHERE name = 'from-0.1.0'")) === 1;
});

const send = (method: string, path: string, key: string, address: string): Promise<ApiResponse> =>
  ask(web.url, path, { method, body: { address }, headers: { 'idempotency-key': key } });
const count = (address: string): Promise<number> =>
  value(owner, 'SELECT COUNT(*) FROM property WHERE address = ?', [address]);

test(
  'the retry of a POST that 0.1.0 has stored gets its result, quoted or not',
  LIMIT,
  async () => {
    for (const { key, address, path, etag } of [posted, ...quoted]) {
      const { status, headers } = await send('POST', PATH, key, address);
      assert.deepEqual([status, headers['location'], headers.etag], [201, path, etag], key);
      assert.equal(await count(address), 1);
    }
    assert.equal((await send('POST', PATH, posted.key, '2 Main Street')).status, 422);
    assert.equal(await count('2 Main Street'), 0);
  },
);

test('the retry of a PUT that 0.1.0 has stored is not applied again', LIMIT, async () => {
  assert.equal((await send('PUT', put.path, '44', '4 Main Street')).status, 200);
  assert.equal((await send('PUT', put.path, put.key, put.address)).status, 200);
  assert.deepEqual([await count(put.address), await count('4 Main Street')], [0, 1]);
});

test('a new key is stored with its quotes, and its fingerprint omits nulls', LIMIT, async () => {
  for (const key of ['45', '"48"']) {
    const first = await send('POST', PATH, key, '5 Main Street');
    const sql = 'SELECT body_hash FROM idempotency_key WHERE key_hash = ?';
    assert.deepEqual(
      await value(owner, sql, [keyHash('POST', PATH, key)]),
      sha256('[[["address","5 Main Street"]],null]'),
    );
    const retry = await send('POST', PATH, key, '5 Main Street');
    assert.deepEqual(sameResponse(retry), sameResponse(first));
  }
});

test('the migration drops the procedures of 0.1.0', LIMIT, async () => {
  await assert.rejects(owner.query('CALL create_property_v1()'), /create_property_v1 does not/);
});
