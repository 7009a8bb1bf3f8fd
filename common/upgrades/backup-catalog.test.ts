import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCatalog, settingsOf } from '../../data/backup/repository/catalog.ts';
import { predecessorsOf } from '../../data/backup/repository/succession.ts';
import { settingsAt } from '../../data/backup/restore/installation-settings.ts';

test('a catalog without the later lists has no settings and no predecessors', () => {
  const catalog = parseCatalog('{"format":1,"cluster":"a","sections":[],"copies":[]}');
  assert.equal(settingsOf(catalog, '1-binlog.000001'), undefined);
  assert.equal(settingsAt(catalog, 1), undefined);
  assert.deepEqual(predecessorsOf(catalog, [{ snapshot: 'a', catalog }]), []);
});

test('the lists of a catalog are kept', () => {
  const catalog = parseCatalog('{"installation":[{"at":1,"values":{"logLevel":"debug"}}]}');
  assert.deepEqual(settingsAt(catalog, 1), { logLevel: 'debug' });
});
