import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Context } from '../act/context.ts';
import type { Access } from '../mysql/poller.ts';
import { unknownPosition } from './purger.ts';
import { VolumeReconciler } from './reconciler.ts';

test('a full volume is still reported after its mysqld has exited', async () => {
  const context = {
    clock: { now: () => 0 },
    platform: { paused: () => true },
    locks: { leads: false },
  } as Context;
  const down = { open: () => Promise.reject(new Error('ECONNREFUSED')) } as unknown as Access;
  const member = { name: 'mysql-1' } as MemberAddress;
  const volume = new VolumeReconciler(context, member, unknownPosition());
  volume.update({ size: 2 ** 30, free: 0 }, down);
  volume.probe(down);
  await setImmediate();
  assert.equal(volume.isFull, true);
  assert.match(volume.report?.warning?.reason ?? '', /mysql-1 has 0 MiB of 1024 MiB free/);
});
