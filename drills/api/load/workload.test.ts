import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadResponse } from './client.ts';
import { connection } from './testing.ts';
import { Workload, type PlannedRequest } from './workload.ts';

const respond = (status: number, headers: object = {}): LoadResponse => ({
  kind: 'whole',
  status,
  headers: { ...headers },
  text: '{"id":7}',
  connection: connection(1, 0),
});
const broken: LoadResponse = { kind: 'broken', reason: 'ECONNRESET', connection: null };
const sent = ({ request: { method, path } }: PlannedRequest): string => `${method} ${path}`;

/** Creates a workload whose random numbers the test controls through `dice.at`. */
function workload(): { readonly load: Workload; readonly dice: { at: number } } {
  const dice = { at: 0.99 };
  return { load: new Workload('drill', () => dice.at), dice };
}

test('each row that the workload creates has a unique value, and sorts before the rows created earlier', () => {
  const { load } = workload();
  const [first, second] = [load.write(), load.write()].map(({ request }) => request.body);
  const plain = { suburb_name: 'Drill', property_type: 'House', price: 100_000 };
  assert.deepEqual(first, {
    ...plain,
    address: 'drill 1',
    land_size: 2,
    sold_time: '1974-12-31T23:59:59+00:00',
  });
  assert.deepEqual(second, {
    ...plain,
    address: 'drill 2',
    land_size: 4,
    sold_time: '1974-12-31T23:59:58+00:00',
  });
});

test('only one writer at a time updates a row, and the row is not updated again after an update gets no response', () => {
  const { load, dice } = workload();
  load.onResponse('writer-0', load.write(), respond(201));
  dice.at = 0.2;
  const replacement = load.write();
  assert.equal(sent(replacement), 'PUT /api/property/7');
  assert.equal(sent(load.write()), 'POST /api/property');
  load.onResponse('writer-0', replacement, respond(200));
  const again = load.write();
  assert.equal(sent(again), 'PUT /api/property/7');
  load.onResponse('writer-0', again, broken);
  assert.equal(sent(load.write()), 'POST /api/property');
});

test("the workload's reads send the read-your-writes cookie of the last write, and never request a deleted row", () => {
  const { load, dice } = workload();
  load.onResponse(
    'writer-0',
    load.write(),
    respond(201, { 'set-cookie': ['holdfast_seen=x; Path=/'] }),
  );
  dice.at = 0.01;
  const read = load.read();
  assert.deepEqual(
    [sent(read), read.request.headers],
    ['GET /api/property/7', { cookie: 'holdfast_seen=x' }],
  );
  assert.equal(sent(load.write()), 'DELETE /api/property/7');
  assert.equal(sent(load.read()), 'GET /api/property?start=0&limit=1');
});

test('if a write to a contended row gets no response, the workload makes up to three attempts with the same idempotency key', () => {
  const { load } = workload();
  const write = load.contend('contender-0');
  for (const isRepeated of [true, true, false]) {
    load.onResponse('contender-0', write, broken);
    assert.equal(load.contend('contender-0') === write, isRepeated);
  }
});
