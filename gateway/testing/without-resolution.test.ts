import assert from 'node:assert/strict';
import { test } from 'node:test';

test("the mutation that the release check uses still matches the gateway's source", async () => {
  await import('./without-resolution.ts');
  await assert.doesNotReject(import('../session/recovery/transfer.ts'));
});
