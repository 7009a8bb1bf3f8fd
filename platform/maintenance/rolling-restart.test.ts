import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextRestart } from './rolling-restart.ts';
import { observation } from './testing.ts';

function stepWhileReloading(name: string, kind: 'mysql' | 'web' = 'mysql') {
  const status = observation('9.7.4 primary, 9.7.4 replica, 9.7.4 replica');
  Object.assign(status.operator?.members[1] ?? {}, { reloadedPercent: 47 });
  return nextRestart([{ name, kind }], status)?.reason;
}

test('a rolling restart of MySQL waits while another replica reloads its buffer pool', () => {
  const waiting = 'mysql-1 is reloading its buffer pool (40%)';
  assert.equal(stepWhileReloading('mysql-0'), waiting);
  assert.equal(stepWhileReloading('mysql-2'), waiting);
  assert.equal(stepWhileReloading('mysql-1'), 'updating mysql-1');
  assert.equal(stepWhileReloading('web-0', 'web'), 'updating web-0');
});
