import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NginxTtl, Recent } from './response-cache.ts';

test('the response cache evicts its oldest entries when it exceeds its size limit', () => {
  const recent = new Recent<string>(1000, (text) => text.length);
  const kept = (...names: readonly string[]): readonly (string | undefined)[] =>
    names.map((name) => recent.get(name)?.slice(0, 1));
  for (const name of ['a', 'b', 'c']) recent.keep(name, name.repeat(120));
  recent.keep('a', 'A'.repeat(120));
  recent.keep('d', 'd'.repeat(120));
  assert.deepEqual(kept('a', 'b', 'c', 'd'), ['A', undefined, 'c', 'd']);
  recent.keep('e', 'e'.repeat(400));
  assert.deepEqual(kept('a', 'c', 'd', 'e'), [undefined, undefined, 'd', 'e']);
  recent.keep('e', 'e'.repeat(2000));
  assert.deepEqual(kept('d', 'e'), [undefined, undefined], 'more than there is room for');
});

const UNTIL = '@1765951200';
const requestFor = (url: string, until?: string) => ({
  url,
  headers: { host: 'edge', ...(until !== undefined && { 'x-edge-until': until }) },
});
const countCacheable = (ttl: NginxTtl, page: string, times: readonly number[]): number =>
  times.filter((now) => ttl.until(requestFor(page, UNTIL), 200, now) === UNTIL).length;
const same = (count: number, now: number): readonly number[] =>
  Array.from({ length: count }, () => now);

test('lets nginx cache at most eight responses per URL in each 50 ms window', () => {
  const ttl = new NginxTtl();
  assert.equal(countCacheable(ttl, '/a', same(1000, 100)), 8);
  assert.equal(countCacheable(ttl, '/a', [149, 149.9]), 0);
  assert.equal(countCacheable(ttl, '/b', [149, 149.9]), 2, 'another page');
  assert.equal(countCacheable(ttl, '/a', same(1000, 150)), 8);
  assert.equal(
    countCacheable(
      ttl,
      '/a',
      Array.from({ length: 100 }, (_, n) => 1000 + n * 10),
    ),
    100,
  );
});

test('a 304 response always gives nginx a new expiry time', () => {
  const ttl = new NginxTtl();
  countCacheable(ttl, '/a', same(9, 0));
  for (let turn = 0; turn < 9; turn += 1)
    assert.equal(ttl.until(requestFor('/a', UNTIL), 304, 0), UNTIL);
});

test('a response gets no X-Accel-Expires unless nginx sent a valid expiry time in X-Edge-Until', () => {
  for (const until of [undefined, '', '1765951200', '@', '@1e9', `${UNTIL}, ${UNTIL}`])
    assert.equal(new NginxTtl().until(requestFor('/a', until), 304, 0), undefined, until);
});
