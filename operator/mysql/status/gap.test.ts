import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, primary, uuidOf } from '../../decide/fixtures.ts';
import { gapIn, wasResetBetween } from './gap.ts';
import type { RawStatus } from './raw-status.ts';

test('detects a reset of the GTID set even if transactions with tagged GTIDs were committed afterward', () => {
  const status = { serverUuid: uuidOf(0), row: { serverUuid: uuidOf(0) } } as RawStatus;
  assert.match(gapIn(status, gtids('0:a:1-5')) ?? '', /was reset/);
  assert.equal(gapIn(status, gtids('0:1-3:a:1-5')), undefined);
  assert.equal(gapIn(status, gtids('1:a:1-5')), undefined);
});

test('the operator treats a shrinking gtid_executed as a binary log reset only if the primary has neither restarted nor changed', () => {
  const before = primary(0, { executed: '0:1-100', wroteSinceStart: true }).status;
  const after = { ...before, executed: gtids('0:1-3') };
  assert.equal(wasResetBetween(before, after), true);
  assert.equal(wasResetBetween(after, before), false);
  assert.equal(wasResetBetween(before, { ...after, wroteSinceStart: false }), false);
  assert.equal(wasResetBetween(before, { ...after, serverUuid: uuidOf(1) }), false);
  assert.equal(wasResetBetween(before, { ...after, row: { ...after.row, epoch: 2 } }), false);
});
