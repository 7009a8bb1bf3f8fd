import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { destinationAt } from './destination.ts';

function restoreInto(data: string) {
  const destination = destinationAt(data);
  mkdirSync(join(destination.partial, 'mysql-0'), { recursive: true });
  writeFileSync(join(destination.partial, 'holdfast.json'), '{}');
  return destination;
}

test('a restore fills a new directory, and a linked one with lost+found and a killed restore', () => {
  const root = temporaryDirectory('holdfast-destination-');
  restoreInto(join(root, 'new')).publish();
  assert.deepEqual(readdirSync(join(root, 'new')), ['holdfast.json', 'mysql-0']);
  mkdirSync(join(root, 'disk/lost+found'), { recursive: true });
  symlinkSync('disk', join(root, 'link'));
  restoreInto(join(root, 'link'));
  restoreInto(join(root, 'link')).publish();
  assert.deepEqual(readdirSync(join(root, 'disk')), ['holdfast.json', 'lost+found', 'mysql-0']);
  assert.deepEqual(readdirSync(root), ['disk', 'link', 'new']);
});

test('a used directory and a dangling link are refused before the restore', () => {
  const root = temporaryDirectory('holdfast-destination-');
  symlinkSync('unmounted', join(root, 'link'));
  assert.throws(() => destinationAt(root), /is not empty/);
  assert.throws(() => destinationAt(join(root, 'link')), { name: 'Problem' });
});

test('a complete restore is kept if its directory was filled meanwhile', () => {
  const data = temporaryDirectory('holdfast-destination-');
  const { partial, publish } = restoreInto(data);
  writeFileSync(join(data, 'holdfast.json'), 'other');
  assert.throws(publish, /The restore is complete in/);
  assert.deepEqual(readdirSync(partial), ['holdfast.json', 'mysql-0']);
});
