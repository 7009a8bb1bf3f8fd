import assert from 'node:assert/strict';
import { join } from 'node:path';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import { repositoryBytes } from '../../../data/backup/space/measure.ts';
import { restorableNow } from '../../../data/backup/testing/stack.ts';
import { DEFAULT_BACKUPS } from '../../../drills/harness/cli.ts';
import { SLOW, waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { set, TestStack } from '../../../testing/harness/test-stack.ts';
import { queryRestored, succeed } from '../../../testing/releases/release.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { pathsIn } from '../stack/layout.ts';

const LIMIT_MIB = 60;
/** Each of these updates logs 8 MB that cannot be compressed, and leaves the table's size as it is. */
const UPDATE = 'UPDATE shop.item SET body = RANDOM_BYTES(1000), version = version + 1';
const UPDATES = 16;

slowTest('the built-in repository', { timeout: 900_000 }, async (t) => {
  const stack = await TestStack.create({ env: { ...DEFAULT_BACKUPS, BACKUP_UPLOAD_SECONDS: '1' } });
  t.after(stack.discard);
  const { location } = builtInPaths(pathsIn(stack.dataDir).backup);
  await stack.start(...set('databaseOnly=true', 'gateway.replicas=0', 'backup.builtInMiB=1'));
  await stack.query('CREATE DATABASE shop');
  await stack.query(`CREATE TABLE shop.item (id SERIAL PRIMARY KEY, version INT, body BLOB)
    SELECT 0 AS version, RANDOM_BYTES(1000) AS body FROM mysql.time_zone_transition LIMIT 4000`);

  await t.test('refuses data above its limit, and names the remedy', async () => {
    await assert.rejects(stack.output('backup'), /larger than the limit.*raise backup.builtInMiB/);
    await stack.output('reload', ...set(`backup.builtInMiB=${LIMIT_MIB}`));
    await restorableNow(stack);
  });

  await t.test('returns to its limit after twice as much is written', async () => {
    for (let count = 0; count < UPDATES; count += 1) {
      await stack.query(UPDATE);
      for (const member of ['mysql-0', 'mysql-1', 'mysql-2'])
        await stack.query('FLUSH LOCAL BINARY LOGS', member);
      await restorableNow(stack);
    }
    const fits = async () => (await repositoryBytes(location)) <= LIMIT_MIB * 2 ** 20;
    await waitFor('the repository to fit', fits, { ...SLOW, everyMs: 1000 });
    assert.match(await stack.output('events'), /because the built-in repository is nearly full/);
  });

  await t.test('keeps its history while a configured repository is in use', async () => {
    const clusters = async (env = {}): Promise<readonly string[]> => {
      const { stdout } = await succeed(['backup', 'list', '--json', '--data', stack.dataDir], env);
      return JSON.parse(stdout).map(({ cluster }) => cluster);
    };
    const builtIn = await clusters();
    const repository = join(temporaryDirectory('holdfast-built-in-'), 'backups');
    const { stderr } = await stack.run('reload', ...set(`backup.repository=${repository}`));
    assert.match(stderr, /earlier backups stay in[^]*STORE THE BACKUP PASSWORD/);
    await restorableNow(stack);
    assert.notDeepEqual(await clusters(), builtIn);
    assert.deepEqual(await clusters({ BACKUP_REPOSITORY: '' }), builtIn);
    await stack.query(UPDATE);

    const back = await stack.run('reload', ...set('backup.repository='));
    assert.match(back.stderr, /gets no further backups/);
    await restorableNow(stack);
    assert.deepEqual(await clusters(), builtIn);
    assert.deepEqual((await stack.status()).backup?.gaps, []);
  });

  await t.test('restores everything of a stopped stack', async () => {
    await stack.stop();
    const data = join(temporaryDirectory('holdfast-built-in-'), 'data');
    await succeed(['restore', '--data', data, '--of', stack.dataDir], {});
    const sql = 'SELECT COUNT(*) AS items, MIN(version) AS version FROM shop.item';
    assert.deepEqual(await queryRestored(data, sql, t.signal), [{ items: 4000, version: 17 }]);
  });
});
