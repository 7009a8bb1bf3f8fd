import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../../common/config/settings.ts';
import { maintenance, maintenanceRules } from './maintenance.ts';

const DECLARED = { databases: ['shop', 'My_Blog_'], accounts: { Ops: { role: 'admin' } } };

const secretRules = (settings: object): readonly string[] =>
  maintenanceRules(settingsFrom([settings]))
    .filter(({ resources }) => resources?.includes('secrets'))
    .map(({ verbs, resourceNames = ['*'] }) => `${verbs.join()} ${resourceNames.join()}`);

test('the maintenance reconciler can read only specific Secrets, and can create Secrets only if the settings declare databases or accounts', () => {
  const always = [
    'get,watch,patch holdfast-passwords',
    'get,watch holdfast-tls',
    'get,watch,patch,delete holdfast-migration',
  ];
  assert.deepEqual(secretRules({}), always);
  assert.deepEqual(secretRules(DECLARED), [
    ...always,
    'create *',
    'get,watch,patch database-shop,database-my-blog,account-ops',
  ]);
});

test('the maintenance reconciler can read, but not change, each passwordSecret', () => {
  const databases = { shop: { passwordSecret: 'a' }, blog: { passwordSecret: 'a' } };
  const accounts = { ops: { role: 'admin', passwordSecret: 'b' } };
  assert.equal(secretRules({ databases, accounts }).at(-1), 'get,watch a,b');
});

test("the maintenance reconciler's pod references no Secret in its volumes or environment", () => {
  const objects = maintenance(settingsFrom([DECLARED, { mysql: { shards: 2 } }]));
  assert.doesNotMatch(JSON.stringify(objects), /secretKeyRef|secretName/);
});
