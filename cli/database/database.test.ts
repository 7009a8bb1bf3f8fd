import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addressOf } from '../../platform/local/databases/address.ts';
import { urlOf } from '../../platform/maintenance/databases/adapter.ts';
import { formFor } from '../../platform/maintenance/databases/drivers.ts';
import { createProgram } from '../program.ts';

process.stdout.setMaxListeners(0);

const database = (...args: readonly string[]): Promise<unknown> =>
  createProgram().parseAsync(['--data', '/nonexistent', 'database', ...args], { from: 'user' });

for (const [args, message] of [
  [['create', 'MySQL'], /system schema/],
  [['create', 'holdfast'], /reserved for holdfast's schemas/],
  [['create', 'holdfast_operator', '--user', 'a'], /reserved for holdfast's schemas/],
  [['create', 'a`b'], /ASCII letters/],
  [['create', 'a%'], /ASCII letters/],
  [['create', 'a\n'], /"a\\u000a"/],
  [['create', 'a'.repeat(65)], /at most 64/],
  [['create', 'a'.repeat(33)], /at most 32 characters\. Choose another name with --user/],
  [['create', 'shop', '--user', 'root'], /administrative account/],
  [['create', 'shop', '--user', ''], /ASCII letters/],
  [['rotate', 'holdfast_service'], /reserved for holdfast's accounts/],
  [['rotate', 'mysql.sys'], /system accounts/],
  [['url', 'shop', '--for', 'constructor'], /Unknown driver .* django, .* mysql2, /],
  [['create', 'shop', '--also', 'test_%'], /no wildcards/],
  [['create', 'shop', '--also', 'mysql'], /system schema/],
  [['url', '../a'], /ASCII letters/],
  [['create', 'shop', '--copy-to', 'app'], /Add --target kubernetes/],
] as const) {
  test(`holdfast database rejects the arguments ${JSON.stringify(args)} with a usage error`, () =>
    assert.rejects(database(...args), { name: 'UsageError', message }));
}

test("the URL uses the gateway's address when a gateway is running", () => {
  const gateway = { host: '0.0.0.0', port: 3306 };
  const address = addressOf({ basePort: 20_000, operator: { primary: 'mysql-1' }, gateway });
  assert.equal(address?.followsFailovers, true);
  assert.equal(urlOf(address, 'app', 'p@/w', 'shop'), 'mysql://app:p%40%2Fw@127.0.0.1:3306/shop');
});

test('escapes the password in the connection string syntax of each driver', () => {
  const to = {
    host: 'db',
    port: 1,
    followsFailovers: true,
    user: 'u',
    password: "a;'&",
    database: 'd',
  };
  assert.deepEqual(
    ['Rails', 'jdbc', 'dotnet', 'mysql'].map((driver) => formFor(driver)(to)),
    [
      "mysql2://u:a%3B'%26@db:1/d",
      "jdbc:mysql://db:1/d?user=u&password=a%3B'%26&allowPublicKeyRetrieval=true",
      `Server=db;Port=1;Database=d;User ID=u;Password="a;'&";AllowPublicKeyRetrieval=true`,
      "mysql --protocol=TCP -h db -P 1 -u u --password='a;'\\''&' --get-server-public-key d",
    ],
  );
});
