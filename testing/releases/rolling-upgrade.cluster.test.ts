import assert from 'node:assert/strict';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { startLoad } from '../../service/testing/load.ts';
import { Application } from '../kubernetes/fixtures/application.ts';
import { checkDroppedTable, untilFirstBackup } from '../kubernetes/fixtures/backups.ts';
import { DEFAULT_BACKUPS, IMAGE, Installation, URLS } from '../kubernetes/fixtures/installation.ts';
import { assertStored, LOAD } from '../kubernetes/fixtures/stored-writes.ts';
import { killSyncProxy, untilProxied } from '../kubernetes/fixtures/sync-proxy.ts';
import { assertOnlyTls } from '../kubernetes/fixtures/tls.ts';
import { slowTest } from '../tiers.ts';
import { NEEDS_RELEASES, PREVIOUS } from './on-cluster.ts';

const STORE = 'holdfast-upgrade-store';
const WORKLOADS = [
  ...['operator', 'maintenance', 'web', 'edge'].map((name) => `deployment/${name}`),
  ...['mysql', 'backup', 'gateway', 'redis', 'sentinel'].map((name) => `statefulset/${name}`),
];

slowTest(
  'no request or statement fails during a rolling upgrade of the manifests',
  NEEDS_RELEASES,
  async (t) => {
    t.after(() => removeNamespace(STORE));
    const settings = [
      'gateway.graceSeconds=40',
      `backup.repository=${await startS3Pod(STORE, IMAGE)}`,
    ];
    const installation = new Installation('holdfast-rolling', settings, [backupSecret()]);
    const { holdfast } = installation;
    const change = async (...changed: readonly string[]): Promise<void> => {
      await installation.change(...changed);
      await installation.rolledOut(...WORKLOADS);
    };
    const snapshots = async (): Promise<readonly unknown[]> =>
      JSON.parse(await holdfast('backup', 'list', '--json'))[0].copies.map((one) => one.snapshot);

    await installation.prepare(t);
    // With a pinned proxy, the old members are probed with a script of the new ConfigMap.
    await installation.synthWith(PREVIOUS, [`images.syncProxy=${PREVIOUS.image}`]);
    await installation.apply();
    await installation.serving();
    await untilFirstBackup(installation);

    // This release's CLI works with the old pods.
    assert.match(await holdfast('status'), /healthy/);
    assert.match(await holdfast('backup'), /was verified by a test restore/);
    const [backups, claims] = [await snapshots(), await installation.claims()];

    const application = await Application.start(t, installation);
    const end = startLoad(URLS, LOAD);
    t.after(end);
    const upgrade = async (): Promise<void> => {
      await change();
      await untilProxied(installation);
      await installation.ready();
    };
    const failed = await application.writeDuring(t, upgrade, 'recycle');
    const load = await end();
    t.diagnostic(
      `${load.acknowledged.length} writes and ${load.reads} reads; the slowest write took ${Math.round(load.slowestWrite)} ms`,
    );
    assert.deepEqual([...failed, ...load.failures], []);
    await assertStored(installation, load);
    await assertOnlyTls(installation);
    const images = await installation.run(['get', 'pods', '-o', 'jsonpath={..spec..image}']);
    assert.ok(!images.split(' ').includes(PREVIOUS.image), images);
    assert.partialDeepStrictEqual(await snapshots(), backups);

    await t.test('none fails when the primary and a sync proxy fail afterward', async (step) => {
      await installation.healthy();
      const faults = async (): Promise<void> => {
        const deleted = await installation.primary();
        await installation.run(['delete', 'pod', deleted], { timeoutMs: 300_000 });
        await installation.rolledOut('statefulset/mysql');
        await untilProxied(installation);
        assert.notEqual(await installation.primary(), deleted);
        await killSyncProxy(installation);
      };
      assert.deepEqual(await application.writeDuring(step, faults), []);
    });

    await t.test(
      'backups change to the built-in repository and back, on the same volumes',
      async () => {
        await change(DEFAULT_BACKUPS);
        await installation.healthy();
        await checkDroppedTable(installation);
        await change();
        await installation.healthy();
        assert.partialDeepStrictEqual(await snapshots(), backups);
        assert.deepEqual(await installation.claims(), claims);
      },
    );
  },
);
