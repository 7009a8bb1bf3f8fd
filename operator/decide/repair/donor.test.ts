import assert from 'node:assert/strict';
import { test } from 'node:test';
import { closed, member, primary, type Sketch } from '../fixtures.ts';
import { pickDonors } from './donor.ts';

function donorsWith(replica: Sketch, recipient: Sketch = {}, usesXa = false): readonly string[] {
  const source = primary(0, { executed: '0:1-20000', purged: '0:1-100' });
  return pickDonors({
    members: [source, member(1, replica), closed(2, recipient)],
    recipient: 'mysql-2',
    primary: 'mysql-0',
    primaryStatus: source.status,
    usesXa,
  });
}

test('prefers the primary as the clone donor if XA transactions are in use', () => {
  assert.deepEqual(donorsWith({ executed: '0:1-20000' }, {}, true), ['mysql-0', 'mysql-1']);
});

test('prefers a replica to the primary as the clone donor, even if the replica lags slightly', () => {
  assert.deepEqual(donorsWith({ executed: '0:1-20000' }), ['mysql-1', 'mysql-0']);
  assert.deepEqual(donorsWith({ executed: '0:1-19000', received: '0:1-19990' }), [
    'mysql-1',
    'mysql-0',
  ]);
});

for (const [name, sketch] of Object.entries<Sketch>({
  'lags far behind': { executed: '0:1-9000' },
  'has an errant transaction': { executed: '0:1-19000,1:1' },
  'has an errant transaction in its relay log': { received: '2:1' },
  'lags and does not apply': { applier: { running: false } },
  'cannot apply its next transaction': { executed: '0:1-20000', applier: { error: 'crashed' } },
  'lags and is closed': { offline: true },
  'lacks the epoch row': { row: null },
  'is given up': { isGivenUp: true },
  'does not respond': { contact: { kind: 'refused' } },
}))
  test(`clones the primary if the replica ${name}`, () => {
    assert.deepEqual(donorsWith({ executed: '0:1-19000', ...sketch }), ['mysql-0']);
  });

test('never picks a clone donor of another MySQL release series than the recipient', () => {
  const old = { executed: '0:1-20000', version: '8.4.2' };
  assert.deepEqual(donorsWith(old), ['mysql-0']);
  assert.deepEqual(donorsWith(old, old), ['mysql-1']);
  assert.deepEqual(donorsWith({ executed: '0:1-20000' }, old), []);
});

test("does not clone an errant replica, even if no other member runs the recipient's MySQL release series", () => {
  const old = { version: '8.4.2' };
  assert.deepEqual(donorsWith({ ...old, executed: '0:1-20000,1:1' }, old), []);
});
