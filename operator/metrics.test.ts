import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_MARK } from '../common/mysql/unlogged-mark.ts';
import { closed, cluster, gone, LOST, member, primary } from './decide/fixtures.ts';
import type { MemberObservation } from './decide/observation.ts';
import type { Diagnosis } from './diagnose/diagnosis.ts';
import { createMetrics } from './metrics.ts';

async function samples(
  name: string,
  members: readonly MemberObservation[],
  diagnosis: Diagnosis = new Map(),
): Promise<string[]> {
  const page = await createMetrics(() => ({
    observation: cluster(members),
    diagnosis,
    leads: true,
    paused: false,
    lastContactMs: new Map(),
  })).page();
  const prefix = `holdfast_operator_${name}`;
  const lines = page.split('\n').filter((line) => line.startsWith(prefix));
  return lines.map((line) => line.slice(prefix.length).trim());
}

const DOWN = { contact: { kind: 'refused' } } as const;

test('the failover counter is exported as 0 before the first failover', async () => {
  const lines = await samples('failovers_total', [primary(0), member(1), member(2)]);
  assert.ok(lines.includes('{situation="crashed"} 0'));
});

for (const [what, members, expected] of [
  ['a healthy cluster', [primary(0), member(1), member(2)], '0'],
  ['a failover that can proceed', [gone(0), member(1), member(2)], '0'],
  ['a failover without a quorum', [gone(0), member(1, DOWN), member(2)], '1'],
  [
    'a held member',
    [primary(0), member(1, { mark: { ...NO_MARK, state: 'held' } }), member(2)],
    '1',
  ],
] as const) {
  test(`the needs_administrator gauge is ${expected} for ${what}`, async () => {
    assert.deepEqual(await samples('needs_administrator', members), [expected]);
  });
}

for (const [what, members, expected] of [
  ['a running replica', [primary(0), member(1), member(2)], '0'],
  ['a receiver that cannot connect', [primary(0), member(1, { receiver: LOST }), member(2)], '1'],
  ['a stopped applier', [primary(0), member(1, { applier: { running: false } }), member(2)], '1'],
  ['an unreachable member', [primary(0), closed(1, DOWN), member(2)], '0'],
  ['a replica without a primary', [gone(0), member(1, { receiver: LOST }), member(2)], '0'],
] as const) {
  test(`the replication_stopped gauge is ${expected} for ${what}`, async () => {
    assert.deepEqual(await samples('replication_stopped', members), [
      '{member="mysql-0"} 0',
      `{member="mysql-1"} ${expected}`,
      '{member="mysql-2"} 0',
    ]);
  });
}

test('exports the sync latency and the group size only for a replica that has measurements', async () => {
  const found = { lagSeconds: 0, applying: null, blockers: [] };
  const idle = { latencyMs: null, groupSize: null, samples: 0, syncingMs: null };
  const proxied = { ...idle, usesProxy: true, bypassReason: null, latencyMs: 2, groupSize: 8 };
  const bypassed = { ...idle, usesProxy: false, bypassReason: 'is shutting down' };
  const diagnosis = new Map(
    Object.entries({
      'mysql-1': { ...found, relayLogSync: proxied },
      'mysql-2': { ...found, relayLogSync: bypassed },
    }),
  );
  assert.deepEqual(await samples('sync_', [primary(0), member(1), member(2)], diagnosis), [
    'proxy_used{member="mysql-1"} 1',
    'proxy_used{member="mysql-2"} 0',
    'proxy_bypassed{member="mysql-1"} 0',
    'proxy_bypassed{member="mysql-2"} 1',
    'latency_seconds{member="mysql-1"} 0.002',
    'group_size{member="mysql-1"} 8',
  ]);
});
