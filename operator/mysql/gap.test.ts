import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gtids, uuidOf } from '../decide/fixtures.ts';
import { gapIn } from './gap.ts';
import type { RawStatus } from './status.ts';

test('detects a GTID reset although tagged transactions followed it', () => {
  const status = { serverUuid: uuidOf(0), row: { serverUuid: uuidOf(0) } } as RawStatus;
  assert.match(gapIn(status, gtids('0:a:1-5')) ?? '', /was reset/);
  assert.equal(gapIn(status, gtids('0:1-3:a:1-5')), undefined);
  assert.equal(gapIn(status, gtids('1:a:1-5')), undefined);
});
