import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scanner } from './scanner.ts';

const TABLE = { database: 'shop', name: 'one', path: '`shop`.`one`', storage: [], definedAt: 0 };
const EXECUTED = '3e11fa47-71ca-11e1-9e33-c80aa9429562:1';
const MEMBERS = {
  primary: { name: 'mysql-0' },
  replicas: [{ name: 'mysql-1' }],
  areCurrent: () => true,
};

/**
 * Fakes a primary whose table has the fingerprint `1 a`, and a replica.
 * @param catchUpMs how long the replica takes to reach each snapshot of the primary
 * @param fingerprintAt the replica's fingerprint at a time
 */
function fakeMembers(catchUpMs, fingerprintAt) {
  const seen = { now: 0, rounds: 0, guards: 0 };
  function rowsOf(member, sql) {
    if (sql.includes('WAIT_FOR_EXECUTED_GTID_SET')) return [{ isLate: 0 }];
    if (member.name === 'mysql-1' && sql.includes('CONSISTENT SNAPSHOT')) {
      seen.rounds += 1;
      seen.now += catchUpMs;
    }
    if (sql.includes('LIMIT 0')) seen.guards += 1;
    if (sql.includes('gtid_owned')) return [{ earlier: EXECUTED, owned: '', later: EXECUTED }];
    if (sql.includes('information_schema.COLUMNS')) return [{ name: 'id', type: 'int' }];
    if (!sql.includes('fingerprint')) return [];
    return [{ fingerprint: member.name === 'mysql-0' ? '1 a' : fingerprintAt(seen.now) }];
  }
  const clock = {
    now: () => seen.now,
    // Only a round's watchers pass a signal. They never wake up here.
    sleep: (ms, signal) =>
      signal === undefined ? Promise.resolve(void (seen.now += ms)) : new Promise(() => {}),
  };
  const open = async ({ member }) => ({
    id: 1,
    query: async (sql) => [rowsOf(member, sql)],
    end() {},
  });
  return { seen, scanner: new Scanner({ open, clock }) };
}

test('reads from snapshots for ten seconds, however long a replica took to catch up', async () => {
  const { seen, scanner } = fakeMembers(12_000, () => '1 a');
  await scanner.scan(MEMBERS, TABLE);
  scanner.prepareFor(9000);
  seen.now += 9000;
  await scanner.scan(MEMBERS, TABLE);
  assert.equal(seen.rounds, 1);
  seen.now += 2000;
  await scanner.scan(MEMBERS, TABLE);
  assert.equal(seen.rounds, 2);
});

test("waits in the same snapshots for a lagging replica to run the primary's DDL", async () => {
  const { seen, scanner } = fakeMembers(3000, (now) => (now < 5000 ? '2 b' : '1 a'));
  assert.deepEqual((await scanner.scan(MEMBERS, TABLE)).differing, []);
  assert.deepEqual(seen, { now: 5000, rounds: 1, guards: 0 });
});

for (const [catchUpMs, now] of [
  [0, 0],
  [3000, 8950],
  [25_000, 59_950],
])
  test(`confirms a lasting difference under a guard, with a lag of ${catchUpMs} ms`, async () => {
    const { seen, scanner } = fakeMembers(catchUpMs, () => '2 b');
    assert.deepEqual((await scanner.scan(MEMBERS, TABLE)).differing, ['mysql-1']);
    assert.deepEqual(seen, { now, rounds: 2, guards: 1 });
  });
