import assert from 'node:assert/strict';
import { test } from 'node:test';

test("the bug that the release check injects into commit recovery still applies to the gateway's source", async () => {
  await import('./without-resolution.ts');
  await assert.doesNotReject(import('../session/recovery/transfer.ts'));
});
