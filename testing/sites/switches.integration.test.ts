import assert from 'node:assert/strict';
import { slowTest } from '../tiers.ts';
import { assertRows, gatewayOf, startEast } from './pair.ts';
import { startDistantWest, switchSites } from './switches.ts';
import { Writers } from './writers.ts';

slowTest('200 clients see no error in ten switches', { timeout: 900_000 }, async (t) => {
  const pair = await startEast((stack) => t.after(stack.discard));
  await using _ = await startDistantWest(pair);
  const writers = new Writers(pair.login);
  t.after(() => writers.stop());
  await writers.add(gatewayOf(pair.east), 200, 2000);

  t.diagnostic(`The longest writes, ms: ${(await switchSites(pair, writers, 10)).join(', ')}`);

  assert.deepEqual(await writers.stop(), []);
  await assertRows(pair, writers.acknowledged);
  const count = await pair.east.query('SELECT COUNT(*) FROM shop.item');
  assert.deepEqual(count, [String(writers.acknowledged.size)]);
  assert.match(await pair.east.output('verify'), /The standby site .* has the same rows/);

  using forwarded = await pair.west.logIn({ ...pair.login, ...gatewayOf(pair.west) });
  await pair.east.discard();
  await pair.west.output('site', 'promote', '--accept-loss', '--yes');
  await assert.rejects(forwarded.query('SELECT 1'), { fatal: true });
});
