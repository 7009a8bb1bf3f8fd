import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backupMetrics } from './metrics.ts';

test('omits each backup age metric until the event that it measures has happened', async (t) => {
  t.mock.timers.enable({ apis: ['Date'], now: Date.UTC(2026, 11, 25, 8, 1) });
  const status = {
    provenAt: null,
    restorableUntil: null,
    uploadedAt: null,
    problem: null,
    volumes: [],
  };
  const registry = backupMetrics(() => status);
  const samples = async () => (await registry.metrics()).match(/^holdfast.*/gm);
  assert.deepEqual(await samples(), ['holdfast_backup_failing 0']);
  Object.assign(status, { provenAt: '2026-12-25T08:00:00Z', problem: 'The disk is full.' });
  Object.assign(status, { uploadedAt: '2026-12-25T08:00:55Z' });
  assert.deepEqual(await samples(), [
    'holdfast_backup_proven_copy_age_seconds 60',
    'holdfast_backup_last_upload_age_seconds 5',
    'holdfast_backup_failing 1',
  ]);
});
