import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { makeAuthority, makeCertificate } from '../../security/certificate.ts';
import { servedFile } from './certificate-store.ts';

test('the init container installs an expired certificate, and warns of it', async () => {
  const directory = temporaryDirectory('holdfast-first-certificate-');
  const [file, store] = [join(directory, 'both.pem'), join(directory, 'store')];
  const { certificate, key } = await makeCertificate(await makeAuthority(), {
    names: ['shop'],
    days: -0.5,
  });
  writeFileSync(file, certificate + key);
  const argv = [join(import.meta.dirname, 'certificate-process.ts'), file, file, store];
  const { status, stdout } = spawnSync(process.execPath, argv, { encoding: 'utf8' });
  assert.equal(status, 0);
  assert.match(stdout, /"level":"warn".*both\.pem expired at/);
  assert.equal(readFileSync(servedFile(store), 'utf8'), certificate + key);
});
