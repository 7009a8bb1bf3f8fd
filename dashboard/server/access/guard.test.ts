import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hasKeyIn, refusal } from './guard.ts';

const GOOD = { host: '127.0.0.1:18071', origin: 'http://127.0.0.1:18071' };

test('accepts a same-origin request for every loopback host name', () => {
  assert.equal(refusal(GOOD), undefined);
  const other = { host: 'localhost:9000', origin: 'http://localhost:9000' };
  assert.equal(refusal({ ...GOOD, ...other }), undefined);
  assert.equal(refusal({ host: '[::1]:18071' }), undefined);
});

const HOSTS = [
  'evil.example',
  'localhost.evil.example',
  '127.0.0.1.evil.example:18071',
  '10.0.0.1',
  '',
];

test('refuses a non-loopback Host header, even one that starts with a loopback name', () => {
  for (const host of HOSTS) {
    const why = refusal({ ...GOOD, host, origin: `http://${host}` }) ?? '';
    assert.match(why, /is not allowed\. Open the dashboard at localhost/, host);
  }
  assert.match(refusal({}) ?? '', /is not allowed\. Open the dashboard at localhost/);
});

const ORIGINS = [
  'https://evil.example',
  'http://127.0.0.1:3000',
  'https://127.0.0.1:18071',
  'null',
];

test('refuses cross-origin requests, even from another port on localhost', () => {
  for (const origin of ORIGINS) {
    assert.match(
      refusal({ ...GOOD, origin }) ?? '',
      /^Cross-origin requests from .* are not allowed/,
      origin,
    );
  }
});

test('only the exact key counts, and an empty key never does', () => {
  const key = '0123456789abcdef';
  assert.equal(hasKeyIn({ 'x-holdfast-key': key }, key), true);
  for (const given of [undefined, '', '0123', 'f123456789abcdef', 'é123456789abcdef', `${key}0`])
    assert.equal(hasKeyIn({ 'x-holdfast-key': given }, key), false, given ?? 'none');
  assert.equal(hasKeyIn({}, ''), false);
});
