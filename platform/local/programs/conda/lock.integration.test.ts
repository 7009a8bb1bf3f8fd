import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CONDA_FORGE, fetchedProgram } from '../../../../common/servers/programs/fetched.ts';
import { NAMES } from '../../../../common/servers/programs/installed.ts';
import { askVersion } from '../../../../common/servers/programs/version.ts';
import { temporaryDirectory } from '../../../../testing/harness/directory.ts';
import { Channel } from './channel.ts';
import { pinOf } from './pin.ts';

const channel = new Channel(undefined);

for (const product of ['mysql', 'redis', 'nginx', 'restic'] as const)
  test(`conda-forge serves the pinned ${product}, and its programs run`, async (t) => {
    const pin = pinOf(product);
    if (pin === undefined) return t.skip('needs x86-64 Linux with glibc');
    const root = temporaryDirectory('holdfast-pinned-');
    await channel.install(product, pin, root, () => {});
    for (const name of NAMES[product]) {
      const program = fetchedProgram(root, name, { suite: CONDA_FORGE, ...pin });
      assert.equal(await askVersion(product, program ?? assert.fail(name)), pin.version);
    }
  });
