import assert from 'node:assert/strict';
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { run } from '../../common/system/run.ts';
import { runCli } from '../../drills/harness/cli.ts';
import { temporaryDirectory } from '../harness/directory.ts';
import { checkOut, commitOf, requiring, succeed } from './release.ts';

/** Every setting of 0.1.0, from its own defaults, without those that the changelog says to delete. */
async function settingsOfFirstRelease(cwd: string): Promise<string> {
  const print = `import('./charts-ts/settings.ts').then(({ DEFAULTS }) => {
    const settings = { ...structuredClone(DEFAULTS), namespace: 'shop' };
    delete settings.mysql.members;
    delete settings.mysql.syncRelayLog;
    delete settings.redis.servers;
    delete settings.edge.hostPorts;
    console.log(JSON.stringify(settings));
  })`;
  return (await run([process.execPath, '-e', print], { cwd })).stdout;
}

const CASES = [
  {
    version: '0.1.0',
    settings: settingsOfFirstRelease,
    expected: [/sync_relay_log = 1\b/, /^(?![^]*sync_relay_log = 10000)/],
  },
  {
    version: '0.2.0',
    settings: () => `namespace: shop
images: { holdfast: 'shop:2' }
mysql: { bufferPoolMiB: 64, storage: { size: 5Gi } }
redis: { layer: double }
edge: { cacheSeconds: 5, service: LoadBalancer }
backup: { repository: 's3:https://backups.example.com/shop' }`,
    // The changelog's upgrade step for a load balancer.
    added: ['--set', 'api.auth=all', '--set', 'api.tokensSecret=tokens'],
    expected: [
      /storage: 5Gi/,
      /type: LoadBalancer/,
      /backups\.example\.com\/shop/,
      /image: shop:2/,
    ],
  },
  {
    version: '0.3.0',
    settings: () => `namespace: shop
databases: { shop: { user: writer } }
gateway: { holdSeconds: 50, clients: { namespaces: [storefront] } }
mysql: { slowQueryMs: 500 }`,
    expected: [/storefront/, /long_query_time = "0\.5"/],
  },
  {
    version: '0.6.0',
    settings: () => 'namespace: shop',
    expected: [],
    canRoll: true,
  },
];

for (const { version, settings, added = [], expected, canRoll = false } of CASES)
  test(
    `synth accepts a settings file of ${version}, and ${canRoll ? 'overwrites' : 'refuses to overwrite'} that release's manifests`,
    requiring(commitOf(version)),
    async () => {
      const cwd = await checkOut(commitOf(version));
      const directory = temporaryDirectory('holdfast-release-');
      const file = join(directory, 'holdfast.yaml');
      writeFileSync(file, await settings(cwd));
      const options = ['--settings', file, '--out', join(directory, 'dist')];
      const synth = version === '0.1.0' ? ['charts-ts/main.ts'] : ['cli/main.ts', 'synth'];
      await run([process.execPath, ...synth, ...options], { cwd });
      if (!canRoll) {
        assert.match(
          (await runCli(['synth', ...options, ...added])).stderr,
          /Refused a rolling upgrade/,
        );
        rmSync(join(directory, 'dist'), { recursive: true });
      }
      await succeed(['synth', ...options, ...added], {});
      const manifests = globSync(join(directory, 'dist/*.yaml'))
        .map((path) => readFileSync(path, 'utf8'))
        .join('\n');
      for (const pattern of [/^ {2}namespace: shop$/m, ...expected])
        assert.match(manifests, pattern);
    },
  );
