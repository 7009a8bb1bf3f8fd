import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../load.ts';

const load = (value: string) =>
  loadSettings('local', { set: [`databases=${value}`], env: {}, directory: import.meta.dirname })
    .settings.databases;

const SHOP = { name: 'shop', user: 'shop' };
const BLOG = { name: 'blog', user: 'writer' };

for (const [value, expected] of [
  ['[]', []],
  ['{}', []],
  ['shop', [SHOP]],
  [' shop, 2024 ', [SHOP, { name: '2024', user: '2024' }]],
  ['{shop: , blog: {user: writer}}', [SHOP, BLOG]],
  ['[shop, {blog: {user: writer}}]', [SHOP, BLOG]],
  ['[{name: shop}, {name: blog, user: writer}]', [SHOP, BLOG]],
  ['{shop: {also: [t, t_9..10, t]}}', [{ ...SHOP, also: ['t', 't_9', 't_10'] }]],
  ['{shop: {shard: 0}}', [{ ...SHOP, shard: 0 }]],
  ['{shop: {requireTls: true}}', [{ ...SHOP, requireTls: true }]],
  [
    '{shop: {passwordSecret: shop.db, copyTo: [a, 7, a]}}',
    [{ ...SHOP, passwordSecret: 'shop.db', copyTo: ['a', '7'] }],
  ],
  ['{shop: {copyTo: a}}', [{ ...SHOP, copyTo: ['a'] }]],
  ['[{name: shop, requireTls: false}]', [{ ...SHOP, requireTls: false }]],
] as const) {
  test(`the databases setting accepts ${value}`, () => assert.deepEqual(load(value), expected));
}

for (const [value, message] of [
  ['[mysql]', /"mysql" cannot be a database name: it is a MySQL system schema/],
  ['["a`b"]', /ASCII letters/],
  ['[root]', /administrative account\. Set another with \{root: \{user: NAME\}\}/],
  ['[[shop]]', /expected a list of names/],
  ['{shop: writer}', /after "shop:", expected nothing or \{user: NAME\}/],
  ['{shop: {usr: a}}', /unknown key "usr"/],
  ['{shop: {user: [a, b]}}', /must be one name/],
  ['{shop: {requireTls: always}}', /requireTls of shop must be true or false, not "always"/],
  ['{shop: {shard: -1}}', /the shard of shop must be a whole number from 0, not "-1"/],
  [
    '{shop: {shard: 1}}',
    /shop is on shard 1, but mysql\.shards is 1 .*set mysql\.shards to at least 2/,
  ],
  ['{shop: {also: t_2..1}}', /must ascend/],
  ['{shop: {passwordSecret: }}', /passwordSecret of shop must be the name of a Secret/],
  ['{shop: {passwordSecret: {name: a}}}', /must be the name of a Secret/],
  ['{shop: {passwordSecret: database-shop}}', /cannot be database-shop, which holdfast writes/],
  ['{shop: {copyTo: [My_App]}}', /copyTo of shop must list namespaces, not "My_App"/],
  ['[shop, shop]', /shop is declared twice/],
  ['{a: {user: u}, b: {user: u}}', /a and b both have the user u/],
  ['[My_Shop, my-shop]', /share the Kubernetes Secret database-my-shop/],
] as const) {
  test(`the databases setting rejects ${value}`, () =>
    assert.throws(() => load(value), { name: 'ConfigError', message }));
}
