import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ExpiryView } from '../../common/expiry/expiry.ts';
import type { OperatorView } from '../../operator/view.ts';
import { shardHealth } from '../status/shard-health.ts';
import { checkExpiries } from './check-expiry.ts';

const item = (kind: ExpiryView['kind'], state: ExpiryView['state']): ExpiryView => ({
  kind,
  state,
  name: 'gateway',
  expiresAt: '2030-01-01T00:00:00.000Z',
  reason: `A ${kind} is ${state}.`,
  remedy: 'Renew it.',
});

const OPERATOR = { acting: true, paused: false, epoch: 1, primary: null, members: [], events: [] };

/** @param operators the operator of each shard */
function findingsOf(...operators: readonly OperatorView[]): readonly string[] {
  const shards = operators.map((operator, shard) =>
    Object.assign(shardHealth({ operator, processes: [] }), { shard, joined: true }),
  );
  const status = {
    operator: operators[0] ?? null,
    shards,
    processes: [],
    events: [],
    startedAt: '',
  };
  return checkExpiries(status).map(({ result, cause }) => `${result}: ${cause}`);
}

test('reports what expires on any shard, and fails only for an expired certificate', () => {
  const first = [item('certificate', 'expired'), item('certificate', 'valid')];
  const second = [item('certificate', 'expiring'), item('password', 'expired')];
  assert.deepEqual(
    findingsOf({ ...OPERATOR, expiries: first }, { ...OPERATOR, expiries: second }),
    [
      'error: A certificate is expired.',
      'warning: Shard 1: A certificate is expiring.',
      'warning: Shard 1: A password is expired.',
    ],
  );
});

test('names the next expiry, and claims nothing for an operator that reports none', () => {
  assert.deepEqual(findingsOf({ ...OPERATOR, expiries: [item('certificate', 'valid')] }), [
    'ok: Nothing expires soon. The gateway certificate is next, at 2030-01-01T00:00:00.000Z.',
  ]);
  assert.deepEqual(findingsOf(OPERATOR), []);
});
