import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parse } from 'yaml';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { settingsFrom } from '../../common/config/settings.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { valuesFile, valuesOf } from './adopt-values.ts';
import { adoptableSettings, whyNotAdoptable } from './adopt.ts';
import type { Members } from './installation/releases.ts';

const IMAGES = { holdfast: 'holdfast:dev', mysql: 'mysql:9.7' };

/** A client that reads the manifests of the settings, as if they had been applied. */
function installedWith(values: object, edit = (json: string): string => json): Kube {
  const json = JSON.stringify(Object.values(manifestsOf(settingsFrom([values]))).flat());
  const objects = JSON.parse(edit(json)) as readonly Members[];
  const find = (resource: string, name: string): Promise<unknown> =>
    Promise.resolve(
      objects.find(
        ({ kind, metadata }) =>
          `${kind}s`.toLowerCase() === resource.toLowerCase() && metadata.name === name,
      ),
    );
  const kube = {
    namespace: 'holdfast',
    find,
    get: find,
    list: () => Promise.resolve([]),
    in: () => kube,
  };
  return kube as unknown as Kube;
}

test('the values state databaseOnly and the images, and omit the namespace', () => {
  const settings = settingsFrom([{ namespace: 'db', 'create.namespace': false }]);
  assert.deepEqual(valuesOf(settings), {
    databaseOnly: false,
    images: IMAGES,
    create: { namespace: false },
  });
});

test('the values file gives the same settings in YAML 1.1, with databases and accounts in order', () => {
  const settings = settingsFrom([
    {
      databases: { zoo: null, no: { user: 'y' } },
      accounts: { ops: { role: 'admin' }, ann: { role: 'read-only', databases: ['zoo'] } },
      'mysql.config': { slow_query_log: 'ON', max_join_size: '18446744073709551615' },
      'monitoring.labels': { on: '010', '1e3': 'no', 'example.com/a': '1e3' },
    },
  ]);
  const values = parse(valuesFile(valuesOf(settings)), { version: '1.1' }) as {
    databases: unknown;
  };
  assert.deepEqual(settingsFrom([values]), settings);
  assert.deepEqual(values.databases, [
    { name: 'zoo', user: 'zoo' },
    { name: 'no', user: 'y' },
  ]);
});

test('the values state the buffer pool only if it does not follow from the memory', async () => {
  const mysqlOf = async (mysql: object): Promise<unknown> =>
    valuesOf(await adoptableSettings(installedWith({ mysql })))['mysql'];
  const resources = { memory: '16Gi' };
  assert.deepEqual(await mysqlOf({ resources }), { resources });
  assert.deepEqual(await mysqlOf({ resources, bufferPoolMiB: 128 }), {
    resources,
    bufferPoolMiB: 128,
  });
});

test('the MySQL image is the live one, not the recorded one', async () => {
  const upgraded = installedWith({ 'images.mysql': 'mysql:8.4' }, (json) =>
    json.replaceAll('"image":"mysql:8.4"', '"image":"mysql:9.7"'),
  );
  assert.equal((await adoptableSettings(upgraded)).images.mysql, 'mysql:9.7');
});

test('refuses no installation, another release and the virtual IP', async () => {
  await assert.rejects(adoptableSettings(installedWith({}, () => '[]')), { code: 'NOT_RUNNING' });
  const older = installedWith({}, (json) =>
    json.replace(/"version":"[\d.]+"/, '"version":"0.0.1"'),
  );
  await assert.rejects(
    adoptableSettings(older),
    /Cannot adopt .* other manifests, of 0\.0\.1\. Apply/,
  );
  const virtualIp = installedWith({ 'edge.virtualIp': { enabled: true, address: '192.0.2.1' } });
  await assert.rejects(adoptableSettings(virtualIp), /does not support edge\.virtualIp/);
});

test('refuses an upgrade in progress, a held image and shards with different images', () => {
  const set = (image: string, annotations = {}): Members =>
    ({
      metadata: { annotations },
      spec: { template: { spec: { containers: [{ name: 'mysql', image }] } } },
    }) as Members;
  const why = (second: Members): string => whyNotAdoptable([set('mysql:9.7'), second], 'db') ?? '';
  assert.equal(why(set('mysql:9.7')), '');
  assert.match(why(set('mysql:8.4')), /different MySQL images \(0: mysql:9\.7, 1: mysql:8\.4\)/);
  assert.match(
    why(set('mysql:9.7', { 'holdfast/mysql-upgrade': '{}' })),
    /in progress.* -n db upgrade-mysql --shard 1,/,
  );
  const held = '{"running":"mysql:8.4","refused":"mysql:9.7"}';
  assert.match(why(set('mysql:9.7', { 'holdfast/mysql-image-held': held })), /back to mysql:8\.4/);
});
