import assert from 'node:assert/strict';
import { SLOW, waitFor } from '../../../drills/harness/wait.ts';
import type { TestStack } from '../../../testing/harness/test-stack.ts';
import type { BackupView } from '../status.ts';

/** Waits until a stack's backups can restore the present moment, and `isMet` holds. */
export async function restorableNow(stack: TestStack, isMet = () => true): Promise<BackupView> {
  const now = new Date().toISOString();
  let backup: BackupView | null | undefined;
  const isUploaded = async (): Promise<boolean> => {
    // Force an upload by logging a no-op statement. Without writes, binlogs are uploaded only once
    // a minute.
    await stack.query('DROP TABLE IF EXISTS shop.absent');
    ({ backup } = await stack.status());
    return (backup?.restorableUntil ?? '') > now && isMet();
  };
  await waitFor('the upload', isUploaded, { ...SLOW, everyMs: 1000 });
  return backup ?? assert.fail();
}
