import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { RowDataPacket } from 'mysql2/promise';
import { EPOCH_TABLE, OLD_EPOCH_TABLE } from '../common/names.ts';
import { waitFor } from '../drills/harness/wait.ts';
import { lazy } from '../testing/fixtures/lazy.ts';
import { type TestWeb, startStack } from '../testing/fixtures/service/stack.ts';
import { value } from '../testing/harness/replication.ts';
import { type StoredValues, resource } from './property/fields-and-order.ts';
import { ask, sameResponse } from './testing/http.ts';

/** The tables and procedures that version 0.1.0 made. */
const OLD = readFileSync(join(import.meta.dirname, 'testing/version-0.1.0.sql'), 'utf8');
const MIGRATIONS = [
  '0001-tables',
  '0002-procedures',
  '0003-batches',
  '0004-places',
  '0005-batches-at-once',
];
const LIMIT = { timeout: 60_000 };
const PATH = '/api/property';
let web: TestWeb;

/** Hashes a request the way version 0.1.0 does. */
const sha256 = (parts: readonly unknown[]): Buffer =>
  hash('sha256', JSON.stringify(parts), 'buffer');
/**
 * Returns a request body with every field set, so that its hash is the same in all releases.
 * Release 0.1.0 also hashed omitted fields, as nulls.
 */
const bodyOf = (address: string): object => ({
  address,
  suburb_name: 'Paddington',
  property_type: 'house',
  bedrooms: 3,
  bathrooms: 2,
  carparks: 1,
  land_size: 450,
  price: 1_250_000.5,
  sold_time: '2016-05-07T00:00:00Z',
  link: 'https://example.com/',
});
const values = (address: string): StoredValues => resource.validate(bodyOf(address));
const claimOf = (address: string): readonly Buffer[] => [
  sha256(['client', 'POST', PATH, address]),
  sha256([Object.entries(values(address)), null]),
];

/** Creates a property through the stored procedure of version 0.1.0, and returns its result. */
async function oldPost(address: string): Promise<{
  readonly status: number;
  readonly id: number;
  readonly etag: string;
  readonly replay: number;
}> {
  const parameters = [...claimOf(address), ...Object.values(values(address))];
  const [sets] = await old.query<RowDataPacket[][]>('CALL create_property_v1(?)', [parameters]);
  return sets[0]?.[0] as never;
}
const post = (address: string): ReturnType<typeof ask> =>
  ask(web.url, PATH, {
    method: 'POST',
    body: bodyOf(address),
    headers: { 'idempotency-key': address },
  });
const count = (address: string): Promise<number> =>
  value(old, 'SELECT COUNT(*) FROM property WHERE address = ?', [address]);

const stack = await startStack();
after(stack.stop);
const operator = await stack.connect(0, 'operator');
// Newer operators replace the old epoch table with this view (operator/mysql/epoch-row.ts).
await operator.query(
  `CREATE SQL SECURITY INVOKER VIEW ${OLD_EPOCH_TABLE} AS SELECT * FROM ${EPOCH_TABLE}`,
);
operator.destroy();
const owner = await stack.connect(0, 'migration');
await owner.query(`CREATE TABLE migration (
    name VARCHAR(100) CHARACTER SET ascii NOT NULL PRIMARY KEY,
    executed_at DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP)`);
await owner.query('INSERT INTO migration (name) VALUES ?', [MIGRATIONS.map((name) => [name])]);
for (const statement of OLD.split(/;\n\n(?=CREATE|INSERT)/)) await owner.query(statement);
owner.destroy();
const old = await stack.connect(0, 'service');

const upgrade = lazy(async () => {
  web = await stack.startWeb('web-0');
  await waitFor('the migrations', async () => {
    const sql = "SELECT 1 FROM migration WHERE name = 'from-0.1.0'";
    return (await old.query<RowDataPacket[]>(sql))[0].length === 1;
  });
});

