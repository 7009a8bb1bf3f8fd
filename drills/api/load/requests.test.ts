import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EdgeFault } from '../../../dashboard/server/test-load.ts';
import { figuresOf, isOnBroken } from './requests.ts';
import { connection, failed, request, requestsOf } from './testing.ts';

test('a failed request is attributed to a killed nginx only if the request used that nginx and failed within three seconds of the kill', () => {
  const broken: EdgeFault = { fromMs: 1000, untilMs: 1000, ports: new Set([5001]) };
  const isExcused = (port: number, openedMs: number, endedMs: number): boolean =>
    isOnBroken(failed(endedMs - 10, endedMs, connection(port, openedMs)), broken);
  assert.equal(isExcused(5001, 100, 1005), true);
  assert.equal(isExcused(5003, 1500, 3900), true, 'opened later');
  assert.equal(isExcused(5002, 100, 1005), false, 'on the other nginx');
  assert.equal(isExcused(5001, 100, 900), false, 'before the fault');
  assert.equal(isExcused(5001, 100, 4001), false, 'too late');
});

test("a failed request on a frozen nginx's connection is attributed to the freeze, however long the freeze lasts", () => {
  const frozen: EdgeFault = { fromMs: 1000, untilMs: Infinity, ports: new Set([5001]) };
  const request = failed(900, 11_020, connection(5001, 100));
  assert.equal(isOnBroken(request, frozen), true);
  assert.equal(isOnBroken(request, { ...frozen, untilMs: 11_000 }), true);
  assert.equal(isOnBroken(request, { ...frozen, untilMs: 8000 }), false);
});

test("if a failed nginx's connections are unknown, a failed request is attributed to that nginx by the request's destination address", () => {
  const ours = 'http://127.0.0.1:8000';
  const broken: EdgeFault = {
    fromMs: 1000,
    untilMs: 3000,
    ports: null,
    addresses: new Set([ours]),
  };
  const isExcused = (openedMs: number, endedMs: number, address = ours): boolean => {
    const startedMs = Math.max(openedMs, endedMs - 20_000);
    return isOnBroken(failed(startedMs, endedMs, connection(1, openedMs, address)), broken);
  };
  assert.equal(isExcused(100, 21_000), true);
  assert.equal(isExcused(2900, 22_900), true, 'opened while it hung');
  assert.equal(isExcused(3001, 23_001), false, 'opened when it was gone');
  assert.equal(isExcused(100, 21_000, 'http://127.0.0.1:8001'), false, 'to the other nginx');
  assert.equal(isOnBroken(failed(100, 1500, null), broken), false, 'never connected');
});

test('after the virtual IP has moved, only failures on earlier connections are attributed to the frozen nginx, until it is back', () => {
  const address = 'http://127.0.0.1:8000';
  const broken = {
    fromMs: 1000,
    movedMs: 1600,
    untilMs: 6000,
    ports: null,
    addresses: new Set([address]),
  };
  const isExcused = (openedMs: number, startedMs: number) =>
    isOnBroken(failed(startedMs, startedMs + 10, connection(1, openedMs, address)), broken);
  assert.equal(isExcused(100, 5050), true);
  assert.equal(isExcused(1601, 5050), false, 'opened to the new holder');
  assert.equal(isExcused(100, 6001), false, 'sent after the return');
});

test('statistics include failures, the longest write gap and the maximum latencies', () => {
  const requests = requestsOf(
    request('create', 200, 250),
    request('replace', 400, 450),
    request('page', 300, 312),
    failed(490, 890, connection(5001, 100)),
    request('delete', 800, 850),
  );
  const figures = {
    requests: 5,
    acknowledgedWrites: 3,
    failed: 1,
    failedOnBroken: 0,
    longestWriteGapMs: 400,
    longestWriteGapFromMs: 450,
    slowestWriteMs: 400,
    slowestReadMs: 12,
  };
  assert.deepEqual(figuresOf(requests), figures);
  assert.deepEqual(figuresOf(requests, { fromMs: 500, untilMs: 500, ports: new Set([5001]) }), {
    ...figures,
    failed: 0,
    failedOnBroken: 1,
    slowestWriteMs: 50,
  });
});
