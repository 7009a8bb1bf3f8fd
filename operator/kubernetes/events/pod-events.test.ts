import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Pod } from '../../../common/kubernetes-client/api.ts';
import { podEvents } from './pod-events.ts';

const at = (time: string): string => `2026-12-25T08:${time}Z`;

function eventsOf(status: object, metadata: object = {}): readonly string[] {
  const pod = {
    metadata: { name: 'redis-1', creationTimestamp: at('00:00'), ...metadata },
    status: { startTime: at('00:01'), ...status },
  };
  return podEvents(pod as unknown as Pod).map((one) => `${one.at.slice(14, 19)} ${one.text}`);
}

const ready = (status: string, time: string): object => ({
  conditions: [{ type: 'Ready', status, lastTransitionTime: at(time) }],
});

test("a pod's events have Kubernetes' own times", () => {
  const created = '00:00 redis-1 was created';
  assert.deepEqual(eventsOf(ready('False', '00:01')), [created]);
  assert.deepEqual(eventsOf(ready('True', '00:09')), [created, '00:09 redis-1 is ready']);
  const terminated = { exitCode: 137, reason: 'OOMKilled', finishedAt: at('10:00') };
  const containerStatuses = [{ name: 'redis', lastState: { terminated } }, { name: 'other' }];
  assert.deepEqual(eventsOf({ ...ready('False', '10:01'), containerStatuses }), [
    created,
    '10:00 redis-1 container redis exited with code 137 (OOMKilled)',
    '10:01 redis-1 is not ready',
  ]);
  const deleted = { deletionTimestamp: at('20:30'), deletionGracePeriodSeconds: 30 };
  assert.deepEqual(eventsOf(ready('False', '20:02'), deleted), [
    created,
    '20:00 redis-1 was deleted',
  ]);
});
