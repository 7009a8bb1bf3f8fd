import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gone, member, primary, type Sketch } from '../fixtures.ts';
import type { ReachableMember, SyncProxy } from '../observation.ts';
import { repairsFor } from './repair.ts';
import { describeFallback } from './sync-proxy.ts';

const REPORT = { syncError: null, isStopping: false, syncingMs: null, syncs: 0, syncMs: 0 };
const HEALTHY: SyncProxy = { responds: true, report: REPORT, problem: undefined };
const SILENT: SyncProxy = { responds: false, report: REPORT, problem: 'does not respond' };
const FAILED: SyncProxy = {
  responds: true,
  report: { ...REPORT, syncError: 'EIO' },
  problem: 'reports EIO',
};
const PROXIED: Sketch = { syncPeriod: 0, receiver: { isProxied: true } };
const CONNECTING: Sketch = { syncPeriod: 0, receiver: { isProxied: true, state: 'connecting' } };

const replica = (syncProxy: SyncProxy | undefined, sketch: Sketch = {}): ReachableMember => ({
  ...member(1, sketch),
  syncProxy,
});

function repairs(first: ReachableMember, stalledMs = 0, second = member(2)): readonly string[] {
  const source = primary(0, { stalledMs });
  return repairsFor([source, first, second], source).map((one) => `${one.action} ${one.member}`);
}

test('replicas move to their sync proxies one at a time, and not while commits hang', () => {
  const second = { ...member(2), syncProxy: HEALTHY };
  assert.deepEqual(repairs(replica(HEALTHY), 0, second), ['reroute mysql-1']);
  assert.deepEqual(repairs(replica(HEALTHY, { work: 'reroute' }), 0, second), []);
  assert.deepEqual(repairs(replica(HEALTHY, PROXIED), 0, second), ['reroute mysql-2']);
  assert.deepEqual(repairs(replica(HEALTHY), 500, second), []);
});

test('the only connected replica does not try a proxy that may not forward', () => {
  const suspect = replica({ ...HEALTHY, isSuspect: true });
  assert.deepEqual(repairs(suspect), ['reroute mysql-1']);
  assert.deepEqual(repairs(suspect, 0, gone(2)), []);
  assert.deepEqual(repairs(replica(HEALTHY), 0, member(2, CONNECTING)), []);
  assert.deepEqual(repairs(replica(HEALTHY), 0, gone(2)), ['reroute mysql-1']);
});

test('a replica leaves an unresponsive proxy only if it is disconnected or commits hang', () => {
  assert.deepEqual(repairs(replica(SILENT, PROXIED)), []);
  assert.deepEqual(repairs(replica(SILENT, PROXIED), 500), ['reroute mysql-1']);
  assert.deepEqual(repairs(replica(SILENT, CONNECTING)), ['reroute mysql-1']);
});

test('after a failed sync, a replica applies its relay log, connects directly, and purges the log', () => {
  assert.deepEqual(
    repairs(replica(FAILED, { ...CONNECTING, executed: '0:1-5', received: '0:1-10' })),
    [],
  );
  assert.deepEqual(repairs(replica(FAILED, CONNECTING)), ['reroute mysql-1']);
  assert.deepEqual(repairs(replica(FAILED)), ['purge relay log mysql-1']);
});

test('a replica connects directly if its proxy is disabled, or it needs no syncs', () => {
  const received = { durability: 'received', skipsSyncs: true, guarantor: 'mysql-0' } as const;
  assert.deepEqual(repairs(replica(undefined, PROXIED)), ['reroute mysql-1']);
  assert.deepEqual(repairs(replica(HEALTHY, { ...PROXIED, ...received })), ['reroute mysql-1']);
  assert.deepEqual(repairs(replica(HEALTHY, received)), []);
});

test('a direct connection is reported only if the proxy has a problem', () => {
  assert.deepEqual(describeFallback(replica(SILENT)), [
    'mysql-1 replicates slowly, because its sync proxy does not respond',
  ]);
  assert.deepEqual(describeFallback(replica(undefined)), []);
});

test('an acknowledgment that waits for a sync is not lost', () => {
  const ahead = { ...PROXIED, received: '0:1-11' };
  const syncing = { ...HEALTHY, report: { ...REPORT, syncingMs: 500 } };
  assert.deepEqual(repairs(replica(HEALTHY, ahead), 500), ['release commits mysql-0']);
  assert.deepEqual(repairs(replica(syncing, ahead), 500), []);
});
