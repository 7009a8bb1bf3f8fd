import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decide } from '../decide/decide.ts';
import { cluster, gone, member, primary } from '../decide/fixtures.ts';
import type { MemberObservation } from '../decide/observation.ts';
import { SyncHistory } from './relay-log-sync.ts';
import { summarize } from './summary.ts';

interface Poll {
  readonly syncs?: number;
  readonly syncMs?: number;
  readonly syncingMs?: number;
  readonly received?: number;
}

const IDLE = { syncError: null, isStopping: false, syncingMs: null, syncs: 0, syncMs: 0 };
const DEAD = { responds: false, report: IDLE, problem: 'does not respond: ECONNREFUSED' };

const proxied = ({ received = 1, ...report }: Poll = {}): MemberObservation => ({
  ...member(1, { received: `0:1-${received}`, receiver: { isProxied: true }, syncPeriod: 0 }),
  syncProxy: { responds: true, report: { ...IDLE, ...report }, problem: undefined },
});

/** Records one poll a second. @returns the latency, the group size and the number of samples */
function measured(polls: readonly MemberObservation[]): readonly unknown[] {
  const history = new SyncHistory();
  for (const [second, poll] of polls.entries()) history.record(poll, second * 1000);
  const sync = history.describe(polls.at(-1) ?? assert.fail(), polls.length * 1000);
  return [sync?.latencyMs, sync?.groupSize, sync?.samples];
}

const BUSY = proxied({ syncs: 10, syncMs: 20, received: 81 });

test('derives the latency and the group size from the increase of the counters', () => {
  assert.deepEqual(measured([BUSY]), [null, null, 0]);
  assert.deepEqual(measured([BUSY, proxied({ syncs: 20, syncMs: 50, received: 121 })]), [3, 4, 1]);
});

test('counts transactions that were received in an interval without a completed sync', () => {
  assert.deepEqual(measured([proxied(), proxied({ received: 81 }), BUSY]), [2, 8, 1]);
});

test('an idle replica keeps its measurements for 15 minutes', () => {
  const idleFor = (length: number) => measured([proxied(), ...Array.from({ length }, () => BUSY)]);
  assert.deepEqual(idleFor(890), [2, 8, 1]);
  assert.deepEqual(idleFor(910), [null, null, 0]);
});

test('skips the interval in which the proxy restarted', () => {
  const restarted = proxied({ syncs: 1, syncMs: 90, received: 500 });
  const later = proxied({ syncs: 11, syncMs: 110, received: 580 });
  assert.deepEqual(measured([proxied(), BUSY, restarted, later]), [2, 8, 2]);
});

test('does not count transactions that arrived over a direct connection', () => {
  const returned = proxied({ syncs: 11, syncMs: 22, received: 9000 });
  assert.deepEqual(measured([proxied(), BUSY, member(1)]), [null, null, 0]);
  assert.deepEqual(measured([proxied(), BUSY, member(1), returned]), [2, 8, 1]);
});

test('one slow sync does not change the latency, and only the last 60 samples count', () => {
  const polls = Array.from({ length: 100 }, (_, syncs) =>
    proxied({ syncs, syncMs: 2 * syncs + (syncs > 90 ? 5000 : 0), received: syncs + 1 }),
  );
  assert.deepEqual(measured(polls), [2, 1, 60]);
});

test('reports a bypass only for a replica that should use its proxy', () => {
  const describe = (observed: MemberObservation) =>
    new SyncHistory().describe({ ...observed, syncProxy: DEAD }, 0);
  assert.equal(describe(member(1))?.bypassReason, 'does not respond: ECONNREFUSED');
  assert.equal(describe(member(1, { skipsSyncs: true }))?.bypassReason, null);
  assert.equal(describe(primary(0)), null);
  assert.equal(describe(gone(0)), null);
});

test('a sync that lasts five seconds makes the status degraded, even without replication lag', () => {
  const summaryAfter = (syncingMs: number) => {
    const replica = proxied({ syncingMs });
    const members = [primary(0), replica, member(2)];
    const relayLogSync = new SyncHistory().describe(replica, 0);
    const found = { lagSeconds: 0, applying: null, blockers: [], relayLogSync };
    const diagnosis = new Map([['mysql-1', found]]);
    return summarize(decide(cluster(members)), { members, diagnosis, paused: false });
  };
  assert.equal(summaryAfter(4000).situation, 'healthy');
  assert.deepEqual(summaryAfter(5000), {
    situation: 'degraded',
    seconds: 5,
    reason: 'mysql-1 has been syncing its relay log for 5 s, and acknowledges nothing meanwhile',
    remedy: 'Check the disk of mysql-1.',
  });
});
