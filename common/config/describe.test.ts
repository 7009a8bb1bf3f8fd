import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changedPaths } from './describe.ts';
import { resolveSettings } from './settings.ts';

const resolved = (values: object) => resolveSettings([{ source: 'test', values }], 'local');

test('a list-valued setting is reported as changed only when its items differ', () => {
  assert.deepEqual(changedPaths(resolved({}), resolved({})), []);
  assert.deepEqual(changedPaths(resolved({}), resolved({ 'edge.virtualIp.priorities': [9, 8] })), [
    'edge.virtualIp.priorities',
  ]);
});
