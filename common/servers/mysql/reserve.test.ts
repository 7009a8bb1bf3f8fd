import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { memberDirectory, runOnFiles } from './files.ts';

test('one half of the reserve is released on request, the other for a start, and both return', async () => {
  const directory = memberDirectory(temporaryDirectory('holdfast-reserve-'));
  mkdirSync(directory.data);
  const reserveAfter = async (command: string, freeKiB: number): Promise<string> => {
    const df = `df() { printf 'Filesystem 1024-blocks Used Available Capacity Mounted on\\n%s\\n' 'a disk 32768 1 ${freeKiB} 9% /'; }`;
    await runOnFiles(directory, `. "\${2%/*}/reserve.sh"; ${df}; ${command}`);
    return readdirSync(directory.root).toSorted().join(' ');
  };
  assert.equal(await reserveAfter('tend_reserve', 20_000), 'data', 'mysqld is still starting');
  writeFileSync(join(directory.data, 'mysqld.pid'), '1');
  const whole = 'data reserve-running reserve-start';
  assert.equal(await reserveAfter('tend_reserve', 20_000), whole);
  assert.equal(await reserveAfter('release_reserve_for_start', 20_000), whole);
  assert.equal(await reserveAfter('tend_reserve', 0), whole);
  // A full XFS volume lets mysqld truncate a file, but not create one.
  truncateSync(join(directory.data, 'reserve.requested.incomplete'));
  assert.equal(await reserveAfter('tend_reserve', 0), 'data reserve-start');
  assert.equal(await reserveAfter('tend_reserve', 5000), 'data reserve-start');
  assert.equal(await reserveAfter('release_reserve_for_start', 0), 'data');
  assert.equal(await reserveAfter('tend_reserve', 20_000), whole);
});
