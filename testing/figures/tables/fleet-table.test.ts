import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../common/paths.ts';
import { fleetTable, withFleet } from './fleet-table.ts';

test('new results with many connections reach the table and both statements of the README', () => {
  const local = { commit: 'abc1234', machine: '2 cores', writeGapMs: 1234, aborts: 7 };
  const kubernetes = { ...local, writeGapMs: 56_700, aborts: 199 };
  const all = { stack: null, drills: [], fleet: { local, kubernetes } };
  assert.match(fleetTable(all), /^\| local .* \| 1\.2 s \| 7 \| at abc1234 on 2 cores \|$/m);
  assert.match(
    withFleet(readFileSync(join(ROOT, 'README.md'), 'utf8'), all),
    /pause for 1\.2 s, and 7 transactions.*Kubernetes.*pause for 57 s, and 199 transactions/s,
  );
});
