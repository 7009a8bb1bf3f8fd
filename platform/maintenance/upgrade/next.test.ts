import assert from 'node:assert/strict';
import { test } from 'node:test';
import { refusedIn } from '../../../common/sql/incompatible.ts';
import { observation, UUID } from '../testing.ts';
import { whyUnsupported } from './check.ts';
import { nextRollback, positionOf } from './next-rollback.ts';
import { next } from './next.ts';

const UPGRADE = { from: '8.4.2', to: { version: '9.7.4', name: 'new' }, assigned: [] };
const DESIRED = { kind: 'upgrade', shard: 0, until: 'end', ...UPGRADE } as const;

const brief = ({ kind, member }: { kind: string; member?: string }): string =>
  member === undefined ? kind : `${kind} ${member}`;

for (const [members, until, step] of [
  ['8.4 primary, 8.4 replica, 8.4 replica', 'end', 'upgrade mysql-2'],
  ['8.4 primary, 8.4 replica, 9.7 replica', 'end', 'upgrade mysql-1'],
  ['8.4 replica, 8.4 primary, 9.7 replica', 'end', 'move primary mysql-0'],
  ['8.4 primary, 9.7 replica, 9.7 replica', 'end', 'switch over'],
  ['8.4 primary, 9.7 replica, 9.7 replica', 'switchover', 'done'],
  ['8.4 closed, 9.7 primary, 9.7 replica', 'end', 'upgrade mysql-0'],
  ['9.7 replica, 9.7 primary, 9.7 replica', 'end', 'finish'],
  ['8.4 primary, 8.4 replica, 9.7 closed', 'end', 'wait'],
  ['8.4 replica, 9.7 primary, 9.7 closed', 'end', 'wait'],
  ['8.4 fenced, 8.4 fenced, 9.7 fenced', 'end', 'wait'],
] as const)
  test(`the next upgrade step is "${step}" when the members are [${members}] and the upgrade should stop at the ${until}`, () => {
    const observed = { status: observation(members), upgrade: UPGRADE, backedUp: [], followUp: '' };
    assert.equal(brief(next({ ...DESIRED, until }, observed)), step);
  });

for (const [series, backedUp, step] of [
  ['8.4', [], 'back up'],
  ['8.4', ['8.4.2'], 'begin'],
  ['9.7', ['8.4.2'], 'back up'],
  ['9.7', ['8.4.2', '9.7.4'], 'done'],
] as const)
  test(`the next step of an upgrade from 8.4 to 9.7 is "${step}" when the members run ${series} and ${backedUp.length} backups have been taken`, () => {
    const status = { ...observation(`${series} primary`), backup: {} };
    assert.equal(next(DESIRED, { status, upgrade: undefined, backedUp, followUp: '' }).kind, step);
  });

for (const [members, assigned, step] of [
  ['8.4 primary, 9.7 replica, 9.7 replica', ['mysql-1', 'mysql-2'], 'revert mysql-1'],
  ['8.4 primary, 8.4 reseeding, 9.7 replica', ['mysql-2'], 'wait'],
  ['8.4 primary, 8.4 replica, 9.7 replica', [], 'revert mysql-2'],
  ['8.4 primary, 9.7 unreachable, 9.7 replica', ['mysql-2'], 'read position mysql-1'],
  ['8.4 primary, 8.4 replica 10, 9.7 unreachable', [], 'set aside mysql-2'],
  ['8.4 primary, 8.4 replica 9, 9.7 unreachable', [], 'wait'],
  ['8.4 primary, 8.4 closed, 9.7 unreachable', [], 'wait'],
  ['8.4 primary, 8.4 replica, 8.4 replica', [], 'abandon'],
  ['8.4 closed, 9.7 primary, 9.7 replica', ['mysql-1', 'mysql-2'], 'failed'],
] as const)
  test(`the next step of an upgrade rollback is "${step}" when the members are [${members}]`, () => {
    const status = observation(members, 'holds data of MySQL 9.7');
    const observed = {
      status,
      upgrade: { ...UPGRADE, assigned },
      required: { 'mysql-2': `${UUID}:1-10` },
    };
    assert.equal(brief(nextRollback({ ...DESIRED, kind: 'rollback' }, observed)), step);
  });

test("a rollback's checkpoint omits the GTIDs of former server UUIDs", () => {
  const { operator } = observation('8.4 primary, 8.4 replica, 9.7 unreachable');
  assert.ok(operator !== null);
  const former = '00000000-0000-0000-0000-000000000000:1-5:g0_0:1-9';
  const executed = `${former},${UUID}:1-10:g0_0:1-3`;
  const positionWith = (serverUuid: string | null): string | undefined =>
    positionOf({
      ...operator,
      members: operator.members.map((member) => ({ ...member, executed, serverUuid })),
    });
  assert.equal(positionWith(UUID), `${UUID}:1-10:g0_0:1-3`);
  assert.equal(positionWith(null), executed);
});

test('supports only the upgrade from 8.4 to 9.7', () => {
  assert.equal(whyUnsupported('8.4.2', '9.7.4'), undefined);
  assert.match(whyUnsupported('9.7.4', '8.4.2') ?? '', /cannot be downgraded from 9\.7 to 8\.4/);
  assert.match(whyUnsupported('8.4.2', '9.1.0') ?? '', /not supported, only from 8\.4 to 9\.7/);
  assert.match(
    whyUnsupported('9.7.4', '10.0.0') ?? '',
    /from MySQL 9\.7 to 10\.0 is not supported/,
  );
});

test('the upgrade check finds functions removed and words reserved in MySQL 9.7 in SQL code, but not in strings or comments', () => {
  assert.equal(refusedIn(String.raw`concat(_utf8mb4\'cube\',md5(1))`).length, 1);
  assert.equal(refusedIn(String.raw`SELECT 'my_app\'s cube', @library`).length, 0);
  assert.equal(refusedIn('SELECT md5 (RAND()) FROM library').length, 2);
  assert.deepEqual(
    refusedIn("SELECT 'md5(x)', sha2(a, 256), s.library FROM `library` -- cube"),
    [],
  );
});
