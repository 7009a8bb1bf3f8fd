import assert from 'node:assert/strict';
import { SiteLink } from '../../drills/chaos/sites/link.ts';
import { slowTest } from '../tiers.ts';
import { assertRows, inRole, portOf, SETTINGS, startEast, startWest } from './pair.ts';
import { Writers } from './writers.ts';

slowTest(
  '200 clients see no error in ten switches, 30 ms apart',
  { timeout: 900_000 },
  async (t) => {
    let link;
    const pair = await startEast(
      (stack) => t.after(stack.discard),
      SETTINGS,
      async (west, east) => {
        link = await SiteLink.open([portOf(east), portOf(west)]);
        t.after(() => link[Symbol.asyncDispose]());
        return link.addresses[1];
      },
    );
    await startWest(pair, '--source', link.addresses[0]);
    const writers = new Writers(pair.login);
    t.after(() => writers.stop());
    await writers.add(pair.east, 200, 2000);

    const pauses = [];
    for (let [from, to] = [pair.east, pair.west]; pauses.length < 10; [from, to] = [to, from]) {
      await writers.more();
      writers.takeLongest();
      await from.output('site', 'switch');
      await writers.more();
      pauses.push(writers.takeLongest());
      console.log(`switch ${pauses.length}: the longest write took ${pauses.at(-1)} ms`);
      await Promise.all([inRole(from, 'standby'), inRole(to, 'active')]);
    }
    assert.deepEqual(await writers.stop(), []);
    await assertRows(pair, writers.acknowledged);
    const count = await pair.east.query('SELECT COUNT(*) FROM shop.item');
    assert.deepEqual(count, [String(writers.acknowledged.size)]);
    assert.match(await pair.east.output('verify'), /standby/);
  },
);
