import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Traffic, type Ended } from './traffic.ts';

function traffic(): {
  readonly traffic: Traffic;
  readonly at: (ms: number) => void;
  readonly write: (from: number, to: number, more?: Partial<Ended>) => void;
} {
  let now = 1000;
  const counted = new Traffic(() => now);
  const write = (startedMs: number, endedMs: number, more: Partial<Ended> = {}): void => {
    const plain = { action: 'create', failure: null, connection: null } as const;
    counted.ended({ ...plain, startedMs, endedMs, ...more });
  };
  return {
    traffic: counted,
    at: (ms) => {
      now = ms;
    },
    write,
  };
}

test('the traffic statistics count a slow write as waiting from the time it was sent', () => {
  const { traffic: counted, at, write } = traffic();
  const responded = counted.sent();
  at(1200);
  const { fromMs, moments } = counted.take();
  assert.deepEqual([fromMs, moments.map(({ held }) => held).join('')], [1000, '1'.repeat(14)]);
  responded();
  write(1000, 1200);
  at(1300);
  const next = counted.take().moments.map(({ held, writes }) => `${held}${writes}`);
  assert.equal(next.join(' '), '10 10 10 10 10 10 01 00 00 00');
});

test('the longest pause between successful writes includes a pause that has not ended, but excludes time when the test load was off', () => {
  const { traffic: counted, at, write } = traffic();
  assert.equal(counted.counts().longestPauseMs, null);
  write(1000, 1010);
  write(1020, 1050);
  assert.equal(counted.counts().longestPauseMs, 40);
  at(1200);
  assert.equal(counted.counts().longestPauseMs, 150);
  counted.rest();
  write(5000, 5010);
  at(5010);
  assert.equal(counted.counts().longestPauseMs, 40);
});

test('requests that fail because their nginx was killed are counted separately from other failed requests', () => {
  const { traffic: counted, write } = traffic();
  const on = (localPort: number): Ended['connection'] => ({
    id: localPort,
    openedMs: 0,
    localPort,
    address: '',
  });
  counted.edgeBroken({ fromMs: 1000, untilMs: 1000, ports: new Set([50_001]) });
  write(990, 1001, { failure: 'ECONNRESET', connection: on(50_001) });
  write(990, 1001, { failure: 'ECONNRESET', connection: on(50_002) });
  write(8000, 8001, { failure: 'ECONNRESET', connection: on(50_001) });
  const { failed, endedWithEdge, requests, acknowledged } = counted.counts();
  assert.deepEqual([failed, endedWithEdge, requests, acknowledged], [2, 1, 3, 0]);
  assert.equal(counted.failures().length, 2);
});

test('a failed request is not counted as an error while the nginx that it was sent to is frozen', () => {
  const { traffic: counted, write } = traffic();
  const frozen = { fromMs: 1000, untilMs: Infinity, ports: new Set([50_001]) };
  const connection = { id: 1, openedMs: 0, localPort: 50_001, address: '' };
  counted.edgeBroken(frozen);
  write(990, 9000, { failure: 'ECONNRESET', connection });
  assert.deepEqual([counted.counts().failed, counted.failures()], [0, []]);
  counted.edgeBroken({ ...frozen, untilMs: 9000 });
  write(13_000, 13_010, { failure: 'ECONNRESET', connection });
  const { failed, endedWithEdge } = counted.counts();
  assert.deepEqual([failed, endedWithEdge], [1, 1]);
});

test('failures() returns each failed request once, even after an earlier failure is reclassified as caused by a killed nginx', () => {
  const { traffic: counted, write } = traffic();
  const connection = { id: 1, openedMs: 0, localPort: 50_001, address: '' };
  write(990, 1001, { failure: 'ECONNRESET', connection });
  assert.deepEqual(counted.failures(), ['A request (create) failed after 11 ms: ECONNRESET']);
  assert.deepEqual(counted.failures(), []);
  counted.edgeBroken({ fromMs: 1000, untilMs: 1000, ports: new Set([50_001]) });
  write(8000, 8005, { failure: 'answered 500', connection });
  assert.deepEqual(counted.failures(), ['A request (create) failed after 5 ms: answered 500']);
});
