import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LayerHealth } from './layer-health.ts';
import type { SelfTest } from './self-test.ts';

const WELL = { canServe: true, ms: 1 };
const BUSY = { canServe: true, ms: 300 };
const SLOW = { canServe: true, ms: 800 };
const CUT_OFF = { canServe: false, ms: 1, problem: 'is cut off' };
const SILENT = undefined;

/** A layer whose processes are tested every 250 ms. */
function layerOf(mayWithdraw = true) {
  const layer = new LayerHealth(mayWithdraw);
  let now = 0;
  /** @returns the events, each with the milliseconds since this call */
  const run = (ms: number, tests: Record<string, SelfTest | undefined>): string[] => {
    const events: string[] = [];
    for (const began = now; now - began < ms; now += 250)
      for (const [name, result] of Object.entries(tests))
        for (const { code } of layer.record(name, result, now))
          events.push(`${now - began} ${name} ${code.replace('PROCESS_', '')}`);
    return events;
  };
  return { layer, run };
}

const moves = (events: string[]) => events.filter((one) => /WITHDRAWN|RETURNED/.test(one));

test('withdraws a process that cannot serve while another can, and returns it', () => {
  const { layer, run } = layerOf();
  run(5000, { a: WELL, b: WELL });
  assert.deepEqual(run(5000, { a: CUT_OFF, b: WELL }), ['1500 a IMPAIRED', '1500 a WITHDRAWN']);
  assert.deepEqual(layer.stateOf('a'), { problem: 'is cut off', inService: false });
  assert.deepEqual(run(5000, { a: WELL, b: WELL }), ['0 a RECOVERED', '2000 a RETURNED']);
  assert.deepEqual(layer.stateOf('a'), {});
});

test('ignores a fault that is as short as a failover', () => {
  const { run } = layerOf();
  run(5000, { a: WELL, b: WELL });
  assert.deepEqual([...run(1250, { a: CUT_OFF, b: WELL }), ...run(5000, { a: WELL, b: WELL })], []);
});

test('moves no clients for a shared fault that begins and ends a second apart', () => {
  const { run } = layerOf();
  run(5000, { a: WELL, b: WELL });
  const events = [
    ...run(1000, { a: CUT_OFF, b: WELL }),
    ...run(60_000, { a: CUT_OFF, b: CUT_OFF }),
    ...run(1000, { a: CUT_OFF, b: WELL }),
    ...run(5000, { a: WELL, b: WELL }),
  ];
  assert.deepEqual(moves(events), []);
  assert.equal(events.length, 4);
});

test('a withdrawn process stays out when its fault spreads, and returns when it alone responds', () => {
  const { run } = layerOf();
  run(5000, { a: CUT_OFF, b: WELL });
  assert.deepEqual(moves(run(10_000, { a: CUT_OFF, b: CUT_OFF })), []);
  assert.deepEqual(moves(run(10_000, { a: CUT_OFF, b: SILENT })), ['250 a RETURNED']);
});

test('a withdrawn process that passes returns at once if no other does', () => {
  const { run } = layerOf();
  run(5000, { a: CUT_OFF, b: WELL });
  assert.deepEqual(moves(run(500, { b: CUT_OFF, a: WELL })), ['0 a RETURNED']);
});

test('withdraws a slow process only in favor of a prompt one', () => {
  const { run } = layerOf();
  assert.deepEqual(run(10_000, { a: SLOW, b: BUSY }), ['2500 a IMPAIRED']);
  assert.deepEqual(run(5000, { b: WELL, a: SLOW }), ['2500 a WITHDRAWN']);
});

test('a slow process returns when the others cannot serve at all', () => {
  const { run } = layerOf();
  assert.deepEqual(moves(run(5000, { b: WELL, a: SLOW })), ['2500 a WITHDRAWN']);
  assert.deepEqual(moves(run(60_000, { b: CUT_OFF, a: SLOW })), ['1500 a RETURNED']);
});

test('backs off a process that passes only while it is withdrawn', () => {
  const { run } = layerOf();
  const returns = [1, 2, 3].flatMap(() => {
    run(3000, { b: WELL, a: SLOW });
    return moves(run(9000, { b: WELL, a: WELL }));
  });
  assert.deepEqual(returns, ['2000 a RETURNED', '4000 a RETURNED', '8000 a RETURNED']);
});

test('withdraws no unresponsive process while most are unresponsive', () => {
  const { run } = layerOf();
  assert.deepEqual(moves(run(10_000, { a: SILENT, b: SILENT, c: WELL })), []);
  assert.deepEqual(moves(run(500, { b: WELL, c: WELL, a: SILENT })), ['0 a WITHDRAWN']);
});

test('only reports a problem that does not keep a process from serving', () => {
  const { run } = layerOf();
  const degraded = { ...WELL, problem: 'has no cache' };
  assert.deepEqual(run(10_000, { a: degraded, b: WELL }), ['1500 a IMPAIRED']);
  assert.deepEqual(layerOf(false).run(10_000, { a: CUT_OFF, b: WELL }), ['1500 a IMPAIRED']);
});
