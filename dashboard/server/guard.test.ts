import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusal } from './guard.ts';

const TOKEN = '0123456789abcdef';
const GOOD = {
  host: '127.0.0.1:18071',
  origin: 'http://127.0.0.1:18071',
  'x-holdfast-token': TOKEN,
};

test('accepts a same-origin request with the token for every loopback host name', () => {
  assert.equal(refusal(GOOD, TOKEN), undefined);
  const other = { host: 'localhost:9000', origin: 'http://localhost:9000' };
  assert.equal(refusal({ ...GOOD, ...other }, TOKEN), undefined);
  assert.equal(refusal({ host: '[::1]:18071', 'x-holdfast-token': TOKEN }, TOKEN), undefined);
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
    const why = refusal({ ...GOOD, host, origin: `http://${host}` }, null) ?? '';
    assert.match(why, /is not allowed\. Open the dashboard at localhost/, host);
  }
  assert.match(
    refusal({ 'x-holdfast-token': TOKEN }, TOKEN) ?? '',
    /is not allowed\. Open the dashboard at localhost/,
  );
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
      refusal({ ...GOOD, origin }, TOKEN) ?? '',
      /^Cross-origin requests from .* are not allowed/,
      origin,
    );
  }
});

test('refuses a missing, truncated or wrong token', () => {
  for (const token of [undefined, '', '0123', 'f123456789abcdef', `${TOKEN}0`]) {
    const { 'x-holdfast-token': _, ...rest } = GOOD;
    const headers = token === undefined ? rest : { ...rest, 'x-holdfast-token': token };
    assert.match(refusal(headers, TOKEN) ?? '', /token is missing/, token ?? 'none');
  }
});

test('the dashboard refuses a non-ASCII token that has as many characters as the valid token', () => {
  const headers = { ...GOOD, 'x-holdfast-token': 'é123456789abcdef' };
  assert.match(refusal(headers, TOKEN) ?? '', /token is missing/);
});
