import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { Listing, Mode } from '../protocol.ts';
import { assertOnlyForKey } from '../testing/canary.ts';
import { openFakeInstallation } from '../testing/installation.ts';
import { assertRefusesEverything } from '../testing/read-only.ts';
import { Visitor } from '../testing/visitor.ts';
import { publicPartOf } from './access/public.ts';

const WAIT_MS = 30_000;

async function visit(context: TestContext, mode: Mode) {
  const installation = await openFakeInstallation(mode);
  const visitor = await Visitor.at(installation.adminUrl);
  const admin = await Visitor.at(installation.adminUrl);
  context.after(async () => {
    visitor.leave();
    admin.leave();
    await installation.close();
  });
  await visitor.heard('status', ({ shard }) => shard === 1, WAIT_MS);
  return { installation, visitor, admin };
}

test('a read-only dashboard refuses every command on every shard, even from an administrator', async (context) => {
  const { installation, visitor, admin } = await visit(context, 'read-only');
  await assertRefusesEverything(admin);
  assert.deepEqual(installation.done, []);
  const offered = visitor.news.flatMap((news) => ('faults' in news ? [news.faults] : []));
  assert.deepEqual(offered, [[], []]);
});

test('a guarded dashboard injects a fault only with the confirmation of its target and namespace', async (context) => {
  const { installation, visitor } = await visit(context, 'guarded');
  const confirmed = 'Kill mysql-0 (primary): pod mysql-0 in namespace shop-shard-1';
  const kill = { do: 'kill', part: 'mysql-0', shard: 1 } as const;
  assert.deepEqual(await visitor.propose(kill), [{ ...kill, confirmed }]);
  await visitor.propose({ ...kill, confirmed: 'yes' });
  await visitor.propose({ ...kill, confirmed, shard: 0 });
  await visitor.propose({ ...kill, confirmed, do: 'freeze' });
  await visitor.propose({ do: 'story', story: 'surprise' });
  assert.deepEqual(installation.done, []);
  assert.equal(await visitor.submit({ ...kill, confirmed }), '');
  assert.equal(await visitor.submit({ do: 'back', part: 'web-0' }), '');
  assert.deepEqual(installation.done, ['shop-shard-1 kill mysql-0', 'shop back web-0']);
});

test("a confirmation lapses when the target's role changes", async (context) => {
  const { installation, visitor } = await visit(context, 'guarded');
  const [kill = assert.fail()] = await visitor.propose({ do: 'story', story: 'master-kill' });
  assert.equal(kill.confirmed, 'Kill redis-0 (master): pod redis-0 in namespace shop');
  installation.setRole('replica');
  await visitor.shows(
    'no master',
    ({ parts }) => parts.every(({ role }) => role !== 'master'),
    WAIT_MS,
  );
  const [again] = await visitor.propose(kill);
  assert.equal(again?.confirmed, 'Kill redis-0 (replica): pod redis-0 in namespace shop');
  assert.deepEqual(installation.done, []);
});

test('the test load starts at once in a demonstration, and otherwise only on request', async (context) => {
  const firstLoad = async (visitor: Visitor): Promise<string> =>
    (await visitor.heard('verdict', () => true, WAIT_MS)).problem?.split(':')[0] ?? '';
  assert.equal(await firstLoad((await visit(context, 'demo')).visitor), 'load gentle');
  const { visitor } = await visit(context, 'guarded');
  assert.equal(await visitor.submit({ do: 'load', load: 'heavy' }), '');
  assert.equal(await firstLoad(visitor), 'load heavy');
});

test('a malformed command gets status 400', async (context) => {
  const { installation, visitor } = await visit(context, 'guarded');
  for (const body of [
    '',
    'null',
    '{"do":"load","load":"huge"}',
    '{"do":"story","story":"constructor"}',
    '{"do":"scale","part":"web-0"}',
    '{"do":"back","part":"web-0","shard":"1"}',
  ])
    assert.equal((await visitor.request('POST', 'command', body)).status, 400, body);
  assert.deepEqual(installation.done, []);
});

test('without the key, no mode has commands, listings, details or test load', async (context) => {
  for (const mode of ['demo', 'guarded', 'read-only'] as const) {
    const installation = await openFakeInstallation(mode);
    context.after(() => installation.close());
    for (const link of [installation.url, `${installation.url}#key=secreT`]) {
      const stranger = await Visitor.at(link);
      await stranger.heard('status', ({ shard }) => shard === 1, WAIT_MS);
      for (const path of ['sessions', 'events', 'failovers', 'part/web-0'])
        assert.equal((await stranger.request('GET', path)).status, 403, path);
      assert.match(await stranger.submit({ do: 'kill', part: 'web-0' }), /needs the key/);
      assert.equal((await stranger.heard('load', () => true, WAIT_MS)).load, 'off');
      stranger.leave();
    }
    assert.deepEqual([installation.done, installation.reads], [[], { events: 0, sessions: 0 }]);
  }
});

test('in every mode, a canary reaches only viewers with the key', async (context) => {
  for (const mode of ['demo', 'guarded', 'read-only'] as const) {
    const installation = await openFakeInstallation(mode);
    context.after(() => installation.close());
    await assertOnlyForKey(installation.adminUrl, [
      /canary_table/,
      /canary on shop/,
      /canary in the log/,
    ]);
  }
});

test('no string of any event, and no new field, carries a sentence to a viewer without the key', async (context) => {
  const { admin } = await visit(context, 'demo');
  await admin.heard('verdict', () => true, WAIT_MS);
  for (const event of admin.news) {
    const poisoned = JSON.stringify(event, (field, value: unknown) => {
      if (typeof value === 'string') return field === 'kind' ? value : `${value} by canary`;
      const isRecord = typeof value === 'object' && value !== null && !Array.isArray(value);
      return isRecord ? { ...value, added: 'canary' } : value;
    });
    const visible = publicPartOf(JSON.parse(poisoned) as typeof event);
    assert.doesNotMatch(JSON.stringify(visible), /canary/);
  }
});

test('listings are bounded, share their reads, and keep a failover among 5,000 later events', async (context) => {
  const { installation, admin } = await visit(context, 'read-only');
  const listings = await Promise.all(
    ['failovers', 'events', 'sessions', 'sessions'].map(
      async (path) => (await (await admin.request('GET', path)).json()) as Listing,
    ),
  );
  assert.deepEqual(
    listings.map(({ rows }) => rows.length),
    [1, 200, 200, 200],
  );
  assert.match(listings[2]?.summary ?? '', /^20,000 sessions, .* would not survive/);
  assert.deepEqual(installation.reads, { events: 1, sessions: 1 });
});
