import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeAuthority, makeCertificate } from '../../common/security/certificate.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { ExpiryMonitor } from './monitor.ts';
import { certificateFile } from './sources.ts';

const DAY_MS = 86_400_000;
const authority = await makeAuthority();
const issue = async (days: number): Promise<string> =>
  (await makeCertificate(authority, { names: ['localhost'], days })).certificate;

function monitored() {
  const path = join(temporaryDirectory('holdfast-expiry-'), 'https.crt');
  const codes: string[] = [];
  const monitor = new ExpiryMonitor([certificateFile('https', path, 'kubernetes')], {
    warn: (code) => void codes.push(code),
  });
  /** Returns the codes of the new events. */
  const pollAfter = async (days: number): Promise<readonly string[]> => {
    await monitor.poll(Date.now() + days * DAY_MS);
    return codes.splice(0);
  };
  return { path, monitor, pollAfter };
}

test('records the warning once a day, the expiry at once, and nothing after a renewal', async () => {
  const { path, pollAfter } = monitored();
  writeFileSync(path, await issue(365));
  assert.deepEqual(await pollAfter(334), []);
  assert.deepEqual(await pollAfter(336), ['EXPIRY_NEAR']);
  assert.deepEqual(await pollAfter(336.5), []);
  assert.deepEqual(await pollAfter(337.1), ['EXPIRY_NEAR']);
  assert.deepEqual(await pollAfter(364.9), ['EXPIRY_NEAR']);
  assert.deepEqual(await pollAfter(365.1), ['EXPIRY_PASSED']);
  writeFileSync(path, await issue(730));
  assert.deepEqual(await pollAfter(367), []);
});

test('keeps the last result of a source that fails, and forgets a certificate that is gone', async () => {
  const { path, monitor, pollAfter } = monitored();
  writeFileSync(path, await issue(1));
  await pollAfter(0);
  rmSync(path);
  mkdirSync(path);
  assert.deepEqual(await pollAfter(2), ['EXPIRY_PASSED']);
  rmSync(path, { recursive: true });
  await pollAfter(2);
  assert.deepEqual(monitor.expiries, []);
});
