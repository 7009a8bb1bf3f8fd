import assert from 'node:assert/strict';
import { globSync, mkdirSync, mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { memberDirectory, runOnFiles } from '../servers/mysql/files.ts';
import { removeNestedCache } from './nginx-cache.ts';

test('deletes the directories that only earlier releases used', async () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'upgrades-'));
  for (const name of ['data', 'data-broken-off/mysql', 'cache/a/0f', 'cache/0f12'])
    mkdirSync(join(root.path, name), { recursive: true });
  await runOnFiles(memberDirectory(root.path), 'upgrade_volume');
  removeNestedCache(root.path);
  assert.deepEqual(globSync('**/*', { cwd: root.path }).sort(), ['cache', 'cache/0f12', 'data']);
});
