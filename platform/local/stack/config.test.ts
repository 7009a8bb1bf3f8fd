import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { loadLocalConfig } from './config.ts';

const directory = temporaryDirectory('holdfast-local-');
Object.assign(process.env, { INIT_CWD: directory, HOME: '/home/ann' });

const load = (env: Record<string, string>) => loadLocalConfig({ env, directory });

test('the defaults are port 8000 for the API, base port 18000, and no backups', () => {
  const { httpPort, basePort, cacheLayer, linkPort, backupRepository, backupPassword } = load({});
  assert.deepEqual(
    [httpPort, basePort, cacheLayer, linkPort, backupRepository, backupPassword],
    [8000, 18_000, 'sentinel', undefined, undefined, undefined],
  );
});

test('a backup directory is resolved to an absolute path, and a URL is left unchanged', () => {
  assert.deepEqual(
    ['/mnt/backups', 'backups', '~/backups', '$HOME/backups', 's3:https://host/bucket'].map(
      (BACKUP_REPOSITORY) => load({ BACKUP_REPOSITORY }).backupRepository,
    ),
    [
      '/mnt/backups',
      join(directory, 'backups'),
      '/home/ann/backups',
      '/home/ann/backups',
      's3:https://host/bucket',
    ],
  );
});

test('warns if an earlier release stored backups in a directory literally named ~, instead of in the home directory', () => {
  mkdirSync(join(directory, '~/old'), { recursive: true });
  assert.match(
    load({ BACKUP_REPOSITORY: '~/old' }).warnings.join(),
    /stored backups in .*\/~\/old, but backup.repository now means \/home\/ann\/old/,
  );
  assert.equal(load({ BACKUP_REPOSITORY: './~/old' }).backupRepository, join(directory, '~/old'));
});

test('one error lists all invalid environment variables', () => {
  assert.throws(() => load({ PORT: 'eighty', HOLDFAST_BASE_PORT: '65535' }), {
    problems: [
      'local.port (PORT in the environment): "eighty" is not valid: expected an integer from 1 to 65535',
      'local.basePort (HOLDFAST_BASE_PORT in the environment): "65535" is not valid: expected an integer from 1024 to 65445',
    ],
  });
});

test('rejects an API port inside the range of ports that starts at local.basePort', () => {
  assert.throws(
    () => load({ PORT: '18089' }),
    /18089 is in the range of local.basePort \(18000 to 18089\)/,
  );
  assert.equal(load({ PORT: '18090' }).httpPort, 18_090);
});

test('rejects a backup path that starts with an unexpanded variable, a quote or a drive letter, unless that directory exists', () => {
  for (const BACKUP_REPOSITORY of [
    '${PWD}/backups',
    '“/mnt/b”',
    '"/mnt/b',
    '%USERPROFILE%/b',
    'C:\\b',
  ])
    assert.throws(() => load({ BACKUP_REPOSITORY }), /is not a usable path/);
  mkdirSync(join(directory, '$OLD'));
  assert.equal(load({ BACKUP_REPOSITORY: '$OLD' }).backupRepository, join(directory, '$OLD'));
});
