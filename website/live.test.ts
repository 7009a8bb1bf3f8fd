import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Received } from '../dashboard/browser/received.ts';
import { CALM, linkOf, startOf, type Start } from '../proof/simulation/start.ts';
import { Live } from './live.ts';
import { NARRATED_SCENARIOS } from './scenarios.ts';

Error.stackTraceLimit = 5;

/** Runs a simulation up to the given time. */
async function liveAt(start: Start, at: number): Promise<Live> {
  const live = new Live(start, turn);
  await live.go(at);
  return live;
}

/** Applies the simulation's new events as the page does. */
function worldOf(live: Live, world = new Received()): Received {
  for (const news of live.news()) world.apply(news);
  return world;
}

const linesOf = (live: Live): readonly string[] =>
  live.lines.map(({ at, who, what }) => `${at} ${who}: ${what}`);

test('a member that the user kills stays down until the user restarts it', async () => {
  const live = await liveAt(CALM, 5000);
  await live.obey({ do: 'kill', part: 'mysql-0' });
  await live.go(15_000);
  const world = worldOf(live);
  assert.equal(world.part('mysql-0')?.state, 'stopped');
  const { from, to = '' } = world.whole?.lastFailover ?? {};
  assert.deepEqual([from, world.part(to)?.role], ['mysql-0', 'primary']);
  await live.obey({ do: 'back', part: 'mysql-0' });
  await live.go(20_000);
  const { state, role } = worldOf(live, world).part('mysql-0') ?? {};
  assert.deepEqual([state, role], ['running', 'replica']);
  const { verdict } = world;
  assert.deepEqual([verdict?.failed, verdict?.lost, verdict?.twice], [0, 0, 0]);
  assert.ok((verdict?.acknowledged ?? 0) > 500);
});

for (const fault of ['freeze', 'cut'] as const) {
  for (const part of ['mysql-0', 'operator', 'clients']) {
    test(`in the demo simulation, a ${fault} fault on ${part} lasts until the user recovers that component`, async () => {
      const live = await liveAt(CALM, 5000);
      await live.obey({ do: fault, part });
      await live.go(12_000);
      const state = { freeze: 'frozen', cut: 'isolated' }[fault];
      assert.equal(worldOf(live).part(part)?.fault, state);
      await live.obey({ do: 'back', part });
      // Allow plenty of time: recovery by CLONE restarts mysqld twice, and each simulated shutdown
      // may take seconds.
      await live.go(35_000);
      const world = worldOf(live);
      assert.equal(world.part(part)?.level, 'healthy');
      assert.equal(world.verdict?.lost, 0);
    });
  }
}

test('the demo simulation refuses an impossible fault, such as freezing a dead member, and does not record it for replay', async () => {
  const live = await liveAt(CALM, 5000);
  await live.obey({ do: 'kill', part: 'mysql-1' });
  assert.equal(await live.obey({ do: 'freeze', part: 'mysql-1' }), 'mysql-1 is not running.');
  assert.equal(await live.obey({ do: 'kill', part: 'mysql-7' }), 'Unknown component mysql-7.');
  assert.match((await live.obey({ do: 'kill', part: 'clients' })) ?? '', /cannot be killed/);
  assert.equal(live.start.actions.length, 1);
});

test('with two members down, no write is acknowledged and none is lost', async () => {
  const live = await liveAt(CALM, 5000);
  await live.obey({ do: 'kill', part: 'mysql-1' });
  await live.obey({ do: 'kill', part: 'mysql-2' });
  await live.go(5500);
  const before = worldOf(live).verdict?.acknowledged;
  await live.go(9000);
  const { verdict } = worldOf(live);
  assert.deepEqual([verdict?.acknowledged, verdict?.lost], [before, 0]);
});

test('seeking back and forward in the demo simulation, or opening a shared link to it, reproduces the same events', async () => {
  const live = await liveAt(CALM, 5000);
  await live.obey({ do: 'freeze', part: 'mysql-0' });
  await live.go(9000);
  await live.obey({ do: 'back', part: 'mysql-0' });
  await live.go(12_000);
  const lines = linesOf(live);
  await live.go(6000);
  assert.deepEqual(
    linesOf(live),
    lines.filter((line) => Number.parseFloat(line) <= 6000),
  );
  await live.go(12_000);
  assert.deepEqual(linesOf(live), lines);
  const start = startOf(linkOf(live.start));
  assert.ok(start !== undefined);
  assert.deepEqual(linesOf(await liveAt(start, start.at)), lines);
  assert.throws(() => startOf(linkOf(live.start).slice(0, -20)), /link is invalid/);
});

test('injecting a fault after seeking back in time discards the faults that the user had injected at later times', async () => {
  const live = await liveAt(CALM, 8000);
  await live.obey({ do: 'kill', part: 'mysql-0' });
  await live.go(10_000);
  await live.go(7000);
  await live.obey({ do: 'kill', part: 'mysql-1' });
  await live.go(10_000);
  assert.deepEqual(live.start.actions, [{ at: 7000, do: 'kill', part: 'mysql-1' }]);
  assert.equal(worldOf(live).part('mysql-0')?.role, 'primary');
});

test('stepping forward or back moves the demo simulation to its next or previous event', async () => {
  const live = await liveAt(CALM, 5000);
  await live.obey({ do: 'kill', part: 'mysql-0' });
  const seen = [live.now];
  for (let step = 0; step < 10; step += 1) {
    await live.step('on');
    seen.push(live.now);
  }
  assert.deepEqual(
    seen,
    [...new Set(seen)].toSorted((a, b) => a - b),
  );
  await live.step('back');
  assert.equal(live.now, seen.at(-2));
  await live.go(30_000);
  await live.step('back');
  assert.equal(live.now, 29_000);
});

for (const { name, schedule, sentences, isUnfenced } of NARRATED_SCENARIOS) {
  test(`the narration of scenario ${name} appears in order and matches the simulation`, async () => {
    const live = new Live({ schedule, actions: [], at: 0, story: name }, turn);
    const world = new Received();
    // Skip the last sentence of narration in the no-fencing scenario, because only the browser
    // build can disable fencing. site.integration.test.ts covers that sentence.
    const count = isUnfenced === true ? sentences.length - 1 : sentences.length;
    for (let told = 0; told < count; told += 1) {
      await live.go(30_000);
      const { title, text } = sentences[told] ?? { title: '', text: '' };
      assert.equal(live.told, told + 1, `“${title}” comes next`);
      assert.ok(title.length <= 52 && text.length <= 78, `“${title}” and its text have room`);
      worldOf(live, world);
      if (/accepts writes|takes over/.test(title)) {
        assert.match(
          world.parts.find(({ role }) => role === 'primary')?.name ?? '',
          /^mysql-[12]$/,
        );
      }
      assert.equal(world.verdict?.lost, 0);
    }
  });
}

test("decodes demo links from holdfast 0.2.0, which store the user's actions in a field named 'deeds'", () => {
  const deeds = [{ at: 7000, do: 'kill', part: 'mysql-1' }];
  const start = startOf(`#${btoa(JSON.stringify({ schedule: CALM.schedule, deeds, at: 0 }))}`);
  assert.deepEqual(start?.actions, [{ at: 7000, do: 'kill', part: 'mysql-1' }]);
});
