import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { CACHE_DIR } from '../../../common/paths.ts';
import { memberDirectory, type MemberDirectory } from '../../../common/servers/mysql/files.ts';
import type { Program } from '../../../common/system/run.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { dataVersion, refuseOlderPatch } from './data-version.ts';

function memberWith(root: string, version: string): MemberDirectory {
  const directory = memberDirectory(root);
  mkdirSync(directory.data, { recursive: true });
  const history = JSON.stringify({ upgrade_history: [{ version }] });
  writeFileSync(join(directory.data, 'mysql_upgrade_history'), history);
  return directory;
}

const DOWNLOADED = join(CACHE_DIR, 'programs/mysql/bin/mysqld');

const mysqld = (version: string, actual = version, path = DOWNLOADED): Program => ({
  version,
  command: ['echo', `Ver ${actual}`, path],
  extraArgs: [],
  env: {},
});

test("a data directory's version is the newest of its members", async () => {
  const dataDir = temporaryDirectory('holdfast-version-');
  assert.equal(await dataVersion(dataDir), undefined);
  memberWith(join(dataDir, 'mysql-1'), '8.4.10');
  memberWith(join(dataDir, 'mysql-2'), '8.4.9');
  assert.equal(await dataVersion(dataDir), '8.4.10');
});

test('accepts an older patch release that an administrator has installed', async () => {
  const member = memberWith(temporaryDirectory('holdfast-version-'), '8.4.10');
  await assert.doesNotReject(
    refuseOlderPatch(member, mysqld('8.4.9', '8.4.9', '/usr/sbin/mysqld')),
  );
});

test('refuses an older download, unless the binary has since been updated', async () => {
  const member = memberWith(temporaryDirectory('holdfast-version-'), '8.4.10');
  await assert.rejects(refuseOlderPatch(member, mysqld('8.4.2')), {
    code: 'UNSUPPORTED_VERSION',
    message: /is the older 8\.4\.2\. Put MySQL 8\.4\.10 or a later 8\.4 release on PATH/,
  });
  for (const accepted of [mysqld('8.4.10'), mysqld('8.4.11'), mysqld('8.4.2', '8.4.10')])
    await refuseOlderPatch(member, accepted);
});
