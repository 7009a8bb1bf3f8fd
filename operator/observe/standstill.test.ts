import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Standstill, StandstillReport } from './standstill.ts';

test('reports each event loop stall only once', () => {
  const standstill = new Standstill();
  standstill.expect(1000);
  assert.equal(standstill.check(1150), 0);
  assert.equal(standstill.check(61_000), 60_000);
  assert.equal(standstill.check(61_001), 0);
});

test('warns when event loop stalls add up to a second, and warns again only after a minute with no stall', () => {
  const report = new StandstillReport();
  assert.equal(report.add(214, 1000), undefined);
  assert.equal(report.add(600, 3000), undefined);
  assert.match(report.add(300, 4000) ?? '', /was stalled for 1\.1 s within the last 10 s/);
  assert.equal(report.add(900, 5000), undefined, 'told already');
  assert.equal(report.add(2000, 60_000), undefined, 'no minute has passed without it');
  assert.match(report.add(2000, 130_000) ?? '', /was stalled for 2\.0 s/);
});
