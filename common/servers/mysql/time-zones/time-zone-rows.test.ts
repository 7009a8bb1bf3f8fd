import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeZoneRows } from './time-zone-rows.ts';

const { zones, names, transitions, types } = timeZoneRows();
const idOf = (name: string) => names.find(([one]) => one === name)?.[1] ?? assert.fail(name);

function offsetAt(name: string, time: string): unknown {
  const id = idOf(name);
  const seconds = Date.parse(time) / 1000;
  const type = transitions.findLast(([zone, at]) => zone === id && Number(at) <= seconds)?.[2] ?? 0;
  return types.find(([zone, one]) => zone === id && one === type)?.[2];
}

test('each time zone starts with its UTC offset of 1970, and changes its offset at the exact second of each transition', () => {
  assert.deepEqual(
    [
      offsetAt('Europe/Paris', '2024-03-31T00:59:59Z'),
      offsetAt('Europe/Paris', '2024-03-31T01:00:00Z'),
      offsetAt('America/New_York', '2037-07-01T00:00:00Z'),
      offsetAt('Africa/Monrovia', '1971-01-01T00:00:00Z'),
      offsetAt('Asia/Kolkata', '2024-01-01T00:00:00Z'),
    ],
    [3600, 7200, -14_400, -2670, 19_800],
  );
});

test('different names of one time zone share a zone ID, and every time zone has an initial UTC offset (transition type 0)', () => {
  assert.equal(idOf('US/Eastern'), idOf('America/New_York'));
  assert.equal(idOf('UTC'), idOf('Etc/UTC'));
  assert.equal(types.filter(([, type]) => type === 0).length, zones.length);
});
