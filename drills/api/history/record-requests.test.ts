import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LoadResponse, LoadRequest } from '../load/client.ts';
import { endOf, invocationOf } from './record-requests.ts';

const STAMP = { op: 1, process: 'p', time: 5 };
const CONNECTION = { id: 1, openedMs: 0, localPort: 1, address: 'http://a' };
const BROKEN: LoadResponse = { kind: 'broken', reason: 'ECONNRESET', connection: CONNECTION };
const whole = (status: number, text = '', headers: object = {}): LoadResponse => ({
  kind: 'whole',
  status,
  text,
  headers: { ...headers },
  connection: CONNECTION,
});

test('the drill history records each HTTP request with all its parameters', () => {
  const noted = (request: LoadRequest) => {
    const { type, op, process, time, ...rest } = invocationOf('drill', STAMP, request);
    assert.deepEqual({ type, op, process, time }, { type: 'invoke', ...STAMP });
    return rest;
  };
  const path = '/api/property';
  const body = { address: 'drill 12', land_size: 3, sold_time: '1974' };
  assert.deepEqual(noted({ method: 'POST', path, body, headers: { 'idempotency-key': 'k' } }), {
    action: 'create',
    key: 'k',
    row: '12',
    value: 3,
    sold: '1974',
  });
  const shared = { ...body, address: 'drill 2' };
  assert.deepEqual(
    noted({ method: 'PUT', path: `${path}/7`, body: shared, headers: { 'if-match': '"x"' } }),
    { action: 'replace', id: 7, ifMatch: '"x"', row: '2', value: 3, sold: '1974' },
  );
  assert.deepEqual(noted({ method: 'DELETE', path: `${path}/7` }), { action: 'delete', id: 7 });
  const headers = { cookie: 'holdfast_seen=2.31.u.s', 'cache-control': 'no-cache' };
  assert.deepEqual(noted({ method: 'GET', path: `${path}/7`, headers }), {
    action: 'read',
    id: 7,
    seen: [2, 31],
    newest: true,
  });
  assert.deepEqual(noted({ method: 'GET', path: `${path}?start=20&limit=5` }), {
    action: 'page',
    start: 20,
    limit: 5,
  });
  assert.deepEqual(noted({ method: 'GET', path: `${path}?limit=5&after=abc` }), {
    action: 'page',
    after: 'abc',
    limit: 5,
  });
});

test("classifies a write's outcome as ok, fail or unknown", () => {
  const type = (response: LoadResponse) => endOf('drill', STAMP, 'replace', response).type;
  const outcomes = {
    200: 'ok',
    404: 'fail',
    412: 'fail',
    422: 'fail',
    500: 'unknown',
    502: 'unknown',
    503: 'unknown',
  };
  for (const [status, outcome] of Object.entries(outcomes)) {
    assert.equal(type(whole(Number(status), '{"id":7}')), outcome, status);
  }
  assert.equal(type(whole(200, 'half a bo')), 'unknown');
  assert.equal(type(BROKEN), 'unknown');
  assert.equal(type({ kind: 'broken', reason: 'ECONNREFUSED', connection: null }), 'fail');
  const cookie = { 'set-cookie': ['holdfast_seen=2.31.u.s; Path=/'] };
  assert.deepEqual(
    endOf('drill', STAMP, 'replace', whole(200, '{"id":7}', cookie)).position,
    [2, 31],
  );
});

test('records a read without a response as failed, and a 404 as a successful empty read', () => {
  const end = (response: LoadResponse) => endOf('drill', STAMP, 'read', response);
  assert.deepEqual(end(whole(404, '{}')), { type: 'ok', ...STAMP, status: 404, rows: [] });
  assert.deepEqual(end(BROKEN), { type: 'fail', ...STAMP, why: 'ECONNRESET' });
  assert.deepEqual(end(whole(503, '{}')), { type: 'fail', ...STAMP, status: 503 });
});

test('the drill history records a list response with its rows, next-page cursor and X-Freshness header', () => {
  const rows = [
    { id: 7, address: 'drill 12', land_size: 3 },
    { id: 8, address: 'drill 2', land_size: 4 },
    { id: 9, address: 'drilling 1', land_size: 5 },
  ];
  const link = '</api/property?limit=3&after=abc>; rel="next"';
  const headers = { 'x-freshness': 'edge-stale', link };
  assert.deepEqual(endOf('drill', STAMP, 'page', whole(200, JSON.stringify(rows), headers)), {
    type: 'ok',
    ...STAMP,
    status: 200,
    fresh: 'edge-stale',
    rows: [
      [7, '12', 3],
      [8, '2', 4],
      [9, null, 5],
    ],
    next: 'abc',
  });
});
