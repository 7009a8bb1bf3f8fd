import assert from 'node:assert/strict';
import { test } from 'node:test';

test("without-resolution.ts, which deliberately breaks commit recovery for a test, can still patch the gateway's current source code", async () => {
  await import('./without-resolution.ts');
  await assert.doesNotReject(import('../session/recovery/transfer.ts'));
});
