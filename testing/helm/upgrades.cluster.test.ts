import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { kubectl, removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { IMAGE } from '../kubernetes/fixtures/installation.ts';
import { slowTest } from '../tiers.ts';
import { CHART, createNamespace, NEEDS_HELM, Release } from './fixtures.ts';

/* HOLDFAST_MYSQL_84_IMAGE is an image of MySQL 8.4. */

const needs = (variable) => ({
  skip: NEEDS_HELM.skip || (!process.env[variable] && `needs the setting ${variable}`),
  timeout: 1_200_000,
});
const newNamespace = () => `holdfast-helm-${randomBytes(2).toString('hex')}`;
const SMALL = { gateway: { replicas: 0 }, mysql: { resources: { cpu: '100m' } } };

slowTest(
  'an installation from the manifests is adopted without a restart',
  { ...NEEDS_HELM, timeout: 1_200_000 },
  async (t) => {
    const release = new Release(newNamespace(), [
      'databaseOnly=true',
      'gateway.graceSeconds=5',
      'databases=[wiki, blog]',
      'mysql.config={wait_timeout: 777, innodb_print_all_deadlocks: ON, max_join_size: 18446744073709551615}',
    ]);
    const workloads = [
      'deployment/operator',
      'deployment/maintenance',
      'statefulset/mysql',
      'statefulset/gateway',
    ];
    await release.prepare(t);
    await release.apply();
    await release.rolledOut(...workloads);
    const application = await Application.start(t, release);
    await release.ready();

    const pods = await release.podIdentities();
    const values = await release.holdfast('adopt');
    const adopt = async () => {
      await release.deploy('install', {}, '--take-ownership');
      assert.match(
        (await release.waitFor('Stalled')).message,
        /^databases: differs.*holdfast adopt/ms,
      );
      await release.helm(['upgrade', 'db', CHART, '-f', '-'], values);
      await release.waitFor('Ready');
    };
    assert.deepEqual(await application.writeDuring(t, adopt), []);
    assert.equal(await release.podIdentities(), pods);

    await release.deploy('upgrade', { databases: ['wiki', 'blog'], gateway: { graceSeconds: 5 } });
    await release.waitFor('Ready');
    assert.equal(await release.query('SELECT @@global.wait_timeout'), '28800\n');
  },
);

slowTest(
  'only upgrade-mysql changes the MySQL series, and the old value does not bring 8.4 back',
  needs('HOLDFAST_MYSQL_84_IMAGE'),
  async (t) => {
    const old = process.env.HOLDFAST_MYSQL_84_IMAGE;
    const release = new Release(newNamespace());
    const store = `${release.namespace}-store`;
    t.after(() => release.remove());
    t.after(() => removeNamespace(store));
    const backup = { repository: await startS3Pod(store, IMAGE) };
    createNamespace(release.namespace);
    kubectl(['-n', release.namespace, 'apply', '-f', '-'], [backupSecret()]);
    const withImage = (mysql) => ({ ...SMALL, backup, images: { mysql } });
    await release.deploy('install', withImage(old));
    await release.waitFor('Ready');
    await release.waitFor('BackupsCurrent');
    assert.match((await release.resource()).status.lastBackup, /^20/);
    const holdfast = await release.plugin();
    const { from } = (await release.resource()).status.restorable;
    assert.match(await holdfast(['backup', 'list']), new RegExp(`^ +${from} to `, 'm'));

    const state = async () => [await release.versions(), await release.podIdentities()];
    const earlier = await state();
    await release.deploy('upgrade', withImage('mysql:9.7'));
    assert.match(
      (await release.waitFor('Stalled')).message,
      /^images\.mysql: .* run 8\.4.*upgrade-mysql/,
    );
    assert.deepEqual(await state(), earlier);

    await release.deploy('upgrade', withImage(old));
    await release.waitFor('Ready');
    await holdfast(['upgrade-mysql', '--to', 'mysql:9.7', '--yes']);
    assert.match((await release.waitFor('Stalled')).message, /run 9\.7\. Set it to mysql:9\.7/);
    await release.ready();
    const pods = await release.podIdentities();
    await release.deploy('upgrade', withImage('mysql:9.7'));
    await release.waitFor('Ready');
    assert.equal(await release.podIdentities(), pods);
    assert.match(await release.query('SELECT @@version'), /^9\.7/);
  },
);

slowTest(
  'helm upgrade adds a shard, which a rollback does not remove',
  { ...NEEDS_HELM, timeout: 1_200_000 },
  async (t) => {
    const release = new Release(newNamespace());
    t.after(() => release.remove());
    const values = { mysql: SMALL.mysql, gateway: { graceSeconds: 1 } };
    await release.deploy('install', values);
    await release.waitFor('Ready');
    const databases = { far: { shard: 1 } };
    await release.deploy('upgrade', { ...values, mysql: { ...SMALL.mysql, shards: 2 }, databases });
    await release.waitFor('Ready');
    assert.equal((await release.resource()).status.members, '6/6');
    await release.get('secrets', 'database-far');

    await release.helm(['rollback', 'db', '1']);
    assert.match(
      (await release.waitFor('Stalled')).message,
      /^mysql\.shards: shards cannot be removed.* Set it to 2$/,
    );
    await release.waitFor('Available', 1);
    await release.helm(['uninstall', 'db', '--wait']);
    const shard = await release.get('namespaces', `${release.namespace}-shard-1`);
    assert.equal(shard.status.phase, 'Active');
  },
);

slowTest(
  'a first installation whose members cannot start is repaired as its status says',
  { ...NEEDS_HELM, timeout: 900_000 },
  async (t) => {
    const release = new Release(newNamespace());
    t.after(() => release.remove());
    const reported = async (pattern) => {
      let found;
      await release.until(
        `A message like ${pattern}`,
        async () =>
          (found = pattern.exec((await release.resource()).status.conditions[0].message)) !== null,
      );
      return found;
    };
    await release.deploy('install', { ...SMALL, mysql: { resources: { memory: '900Gi' } } });
    await reported(/^Pod mysql-0: Unschedulable .*Insufficient memory/m);
    await release.deploy('upgrade', SMALL);
    const [, ...commands] = await reported(/run kubectl (.*?) && kubectl (.*?),/);
    for (const command of commands) await release.run(command.split(' '));
    await release.waitFor('Ready');
  },
);
