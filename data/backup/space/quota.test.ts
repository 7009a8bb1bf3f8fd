import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { Archive } from '../binlogs/archive.ts';
import { volumeOf } from './measure.ts';
import { Quota } from './quota.ts';

const MIB = 2 ** 20;
const BINLOG = join(import.meta.dirname, '../testing/three-transactions.binlog');

/** The quota of a repository that has one sparse file of this size. */
async function quotaWith(limitMiB: number, bytes: number) {
  const location = temporaryDirectory('holdfast-quota-');
  mkdirSync(join(location, 'data'));
  writeFileSync(join(location, 'data/pack'), '');
  truncateSync(join(location, 'data/pack'), bytes);
  const archive = Archive.open(join(location, 'archive'), '9.7.4');
  const quota = new Quota({ location, archive, limitMiB });
  return { location, archive, quota, volume: await quota.measure() };
}

test('archiving pauses at the limit, and during a full backup at four times the limit', async () => {
  for (const [usedMiB, expected] of [
    [9, [false, false]],
    [10, [true, false]],
    [39, [true, false]],
    [40, [true, true]],
  ] as const) {
    const { quota } = await quotaWith(10, usedMiB * MIB);
    await quota.admit(10 * MIB);
    assert.deepEqual([!!quota.whyFull(false), !!quota.whyFull(true)], expected, `${usedMiB} MiB`);
  }
});

test('a full backup that exceeds the limit is refused, and lets no binlogs in', async () => {
  const { quota } = await quotaWith(10, 10 * MIB);
  await assert.rejects(quota.admit(10 * MIB + 1), /larger than the limit.*backup\.builtInMiB/);
  assert.match(quota.whyFull(true) ?? '', /is full/);
});

test('complete binlogs count toward the limit until they are offloaded', async () => {
  const { archive, quota } = await quotaWith(10, 10 * MIB - 1);
  archive.begin(new Map());
  for (const expected of [false, true]) {
    copyFileSync(BINLOG, `${archive.nextPrefix('mysql-1')}binlog.000001`);
    archive.poll();
    assert.equal(/raise backup\.builtInMiB/.test(quota.whyFull(false) ?? ''), expected);
  }
  archive.offload(archive.catalog, 'abc');
  assert.equal(quota.whyFull(false), undefined);
});

test('a limit above the size of the disk does not let the repository fill it', async () => {
  const { location, quota, volume } = await quotaWith(2 ** 30, 0);
  assert.ok((volume?.sizeBytes ?? Infinity) <= (await volumeOf(location)).sizeBytes - 1e9);
  assert.match(quota.warning.remedy, /free disk space/);
});
