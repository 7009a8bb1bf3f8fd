import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { SqlPorts } from './ports.ts';

test('a gateway that cannot listen retries until it is withdrawn', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const listen = t.mock.fn(() => Promise.reject(new Error('EADDRINUSE')));
  const ports = new SqlPorts({ listen }, { sharesPorts: 'yes' }, { error: () => undefined });
  ports.setInService(true);
  await nextTurn();
  t.mock.timers.tick(1000);
  assert.equal(listen.mock.callCount(), 2);

  await nextTurn();
  ports.setInService(false);
  t.mock.timers.tick(1000);
  assert.equal(listen.mock.callCount(), 2);
});
