import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unsafeSettings, type DurableSettings } from './settings.ts';

const GOOD: DurableSettings = {
  relay_log_recovery: 0,
  sync_binlog: 1,
  innodb_flush_log_at_trx_commit: 1,
  rpl_semi_sync_source_wait_for_replica_count: 1,
  rpl_semi_sync_source_timeout: 315_360_000_000,
  rpl_semi_sync_source_wait_point: 'AFTER_SYNC',
  rpl_semi_sync_source_wait_no_replica: 1,
  gtid_mode: 'ON',
  log_bin: 1,
  log_replica_updates: 1,
  skip_replica_start: 1,
  rpl_semi_sync_replica_enabled: 1,
  sync_relay_log: 1,
};

test('reports no unsafe MySQL settings for a correctly configured member', () => {
  assert.deepEqual(unsafeSettings(GOOD, 3), []);
  assert.deepEqual(
    unsafeSettings({ ...GOOD, rpl_semi_sync_source_wait_for_replica_count: 2 }, 5),
    [],
  );
});

test("sync_relay_log = 0 is not reported as unsafe while a replica's semisynchronous acknowledgments are off", () => {
  const catchingUp = { ...GOOD, rpl_semi_sync_replica_enabled: 0, sync_relay_log: 0 };
  assert.deepEqual(unsafeSettings(catchingUp, 3), []);
});

const WRONG: readonly (readonly [
  title: string,
  change: Partial<DurableSettings>,
  violation: string,
  members?: number,
])[] = [
  [
    'recovered-away: relay logs that a restart throws away',
    { relay_log_recovery: 1 },
    'relay_log_recovery must be OFF (a restart would discard acknowledged transactions)',
  ],
  ['binary logs that a power loss can truncate', { sync_binlog: 0 }, 'sync_binlog must be 1'],
  [
    'commits that a power loss can undo',
    { innodb_flush_log_at_trx_commit: 2 },
    'innodb_flush_log_at_trx_commit must be 1',
  ],
  [
    'raised-A: five members, one acknowledgment',
    {},
    'rpl_semi_sync_source_wait_for_replica_count must be 2',
    5,
  ],
  [
    'a time-out after which commits go unacknowledged',
    { rpl_semi_sync_source_timeout: 10_000 },
    'rpl_semi_sync_source_timeout must be at least 86400000',
  ],
  [
    'clients that see a commit before it is acknowledged',
    { rpl_semi_sync_source_wait_point: 'AFTER_COMMIT' },
    'rpl_semi_sync_source_wait_point must be AFTER_SYNC',
  ],
  [
    'commits that do not wait when no replica is connected',
    { rpl_semi_sync_source_wait_no_replica: 0 },
    'rpl_semi_sync_source_wait_no_replica must be ON',
  ],
  [
    'replication that starts before the GTID sets are compared',
    { skip_replica_start: 0 },
    'skip_replica_start must be ON (replication must not start before the GTID sets are compared)',
  ],
  [
    'acknowledgments of unsynced relay logs',
    { sync_relay_log: 10_000 },
    'sync_relay_log must be 1',
  ],
  ['no GTIDs', { gtid_mode: 'OFF' }, 'gtid_mode must be ON'],
];
for (const [title, change, violation, members = 3] of WRONG) {
  test(title, () => assert.deepEqual(unsafeSettings({ ...GOOD, ...change }, members), [violation]));
}
