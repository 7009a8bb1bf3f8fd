import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Disks } from './disks.ts';

const missing = Disks.missingPrerequisite();
const LIMIT = { timeout: 60_000, skip: missing !== undefined && `requires ${missing}` };
const MEGABYTE = Buffer.alloc(1024 * 1024);

async function twoDisks(t: TestContext): Promise<{ disks: Disks; directory: string }> {
  const directory = mkdtempSync(join(tmpdir(), 'holdfast-disks-'));
  const disks = await Disks.open(directory, ['mysql-0', 'mysql-1']);
  t.after(() => {
    disks.close();
    rmSync(directory, { recursive: true });
  });
  return { disks, directory };
}

test('writes to a full disk fail until space is freed', LIMIT, async (t) => {
  const { disks, directory } = await twoDisks(t);
  assert.ok((await disks.fill('mysql-0')) > 1024 * MEGABYTE.length);
  assert.throws(() => writeFileSync(join(directory, 'mysql-0', 'file'), MEGABYTE), {
    code: 'ENOSPC',
  });
  writeFileSync(join(directory, 'mysql-1', 'file'), MEGABYTE);
  disks.empty('mysql-0');
  writeFileSync(join(directory, 'mysql-0', 'file'), MEGABYTE);
});

test('a frozen disk serves reads, and blocks writes until it is thawed', LIMIT, async (t) => {
  const { disks, directory } = await twoDisks(t);
  const path = join(directory, 'mysql-0', 'file');
  writeFileSync(path, 'before');
  const file = await open(path, 'a');
  await disks.freeze('mysql-0');
  const seen = { written: false };
  const writing = file.write(' and after').then(() => {
    seen.written = true;
  });
  await sleep(300);
  assert.deepEqual([seen.written, readFileSync(path, 'utf8')], [false, 'before']);
  disks.thaw('mysql-0');
  await writing;
  await file.close();
  assert.equal(readFileSync(path, 'utf8'), 'before and after');
});

test('only synced data survives a power cut', LIMIT, async (t) => {
  const { disks, directory } = await twoDisks(t);
  const file = await open(join(directory, 'mysql-0', 'file'), 'a');
  await file.write('synced');
  await file.sync();
  await file.write(' and not synced');
  await file.close();
  await disks.powerOff();
  await disks.powerOn('mysql-0');
  assert.equal(readFileSync(join(directory, 'mysql-0', 'file'), 'utf8'), 'synced');
});

test(
  'refuses to inject a fault into an unmounted disk, because the fault would hit the underlying file system',
  LIMIT,
  async (t) => {
    const { directory } = await twoDisks(t);
    // Nest the disk inside another test disk, so that a broken check cannot harm the host.
    const disks = await Disks.open(join(directory, 'mysql-0'), ['inner']);
    try {
      await disks.powerOff();
      await assert.rejects(disks.powerOff(), /inner is not mounted/);
      await assert.rejects(disks.fill('inner'), /inner is not mounted/);
      await assert.rejects(disks.freeze('inner'), /inner is not mounted/);
      await disks.replace('inner');
      await disks.powerOff();
    } finally {
      disks.close();
    }
  },
);
