import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { kubectl, removeNamespace } from '../../../charts-ts/testing/namespace.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import packageJson from '../../../package.json' with { type: 'json' };
import { newRecord } from '../../maintenance/record.ts';
import { KubernetesReleases } from '../installation/releases.ts';
import { recordStore } from '../installation/stores.ts';
import { DryRun } from './dry-run.ts';
import { observe } from './observe.ts';
import { reconcile } from './reconcile.ts';

/*
 * Runs single passes against a real API server, in a namespace whose quota admits no pod. Without
 * pods, an image's tag stands for its version. testing/helm/ has the cases with real members.
 */

const LIMIT = { timeout: 120_000 };
const CONFLICT = 409;
const BACKUP = { backup: { repository: 's3:https://store.example/db' } };

async function emptyNamespace(t) {
  const namespace = `holdfast-test-${randomBytes(3).toString('hex')}`;
  t.after(() => removeNamespace(namespace));
  const quota = { metadata: { name: 'no-pods', namespace }, spec: { hard: { pods: 0 } } };
  kubectl(
    ['create', '-f', '-'],
    [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } },
      { apiVersion: 'v1', kind: 'ResourceQuota', ...quota },
    ],
  );
  const kube = new Kube(namespace);
  const path = `/api/v1/namespaces/${namespace}/resourcequotas/no-pods`;
  await waitFor(
    'the quota',
    async () => (await kube.call({ verb: 'get', path })).status.hard !== undefined,
  );
  const settingsOf = (values) => settingsFrom([{ namespace, databaseOnly: true }, values]);
  const dependencies = {
    kube,
    version: packageJson.version,
    dryRun: new DryRun(kube),
    probe: (_members, image) => ({
      kind: 'ran',
      version: `${image.split(':')[1]}.0`,
      problems: [],
    }),
    log: () => {},
  };
  const pass = (values, live) => reconcile(settingsOf(values), live, dependencies);
  /** Repeats passes until one has nothing to do, as the controller does. */
  async function converge(values) {
    for (;;) {
      const obstacle = await pass(values, await observe(kube, 1)).catch((error) => {
        if (!hasStatus(error, CONFLICT)) throw error;
        return { reason: 'RollingOut' };
      });
      if (obstacle?.reason !== 'RollingOut') return obstacle;
      t.signal.throwIfAborted();
    }
  }
  const applyWithKubectl = (values) =>
    kubectl(['apply', '-f', '-'], Object.values(manifestsOf(settingsOf(values))).flat());
  const podOf = async (name) => (await kube.get('statefulSets', name)).spec.template.spec;
  return { kube, pass, converge, applyWithKubectl, podOf };
}

test('a MySQL upgrade keeps its images, even if it begins during a pass', LIMIT, async (t) => {
  const { kube, pass, converge, podOf } = await emptyNamespace(t);
  const values = { ...BACKUP, images: { mysql: 'mysql:8.4' } };
  assert.equal(await converge(values), undefined);
  await waitFor(
    'the StatefulSet controller',
    async () => (await kube.get('statefulSets', 'mysql')).status.updateRevision !== undefined,
  );
  const changed = {
    ...values,
    mysql: { resources: { cpu: '1' } },
    backup: { ...BACKUP.backup, uploadSeconds: 9 },
  };

  const stale = await observe(kube, 1);
  await new KubernetesReleases(kube).begin('8.4.0', { version: '9.7.0', name: 'mysql:9.7' });
  await assert.rejects(pass(changed, stale), { status: CONFLICT });

  for (const mysql of ['mysql:8.4', 'mysql:9.7']) {
    assert.equal(await converge({ ...changed, images: { mysql } }), undefined);
    const { spec } = await kube.get('statefulSets', 'mysql');
    const [{ image, resources }] = spec.template.spec.containers;
    assert.deepEqual(
      [image, resources.requests.cpu, spec.updateStrategy.rollingUpdate.partition],
      ['mysql:9.7', '1', 3],
    );
    assert.equal((await podOf('backup')).containers[0].image, 'mysql:8.4');
  }

  await kube.patch('statefulSets', 'mysql', {
    metadata: { annotations: { 'holdfast/mysql-upgrade': null } },
  });
  assert.equal((await converge(changed))?.reason, 'OtherMysqlSeries');
  assert.equal((await podOf('mysql')).containers[0].image, 'mysql:9.7');
});

test(
  'an adoption changes nothing, and afterward a removed setting is removed',
  LIMIT,
  async (t) => {
    const { kube, converge, applyWithKubectl, podOf } = await emptyNamespace(t);
    const values = { mysql: { config: { wait_timeout: 777 } }, restore: BACKUP.backup };
    applyWithKubectl(values);
    const generations = async () =>
      [...(await kube.list('statefulSets')), ...(await kube.list('deployments'))].map(
        ({ spec }) => spec,
      );
    assert.match((await converge({}))?.message, /^restore\.repository: differs/m);

    await kube.patch('statefulSets', 'gateway', { spec: { replicas: 5 } });
    assert.match(
      (await converge(values))?.message,
      /would change StatefulSet \S+gateway: \.spec\.replicas/,
    );
    await kube.patch('statefulSets', 'gateway', { spec: { replicas: 2 } });

    const before = await generations();
    assert.equal(await converge(values), undefined);
    assert.deepEqual(await generations(), before);

    assert.equal(await converge({}), undefined);
    const { containers, initContainers = [] } = await podOf('mysql');
    assert.ok(!containers[0].env.some(({ name }) => name === 'MYSQL_OPTIONS'));
    assert.ok(!initContainers.some(({ name }) => name === 'restore'));
  },
);

test('only objects that the controller has applied are pruned', LIMIT, async (t) => {
  const { kube, converge } = await emptyNamespace(t);
  await converge(BACKUP);
  await waitFor(
    'the claim',
    async () => (await kube.find('claims', 'archive-backup-0')) !== undefined,
  );
  const labels = { 'app.kubernetes.io/name': 'holdfast' };
  await kube.create('configMaps', { metadata: { name: 'holdfast-state', labels } });
  // No maintenance pod runs this operation, so the controller does not wait for it.
  await recordStore(kube).write(newRecord({ kind: 'passwords' }), '');
  assert.equal(await converge({ backup: { enabled: false } }), undefined);
  assert.equal(await kube.find('statefulSets', 'backup'), undefined);
  assert.equal(await kube.find('services', 'backup'), undefined);
  await kube.get('configMaps', 'holdfast-state');
  await kube.get('claims', 'archive-backup-0');
});

test(
  'nothing is applied if the API server rejects one object, or it belongs to others',
  LIMIT,
  async (t) => {
    const { kube, converge } = await emptyNamespace(t);
    const tooLong = { gateway: { serviceAnnotations: { note: 'x'.repeat(300_000) } } };
    assert.match((await converge(tooLong))?.message, /^The API server rejects Service \S+gateway/m);
    await kube.create('services', { metadata: { name: 'mysql' }, spec: { ports: [{ port: 1 }] } });
    assert.equal((await converge({}))?.reason, 'NameConflict');
    assert.deepEqual(await kube.list('configMaps', 'app.kubernetes.io/name'), []);
  },
);
