import assert from 'node:assert/strict';
import { test } from 'node:test';
import { headlineOf } from './headline.ts';

/** The state while mysql-1 is down, with changes to mysql-1's row and to mysql-2. */
function stateWith({ updating, own = {}, other = {} }) {
  const reason = 'mysql-1 is unreachable';
  const row = (name, more) => ({ name, kind: 'mysql', state: 'running', health: 'ok', ...more });
  return headlineOf({
    updating,
    processes: [row('mysql-0'), row('mysql-1', { state: 'starting', ...own }), row('mysql-2')],
    operator: {
      epoch: 1,
      primary: 'mysql-0',
      paused: false,
      situation: 'degraded',
      decision: { kind: 'nothing', situation: 'degraded', reason },
      members: [
        { name: 'mysql-0', role: 'primary' },
        { name: 'mysql-1', role: 'unreachable' },
        { name: 'mysql-2', role: 'replica', ...other },
      ],
    },
  }).state;
}

test('the state is updating only if the planned restart explains every problem', () => {
  assert.equal(stateWith({ updating: 'mysql-1' }), 'updating');
  assert.equal(stateWith({}), 'degraded');
  assert.equal(stateWith({ updating: 'gateway-0' }), 'degraded');
  assert.equal(stateWith({ updating: 'mysql-1', other: { role: 'rejoining' } }), 'degraded');
  assert.equal(
    stateWith({ updating: 'mysql-1', own: { problem: 'has damaged data' } }),
    'degraded',
  );
});
