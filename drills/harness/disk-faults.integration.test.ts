import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { DiskFaults, FILE_OPERATIONS } from './disk-faults.ts';
import { missingForPreload } from './preload.ts';
import { waitFor } from './wait.ts';

/** Runs every operation on one file, and prints the first that fails. */
const PROBE = `
const path = process.argv[1];
let file;
const steps = {
  open: () => (file = fs.openSync(path, 'w+')),
  write: () => fs.writeSync(file, 'x'),
  read: () => fs.readSync(file, Buffer.alloc(1), 0, 1, 0),
  sync: () => fs.fdatasyncSync(file),
  truncate: () => fs.ftruncateSync(file),
  rename: () => fs.renameSync(path, path),
  unlink: () => fs.unlinkSync(path),
};
for (const [name, step] of Object.entries(steps)) {
  try { step(); } catch ({ code }) { console.log(name, code); break; }
}`;

const missing = missingForPreload();

describe('disk faults', { skip: missing !== undefined && `needs ${missing}` }, () => {
  const member = 'mysql-0';
  let directory: string;
  let faults: DiskFaults;

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'holdfast-disk-faults-'));
    mkdirSync(join(directory, member, 'data'), { recursive: true });
    faults = await DiskFaults.build(directory);
  });
  after(() => rmSync(directory, { recursive: true }));

  async function probe(file: string): Promise<string> {
    const { stdout } = await promisify(execFile)(process.execPath, ['-e', PROBE, file], {
      cwd: join(directory, member, 'data'),
      env: { ...faults.env, SYNC_PROXY_STATE_FILE: 'unused' },
    });
    return stdout.trim();
  }

  for (const operation of FILE_OPERATIONS) {
    test(`fails ${operation}`, async () => {
      using rule = faults.add({
        member,
        operations: [operation],
        files: ['tables', 'relay log'],
        error: 'EIO',
      });
      assert.equal(await probe('./relay.000001'), `${operation} EIO`);
      assert.equal(rule.matches(), 1);
    });
  }

  test('leaves other members, files and programs alone', async () => {
    using _member = faults.add({ member: 'mysql-1', error: 'EIO' });
    using _file = faults.add({ member, files: ['binary log'], error: 'EIO' });
    using _program = faults.add({ member, programs: ['mysqld'], error: 'EIO' });
    assert.equal(await probe('relay.000001'), '');
  });

  test('holds an operation until its rule is removed', async () => {
    using rule = faults.add({ member, operations: ['sync'], delayMs: Infinity });
    const result = probe('a.ibd');
    await waitFor('the sync', () => rule.matches() === 1);
    assert.equal(await Promise.race([result, sleep(300, 'waiting')]), 'waiting');
    rule.remove();
    assert.equal(await result, '');
  });
});
