import assert from 'node:assert/strict';
import { test } from 'node:test';

test('the mutation of the release check still applies to the gateway', async () => {
  await import('./without-resolution.ts');
  await assert.doesNotReject(import('../session/recovery/transfer.ts'));
});