test('upgrades the data of holdfast 0.1.0 while 0.1.0 processes keep writing', LIMIT, async () => {
  const first = await oldPost('before');
  assert.deepEqual([first.status, first.replay], [201, 0]);
  await upgrade();

  const before = await post('before');
  assert.deepEqual(
    [before.status, before.headers['location'], before.headers.etag],
    [201, `${PATH}/${first.id}`, `"${first.etag.toLowerCase()}"`],
  );

  const during = await oldPost('during');
  assert.equal((await post('during')).headers['location'], `${PATH}/${during.id}`);

  const after = await post('after');
  const replay = await oldPost('after');
  assert.deepEqual(
    [`${PATH}/${replay.id}`, `"${replay.etag.toLowerCase()}"`, replay.status, replay.replay],
    [after.headers['location'], after.headers.etag, 201, 1],
  );
  for (const address of ['before', 'during', 'after']) assert.equal(await count(address), 1);
});

const NULLS =
  '["suburb_name",null],["property_type",null],["bedrooms",null],["bathrooms",null],' +
  '["carparks",null],["land_size",null],["price",null],["sold_time",null],["link",null]';
const NINE_NULLS = Array.from({ length: 9 }, () => null);
const send = (method: string, path: string, key: string, address: string): ReturnType<typeof ask> =>
  ask(web.url, path, { method, body: { address }, headers: { 'idempotency-key': key } });

test(
  'recognizes the retry of a POST or PUT first handled by holdfast 0.1.0, whose request hashes include null fields',
  LIMIT,
  async () => {
    await upgrade();
    const [[created]] = await old.query<RowDataPacket[][]>('CALL create_property_v1(?)', [
      [
        sha256(['client', 'POST', PATH, '42']),
        hash('sha256', `[[["address","1 Main Street"],${NULLS}],null]`, 'buffer'),
        '1 Main Street',
        ...NINE_NULLS,
      ],
    ]);
    const path = `${PATH}/${String(created?.[0]?.['id'])}`;
    const replayed = await send('POST', PATH, '42', '1 Main Street');
    assert.deepEqual([replayed.status, replayed.headers['location']], [201, path]);
    assert.equal(await count('1 Main Street'), 1);
    assert.equal((await send('POST', PATH, '42', '2 Main Street')).status, 422);
    assert.equal(await count('2 Main Street'), 0);

    await old.query('CALL replace_property_v1(?)', [
      [
        sha256(['client', 'PUT', path, '43']),
        hash('sha256', `[[["address","3 Main Street"],${NULLS}],{}]`, 'buffer'),
        created?.[0]?.['id'],
        '*',
        '',
        '3 Main Street',
        ...NINE_NULLS,
      ],
    ]);
    assert.equal((await send('PUT', path, '44', '4 Main Street')).status, 200);
    assert.equal((await send('PUT', path, '43', '3 Main Street')).status, 200);
    assert.deepEqual([await count('3 Main Street'), await count('4 Main Street')], [0, 1]);
  },
);

test(
  'the request hash stored with an idempotency key omits null fields, as in holdfast 0.2.0, and a retry gets the original response',
  LIMIT,
  async () => {
    await upgrade();
    const first = await send('POST', PATH, '45', '5 Main Street');
    const sql = 'SELECT body_hash FROM idempotency_key WHERE key_hash = ?';
    assert.deepEqual(
      await value(old, sql, [sha256(['client', 'POST', PATH, '45'])]),
      hash('sha256', '[[["address","5 Main Street"]],null]', 'buffer'),
    );
    assert.deepEqual(
      sameResponse(await send('POST', PATH, '45', '5 Main Street')),
      sameResponse(first),
    );
  },
);

test(
  'holdfast 0.1.0 and this release each recognize a quoted idempotency key that the other has stored',
  LIMIT,
  async () => {
    await upgrade();
    // Earlier releases treated 47 and "47" as different keys, so each has its own result.
    for (const key of ['"46"', '47', '"47"']) {
      const { id } = await oldPost(key);
      assert.equal((await post(key)).headers['location'], `${PATH}/${id}`, key);
      assert.equal(await count(key), 1);
    }
    const created = await post('"48"');
    assert.equal(`${PATH}/${(await oldPost('"48"')).id}`, created.headers['location']);
    assert.equal(await count('"48"'), 1);
  },
);
