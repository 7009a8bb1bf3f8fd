import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import {
  checkOut,
  manifestsIn,
  missingFields,
  openWorkspace,
  requiring,
  succeed,
} from '../../testing/releases/release.ts';

const COMMIT = '9b3843c';

test('opens the data directory and restores the backups of 0.2.0', requiring(COMMIT), async (t) => {
  const main = join(await checkOut(COMMIT), 'cli/main.ts');
  const { directory, env, start, stop, healthy, archived, post, rows } = await openWorkspace(t);
  const data = join(directory, 'data');
  const restored = join(directory, 'restored');
  Object.assign(env, { BACKUP_REPOSITORY: join(directory, 'backups'), BACKUP_UPLOAD_SECONDS: '1' });
  const json = async (command: string, cli?: string): Promise<string> =>
    (await succeed([...command.split(' '), '--json', '--data', data], env, cli)).stdout;

  await start(data, main);
  await healthy();
  await succeed(['seed', '--rows', '150', '--data', data], env, main);
  await succeed(['backup', '--data', data], env, main);
  // This row is written after the full backup, so the restore must recover it from the archived
  // binary log.
  const created = await post('1 Größe Street');
  assert.equal(created.status, 201);
  const before = await rows();
  assert.equal(before.length, 151);
  const write = ['mysql', '--data', data, '-e', 'DROP TABLE IF EXISTS absent'];
  await archived(() => succeed(write, env, main));
  const oldStatus = await json('status', main);
  await stop();
  assert.deepEqual(missingFields(await json('backup list', main), await json('backup list')), []);
  await succeed(['restore', '--data', restored, '--of', data], env);

  await start(data);
  await healthy();
  assert.deepEqual(await rows(), before);
  assert.deepEqual(await post('1 Größe Street'), created);
  assert.equal((await post('2 Main Street')).status, 201);
  await succeed(['backup', '--data', data], env);
  assert.deepEqual(missingFields(oldStatus, await json('status')), []);

  env['BACKUP_REPOSITORY'] = '';
  await start(restored);
  assert.deepEqual(await rows(), before);
});

test(
  '"holdfast synth" accepts a settings file from holdfast 0.2.0, and can overwrite the manifests that 0.2.0 generated',
  requiring(COMMIT),
  async () => {
    const main = join(await checkOut(COMMIT), 'cli/main.ts');
    const directory = temporaryDirectory('holdfast-release-');
    const file = join(directory, 'holdfast.yaml');
    const out = join(directory, 'dist');
    writeFileSync(
      file,
      `namespace: shop
mysql: { bufferPoolMiB: 64, storage: { size: 5Gi } }
redis: { layer: double }
edge: { cacheSeconds: 5, service: LoadBalancer }
backup: { repository: 's3:https://backups.example.com/shop' }
`,
    );
    const command = ['synth', '--settings', file, '--set', 'images.holdfast=shop:2', '--out', out];
    await succeed(command, {}, main);
    // The changelog's upgrade step for a load balancer.
    await succeed([...command, '--set', 'api.auth=all', '--set', 'api.tokensSecret=tokens'], {});
    const manifests = manifestsIn(out);
    for (const expected of [
      'namespace: shop',
      'storage: 5Gi',
      'type: LoadBalancer',
      's3:https://backups.example.com/shop',
      'image: shop:2',
    ]) {
      assert.ok(manifests.includes(expected), expected);
    }
  },
);
