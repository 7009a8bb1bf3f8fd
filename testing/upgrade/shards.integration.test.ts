import assert from 'node:assert/strict';
import { delimiter, join } from 'node:path';
import { until } from '../../common/async/wait.ts';
import { untilPrinted } from '../../drills/harness/cli.ts';
import { SLOW } from '../../drills/harness/wait.ts';
import { shardOfId } from '../../service/shards/map.ts';
import { skipWithout } from '../harness/stock-server.ts';
import { TestStack } from '../harness/test-stack.ts';
import { RepeatingClients } from '../shards/clients.ts';
import { slowTest } from '../tiers.ts';

// MYSQL_84_DIR is an installation of MySQL 8.4, with its programs in bin/.
const OLD = process.env['MYSQL_84_DIR'] ?? '';
const OPTIONS = { skip: skipWithout('8.4') || skipWithout('9.7'), timeout: 1_500_000 };

slowTest(
  'upgrades the shards one at a time, and a shard added later runs the new MySQL series',
  OPTIONS,
  async (t) => {
    const stack = await TestStack.create({ maxShards: 3 });
    const { output: holdfast } = stack;
    const clients = new RepeatingClients(stack.url);
    t.after(() => clients.stop());
    t.after(stack.discard);
    const seriesOf = (...shards: number[]) =>
      Promise.all(
        shards.map(async (shard) =>
          (await holdfast('--shard', `${shard}`, 'mysql', '-NBe', 'SELECT @@version')).slice(0, 3),
        ),
      );
    const path = process.env['PATH'] ?? '';
    process.env['PATH'] = join(OLD, 'bin') + delimiter + path;
    const supervisor = stack.holdfast('start', '--set', 'mysql.shards=2');
    process.env['PATH'] = path;
    await untilPrinted(supervisor, /Dashboard: /);
    clients.start(2);

    await holdfast('--shard', '1', 'upgrade-mysql', '--yes');
    assert.deepEqual(await seriesOf(0, 1), ['8.4', '9.7']);
    await holdfast('--shard', '0', 'upgrade-mysql', '--yes');
    // The new shard must run 9.7, although the supervisor still has MySQL 8.4 on its PATH.
    await holdfast('scale', 'shards=3');
    assert.deepEqual(await seriesOf(0, 1, 2), ['9.7', '9.7', '9.7']);
    assert.match(await holdfast('--shard', '2', 'status'), /^shard 2 {2}database only/);
    await until({ ...SLOW, what: 'A write to shard 2' }, () =>
      [...clients.ids.values()].map(shardOfId).includes(2),
    );
    await clients.stop();

    await holdfast('stop');
    await untilPrinted(stack.holdfast('start'), /Dashboard: /);
    const { lost, duplicated, requests } = await clients.verify();
    assert.deepEqual([clients.failures, lost, duplicated], [[], [], []]);
    t.diagnostic(`${requests} requests`);
  },
);
