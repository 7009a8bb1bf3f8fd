import assert from 'node:assert/strict';
import { outcomeOf } from '../../gateway/testing/queries.ts';
import { slowTest } from '../tiers.ts';
import { gatewayOf, startEast } from './pair.ts';
import { startDistantWest } from './switches.ts';

slowTest('a forwarded transaction', { timeout: 400_000 }, async (t) => {
  const pair = await startEast((stack) => t.after(stack.discard));
  const { east, west, login } = pair;
  await using link = await startDistantWest(pair);
  await east.query('INSERT INTO shop.item VALUES (1)');
  const lock = 'SELECT id FROM item WHERE id = 1 FOR UPDATE';
  async function lockFromWest() {
    const session = await west.logIn({ ...login, ...gatewayOf(west) });
    for (const sql of ['BEGIN', lock]) await session.query(sql);
    return session;
  }

  await t.test('continues after a kill of the primary', async () => {
    using forwarded = await lockFromWest();
    east.signal(await east.primary(), 'SIGKILL');
    await forwarded.query('COMMIT');
    await east.healthy();
  });

  await t.test('does not continue if a lost link has given its lock to another', async () => {
    using forwarded = await lockFromWest();
    {
      using _ = link.cut('both ways');
      link.reset();
      using other = await east.logIn(login);
      await other.query(lock);
      await other.end();
      await east.output('switchover');
    }
    assert.equal(await outcomeOf(forwarded.query('COMMIT')), 1213);
  });
});
