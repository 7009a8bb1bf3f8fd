import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { parseGtidSet } from '../../common/gtid/set.ts';
import { Random } from '../../drills/random.ts';
import { isBeyondOwn, TagPool } from './pool.ts';

const UUID = '11111111-2222-3333-4444-555555555555';

/** A primary's commits by tag, and its sessions, each with the tag under which it can commit. */
function primary() {
  const commits = new Map<string, number>();
  const threads = new Set<{ own: string; tag: string | undefined }>();
  const survey = () => ({
    serverUuid: UUID,
    marked: new Set([...threads].map(({ own }) => own)),
    executed: parseGtidSet([...commits].map(([tag, last]) => `${UUID}:${tag}:1-${last}`).join()),
    lease: { id: 'lease', slot: 0 },
  });
  return { commits, threads, survey, pool: () => new TagPool(survey(), async () => survey()) };
}

for (const seed of [1, 2, 3]) {
  test(`a tag has one user at a time, an exact count, and one account (seed ${seed})`, async () => {
    const random = new Random(seed, 0);
    const { commits, threads, pool: openPool } = primary();
    const pool = openPool();
    const accounts = new Map<string, string>();
    const sessions = [];
    const orphans = [];
    const assign = (thread, { name, commits: count }) => {
      assert.equal(count, commits.get(name) ?? 0, name);
      assert.ok(!threads.values().some(({ tag }) => tag === name), name);
      thread.tag = name;
    };
    const commit = ({ tag }) => commits.set(tag, (commits.get(tag) ?? 0) + 1);
    for (let step = 0; step < 4000; step += 1) {
      while (sessions.length < 300) {
        const own = await pool.take();
        const session = { own: own.name, tag: undefined, isBusy: false, hasBorrowed: false };
        const giveUp = () => {
          const count = session.isBusy ? undefined : (commits.get(session.tag) ?? 0);
          if (count !== undefined) session.tag = undefined;
          return count;
        };
        session.borrower = { own, account: random.chance(0.5) ? 'a' : 'b', giveUp };
        assign(session, own);
        threads.add(session);
        sessions.push(session);
      }
      const at = Math.floor(random.between(0, sessions.length));
      const session = sessions[at];
      const { own, borrower } = session;
      if (isBeyondOwn(own) && (!session.hasBorrowed || session.tag === undefined)) {
        assign(session, pool.sharedTags().lend(borrower));
        session.hasBorrowed = true;
        assert.equal(accounts.get(session.tag) ?? borrower.account, borrower.account);
        accounts.set(session.tag, borrower.account);
      }
      commit(session);
      session.isBusy = random.chance(0.05);
      pool.sharedTags().offer(borrower);
      if (random.chance(0.1)) {
        sessions.splice(at, 1);
        session.isBusy = true;
        const isClean = random.chance(0.5);
        if (isClean) threads.delete(session);
        else orphans.push(session);
        pool.release(own, isClean ? commits.get(session.tag) : undefined);
      }
      if (orphans.length > 3) {
        commit(orphans[0]);
        threads.delete(orphans.shift());
      }
    }
    assert.ok(commits.size < 170, `${commits.size} tags for 300 sessions`);
  });
}

test('no tag is shared while a session of an earlier pool could commit under it', async (t) => {
  const { commits, threads, pool: openPool } = primary();
  const survivor = { own: 'g0_64', tag: 's0_0' };
  threads.add(survivor);
  let now = 0;
  t.mock.method(performance, 'now', () => now);
  const pool = openPool();
  const later = async () => {
    now += 2000;
    pool.sharedTags();
    await nextTurn();
    return pool.sharedTags();
  };
  assert.equal(await later(), undefined);
  commits.set('s0_0', 7);
  threads.delete(survivor);
  const borrower = { own: { name: 'g0_65', commits: 0 }, account: 'a', giveUp: () => undefined };
  assert.deepEqual((await later())?.lend(borrower), { name: 's0_0', commits: 7 });
});
