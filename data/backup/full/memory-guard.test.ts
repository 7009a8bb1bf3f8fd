import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { guardMemory } from './memory-guard.ts';

const MIB = 2 ** 20;

for (const [limit, anonymousMiB, isCanceled] of [
  [1024 * MIB, 970, true],
  [1024 * MIB, 900, false],
  ['max', 970, false],
  [undefined, 970, false],
] as const)
  test(`with memory.max ${limit}, a full page cache and ${anonymousMiB} MiB in use, a full backup ${isCanceled ? 'is canceled' : 'continues'}`, (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    const cgroup = temporaryDirectory('holdfast-cgroup-');
    if (limit !== undefined) writeFileSync(join(cgroup, 'memory.max'), `${limit}\n`);
    const stat = `anon ${anonymousMiB * MIB}\nfile ${(1024 - anonymousMiB) * MIB}\nanon_thp 0\n`;
    writeFileSync(join(cgroup, 'memory.stat'), stat);
    const backup = new AbortController();
    using _guard = guardMemory(backup, cgroup);
    t.mock.timers.tick(1000);
    assert.equal(backup.signal.aborted, isCanceled);
  });
