import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { MEMBER_LOCK, USERS } from '../../../common/names.ts';
import { STRICT, waitFor } from '../../../drills/harness/wait.ts';
import { value } from '../../../testing/harness/replication.ts';
import { startMembers } from '../../../testing/harness/servers.ts';
import { forTask, type Context } from '../../act/context.ts';
import { CLOCK } from '../../operator.ts';
import { MemberControl } from '../control.ts';
import { openSession } from '../session.ts';
import { Locks } from './locks.ts';
import { NotLeadingError, type LockAccess } from './member-lock.ts';

const LIMIT = { timeout: 60_000 };
const servers = await startMembers({ count: 3 });
const made: Locks[] = [];

afterEach(() => {
  for (const locks of made.splice(0)) locks.close();
});
after(() => servers.stop(), LIMIT);

/**
 * Creates one operator's leader election locks on the test members.
 * @param platform simulates the Kubernetes Lease; by default there is none, as on a single machine
 */
function operatorLocks(
  platform: LockAccess['platform'] = {
    mayTakeLocks: () => Promise.resolve(false),
    yields: () => false,
  },
  clock = CLOCK,
): Locks {
  const locks = new Locks(servers.members, {
    login: { user: USERS.operator, password: servers.passwords.operator },
    open: openSession,
    clock,
    platform,
  });
  made.push(locks);
  return locks;
}

/** Ends the session that holds a member's lock. */
async function endHolder(index: number): Promise<void> {
  using connection = await (servers.members[index] ?? assert.fail()).connect('operator');
  const holder = await value<number>(connection, 'SELECT IS_USED_LOCK(?)', [MEMBER_LOCK]);
  await connection.query('KILL ?', [holder]);
}

/** Retries taking the locks, as the control loop does, until a quorum of them is held. */
const lead = (locks: Locks): Promise<void> =>
  waitFor(
    'the locks',
    async () => {
      await locks.maintain();
      return locks.leads;
    },
    STRICT,
  );
/** Retries taking the locks until those of all members are held. */
const leadAll = (locks: Locks): Promise<void> =>
  waitFor(
    'all locks',
    async () => {
      await locks.maintain();
      return locks.all.every(({ held }) => held);
    },
    STRICT,
  );

test(
  'only one of two operators becomes the leader, and the other holds no leader election lock on any member',
  LIMIT,
  async () => {
    const first = operatorLocks();
    const second = operatorLocks();
    await leadAll(first);
    await second.maintain();
    assert.deepEqual([first.leads, second.leads], [true, false]);
    assert.ok(second.all.every(({ held }) => !held));
    assert.throws(() => second.of('mysql-0'), NotLeadingError);
    first.release();
    await lead(second);
  },
);

test(
  'the operator with the Kubernetes Lease can take the leader election locks away from another operator',
  LIMIT,
  async () => {
    const first = operatorLocks();
    const second = operatorLocks({
      mayTakeLocks: () => Promise.resolve(true),
      yields: () => false,
    });
    await leadAll(first);
    await lead(second);
    await waitFor('the first to notice', () => !first.leads, STRICT);
  },
);

test(
  'an operator without the Kubernetes Lease waits 400 ms before it takes free leader election locks',
  LIMIT,
  async () => {
    let now = 0;
    const platform = { mayTakeLocks: () => Promise.resolve(false), yields: () => true };
    const locks = operatorLocks(platform, { ...CLOCK, now: () => now });
    for (const lock of locks.all) await waitFor('a free lock', () => lock.free(), STRICT);
    for (now of [0, 399]) await locks.maintain();
    assert.equal(locks.leads, false);
    now = 400;
    await lead(locks);
  },
);

test(
  'an operator releases its leader election locks if it holds them on fewer members than a quorum',
  LIMIT,
  async () => {
    const first = operatorLocks();
    const second = operatorLocks();
    const taken = async (index: number): Promise<boolean> =>
      (await first.all[index]?.take()) === true;
    await waitFor('two locks of the first', async () => (await taken(0)) && taken(1), STRICT);
    await second.maintain();
    assert.ok(second.all.every(({ held }) => !held));
    await leadAll(first);
  },
);

test(
  'once an operator has lost leadership, the tasks that it started earlier cannot run statements, even if it becomes the leader again',
  LIMIT,
  async () => {
    const locks = operatorLocks();
    await leadAll(locks);
    const operator = { user: USERS.operator, password: servers.passwords.operator };
    const controls = new Map(
      locks.all.map((lock) => [
        lock.member.name,
        new MemberControl({
          lock,
          operator,
          open: openSession,
          replicationPassword: '',
          members: 3,
        }),
      ]),
    );
    const begun = forTask({ locks, controls } as unknown as Context, new AbortController().signal);
    await begun.controls.get('mysql-2')?.run('DO 0');
    await endHolder(0);
    await endHolder(1);
    await waitFor('the loss to be seen', () => !locks.leads, STRICT);
    await leadAll(locks);
    await assert.rejects(
      async () => begun.controls.get('mysql-2')?.run('DO 0'),
      /has lost its leader election locks/,
    );
  },
);

test(
  "when an operator's statement times out, its session is killed, which frees the leader election lock on that member",
  LIMIT,
  async () => {
    const locks = operatorLocks();
    await leadAll(locks);
    await assert.rejects(locks.of('mysql-1').run('DO SLEEP(60)', 200), { name: 'DeadlineError' });
    await waitFor('the lock again', async () => (await locks.all[1]?.take()) === true, STRICT);
  },
);

test("a member's lock rejects statements while a CLONE runs", LIMIT, async () => {
  const locks = operatorLocks();
  await leadAll(locks);
  const lock = locks.of('mysql-1');
  const clone = await lock.openForClone();
  await assert.rejects(lock.run('DO 0', 100), /mysql-1 is being re-seeded/);
  await lock.endClone(clone);
  assert.deepEqual(await lock.run('SELECT 1 AS one', 1000), [{ one: 1 }]);
  assert.equal(lock.held, true);
});
