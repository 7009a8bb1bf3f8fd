import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { planCertificates } from './certificate.ts';

const MYSQL = ['*.mysql', 'mysql-primary'];
const NAMES = { mysql: MYSQL, redis: ['redis-0'] };
const DAY_MS = 86_400_000;
const now = Date.now();
const first = await planCertificates({}, NAMES, now);
const later = (days: number): number => now + days * DAY_MS;

test('an empty Secret gets a CA, and a certificate for each server', () => {
  assert.deepEqual(Object.keys(first).sort(), [
    'ca.crt',
    'ca.key',
    'redis.crt',
    'redis.key',
    'tls.crt',
    'tls.key',
  ]);
  for (const [key, name] of [
    ['tls.crt', 'mysql-primary'],
    ['redis.crt', 'redis-0'],
  ] as const) {
    const own = new X509Certificate(first[key] ?? '');
    assert.ok(own.verify(new X509Certificate(first['ca.crt'] ?? '').publicKey));
    assert.equal(own.checkHost(name), name);
  }
});

test('a certificate is renewed by the same CA 180 days before it expires', async () => {
  assert.deepEqual(await planCertificates(first, NAMES, later(184)), {});
  const second = await planCertificates(first, NAMES, later(186));
  assert.equal(second['ca.crt'], first['ca.crt']);
  assert.notEqual(second['tls.crt'], first['tls.crt']);
});

test('a TLS Secret from an earlier release keeps its CA and MySQL certificate, and gains the missing Redis certificate', async () => {
  const old = await planCertificates({}, { mysql: MYSQL }, now);
  const next = await planCertificates(old, NAMES, now);
  assert.deepEqual(Object.keys(next).sort(), ['ca.crt', 'ca.key', 'redis.crt', 'redis.key']);
  assert.equal(next['ca.crt'], old['ca.crt']);
});

for (const [what, change] of [
  ['lacks a name', { names: { ...NAMES, mysql: [...MYSQL, 'mysql-replicas'] } }],
  ['cannot be read', { stored: { ...first, 'tls.crt': 'spoilt' } }],
  ['has lost its key', { stored: { ...first, 'tls.key': '' } }],
  [
    'is of another authority',
    {
      stored: { ...first, 'tls.crt': (await planCertificates({}, NAMES, now))['tls.crt'] ?? '' },
    },
  ],
] as const) {
  test(`a certificate that ${what} is replaced`, async () => {
    const { stored = first, names = NAMES } = { stored: undefined, names: undefined, ...change };
    const next = await planCertificates(stored, names, now);
    assert.equal(next['ca.crt'], first['ca.crt']);
    assert.deepEqual(await planCertificates({ ...stored, ...next }, names, now), {});
  });
}
