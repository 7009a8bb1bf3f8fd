import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberView } from '../../operator/view.ts';
import { checkOperator } from './check-status.ts';

const SYNC = { usesProxy: true, bypassReason: null, groupSize: 4, samples: 30, syncingMs: null };

function findings(fields: Partial<MemberView>): readonly string[] {
  const members = [{ name: 'mysql-1', role: 'replica', ...fields }];
  const view = { acting: true, paused: false, epoch: 1, primary: 'mysql-0', members, events: [] };
  return checkOperator(view)
    .filter(({ check }) => check.startsWith('sync-'))
    .map(({ result, check, cause }) => `${result} ${check}: ${cause}`);
}

test('doctor warns of a sync latency above 20 ms', () => {
  assert.deepEqual(findings({ relayLogSync: { ...SYNC, latencyMs: 20 } }), [
    'ok sync-latency: A relay log sync on mysql-1 takes 20.0 ms.',
  ]);
  assert.deepEqual(findings({ relayLogSync: { ...SYNC, latencyMs: 21 } }), [
    'warning sync-latency: A relay log sync on mysql-1 takes 21.0 ms, which exceeds 20 ms. Each commit waits for several syncs.',
  ]);
});

test('doctor does not judge a disk by fewer than 30 samples', () => {
  assert.deepEqual(findings({ relayLogSync: { ...SYNC, latencyMs: 900, samples: 29 } }), []);
});

test('doctor warns of a direct connection only if it is a fallback', () => {
  const direct = { ...SYNC, usesProxy: false, latencyMs: null };
  assert.deepEqual(findings({ relayLogSync: direct }), []);
  assert.deepEqual(findings({ relayLogSync: { ...direct, bypassReason: 'is shutting down' } }), [
    'warning sync-proxy: mysql-1 bypasses its sync proxy, which is shutting down.',
  ]);
});

test('doctor accepts a member for which the operator reports no syncs', () => {
  assert.deepEqual(findings({}), []);
});
