import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../load.ts';

const load = (value: string) =>
  loadSettings('local', { set: [`accounts=${value}`], env: {}, directory: import.meta.dirname })
    .settings.accounts;

test('the accounts setting accepts a map by user name, and the list form that holdfast config prints', () => {
  const expected = [
    { name: 'ops', role: 'admin', databases: [] },
    { name: 'feed', role: 'cdc', databases: ['shop'], requireTls: true },
  ];
  assert.deepEqual(
    load('{ops: {role: admin}, feed: {role: cdc, databases: shop, requireTls: true}}'),
    expected,
  );
  assert.deepEqual(load(JSON.stringify(expected)), expected);
});

for (const [value, message] of [
  ['[ops]', /expected a map/],
  ['{root: {role: admin}}', /administrative account/],
  ['{a: {role: boss}}', /one of read-only, read-write, migrator, admin, cdc/],
  ['{a: {role: cdc}}', /needs the databases/],
  ['{a: {role: admin, databases: [shop]}}', /Omit the key databases/],
  ['{a: {role: admin, passwordSecret: account-a}}', /cannot be account-a, which holdfast writes/],
  ['{a: {role: admin, shard: 1}}', /a is on shard 1/],
  ['{a_b: {role: admin}, a-b: {role: admin}}', /share the Kubernetes Secret account-a-b/],
] as const) {
  test(`the accounts setting rejects ${value}`, () =>
    assert.throws(() => load(value), { name: 'ConfigError', message }));
}
