import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { removeNamespace } from '../../charts-ts/testing/namespace.ts';
import { backupSecret, startS3Pod } from '../../data/backup/testing/s3-pod.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { Cluster } from '../../drills/kubernetes/cluster.ts';
import { valueOn } from '../../drills/stack/members.ts';
import { signalServer, SERVERS } from '../../platform/kubernetes/status/processes.ts';
import { slowTest } from '../tiers.ts';
import { CHILDREN, UpgradeTest } from '../upgrade/fixtures.ts';
import { IMAGE, Installation, URLS } from './fixtures/installation.ts';
import {
  killReconcilerAtEachStep,
  requestAndLeave,
  untilRecorded,
} from './fixtures/maintenance.ts';

// HOLDFAST_MYSQL_84_IMAGE is an image of MySQL 8.4 that the nodes have or can pull.
const OLD = process.env['HOLDFAST_MYSQL_84_IMAGE'] ?? '';
const OPTIONS = {
  skip: OLD === '' && 'needs the setting HOLDFAST_MYSQL_84_IMAGE',
  timeout: 1_800_000,
};
const NAMESPACE = 'holdfast-upgrade-mysql';
const STORE = `${NAMESPACE}-store`;
const HEALTH_MS = 300_000;

async function install(t: TestContext, settings: readonly string[]) {
  const { signal } = t;
  const installation = new Installation(NAMESPACE, settings, [backupSecret()]);
  await installation.install(t);
  const cluster = await Cluster.find({ namespace: NAMESPACE, urls: URLS, commands: {} }, signal);
  t.after(() => cluster.close());
  await cluster.waitForHealth(HEALTH_MS, signal);
  const kill = (pod: string) => signalServer(installation, pod, SERVERS.mysql, 'KILL');
  const { where } = installation;
  const test = new UpgradeTest(t, { stack: cluster, where, kill, hasPartition: true });
  return { stack: cluster, installation, test };
}

slowTest(
  'upgrades MySQL under load without a failed request, and can restore an earlier backup',
  OPTIONS,
  async (t) => {
    const repository = await startS3Pod(STORE, IMAGE);
    t.after(() => removeNamespace(STORE));
    const old = await install(t, [`images.mysql=${OLD}`, `backup.repository=${repository}`]);
    const at = await old.test.upgradeUnderLoad(OLD);
    await old.installation.remove();

    const { stack } = await install(t, [`restore.repository=${repository}`, `restore.until=${at}`]);
    assert.equal(await valueOn(stack, 'mysql-1', CHILDREN), '3');
    assert.match(await valueOn(stack, 'mysql-1', '@@version'), /^9\.7/);
  },
);

slowTest(
  'loses nothing and finishes the upgrade of MySQL when the primary is killed at each step',
  OPTIONS,
  async (t) => {
    await (await install(t, [`images.mysql=${OLD}`])).test.killAtEachStep();
  },
);

slowTest('rolls the upgrade of MySQL back under load', OPTIONS, async (t) => {
  const { test } = await install(t, [`images.mysql=${OLD}`]);
  await test.start('--replicas-only').succeeded();
  await test.rollBackUnderLoad();
});

slowTest(
  'applying a manifest with a MySQL 9.7 image leaves the members on 8.4; upgrade-mysql then upgrades them, even if the reconciler is killed at each step',
  OPTIONS,
  async (t) => {
    const backups = `backup.repository=${await startS3Pod(STORE, IMAGE)}`;
    t.after(() => removeNamespace(STORE));
    const { test, installation } = await install(t, [
      `images.mysql=${OLD}`,
      backups,
      'create.redisClaims=false',
    ]);
    const apply = async (image: string, result: string): Promise<void> => {
      await installation.change(`images.mysql=${image}`);
      await untilRecorded(installation, ({ outcome }) => outcome?.reason.includes(result) === true);
      for (const name of ['mysql', 'backup']) {
        const isReady = async (): Promise<boolean> => {
          const { spec, status } = await installation.get('statefulSets', name);
          return status.readyReplicas === spec.replicas;
        };
        await waitFor(`the pods of ${name}`, isReady, HEALTH_MS, 1000);
      }
      assert.deepEqual(await test.series(), ['8.4', '8.4', '8.4']);
      await installation.until('The old MySQL in the backup pod', async () =>
        (
          await installation.exec({ pod: 'backup-0', container: 'backup' }, 'mysqld --version')
        ).includes(' 8.4.'),
      );
      // A GitOps tool finds nothing to heal.
      const { spec } = await installation.get('statefulSets', 'backup');
      assert.equal(spec.template.spec?.containers[0]?.image, image);
    };
    await test.underLoad('the apply and the upgrade', 'none', async () => {
      await apply('mysql:9.7', 'its rollout is held');
      await apply(OLD, 'No MySQL image is held back');
      await apply('mysql:9.7', 'its rollout is held');
      assert.match((await test.run('status')).stdout, /upgrade-mysql --to mysql:9\.7/);
      await requestAndLeave(installation, 'upgrade-mysql', '--yes');
      const [{ stderr }] = await Promise.all([
        test.run('passwords', 'change'),
        killReconcilerAtEachStep(t, installation),
      ]);
      assert.match(stderr, /The upgrade operation is in progress/);
    });
    assert.deepEqual(await test.series(), ['9.7', '9.7', '9.7']);
  },
);
