import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULTS, settingsFrom } from '../../config/settings.ts';
import { databaseContainers, databaseRules } from './databases.ts';

test('the operator may read and change the declared Secrets, and no others', () => {
  assert.deepEqual(databaseRules(settingsFrom([{ databases: ['shop', 'My_Blog_'] }])), [
    {
      apiGroups: [''],
      resources: ['secrets'],
      resourceNames: ['database-shop', 'database-my-blog'],
      verbs: ['get', 'patch'],
    },
  ]);
});

test('without declarations there is no container and no permission', () => {
  assert.deepEqual([databaseContainers(DEFAULTS), databaseRules(DEFAULTS)], [[], []]);
});
