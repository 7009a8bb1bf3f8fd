import assert from 'node:assert/strict';
import { kubectl } from '../../../charts-ts/testing/namespace.ts';
import { Installation, MYSQL_ONLY } from '../../../testing/kubernetes/fixtures/installation.ts';
import { slowTest } from '../../../testing/tiers.ts';

const NAMESPACE = 'uninstall-test';
const OURS = 'app.kubernetes.io/name=holdfast';
const KINDS =
  'deployments,statefulsets,pods,services,poddisruptionbudgets,networkpolicies,roles,rolebindings,' +
  'serviceaccounts,configmaps,secrets,persistentvolumeclaims';

/** The user's Secrets. They have holdfast's label, as a Kustomization's common labels would add it. */
const USERS_SECRETS = ['holdfast-backup', 'registry'].map((name) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, labels: { 'app.kubernetes.io/name': 'holdfast' } },
  stringData: { key: 'value' },
}));

const get = (...args: readonly string[]): string => kubectl(['-n', NAMESPACE, 'get', ...args]).out;
const names = (...args: readonly string[]): readonly string[] =>
  get(...args, '-o', 'name')
    .split('\n')
    .filter(Boolean)
    .toSorted();
const passwords = (): string =>
  get('secrets', 'holdfast-passwords', 'database-shop', '-o', 'jsonpath={.items[*].data}');

slowTest(
  'uninstall keeps the data and the passwords for a new installation, and --delete-data deletes them',
  { timeout: 1_200_000 },
  async (t) => {
    const stack = new Installation(NAMESPACE, [...MYSQL_ONLY, 'databases=shop'], USERS_SECRETS);
    await stack.install(t);
    await stack.until('The database', () => Promise.resolve(passwords() !== ''), 2000);
    await stack.query(
      'CREATE TABLE shop.sale (id INT PRIMARY KEY); INSERT INTO shop.sale VALUES (7)',
    );
    const before = passwords();

    assert.match(await stack.holdfast('uninstall'), /Kept the volume claims/);
    const kept = names(KINDS, '-l', OURS);
    assert.deepEqual(
      // The reconciler creates this ConfigMap for its first operation.
      kept.filter((name) => name !== 'configmap/holdfast-maintenance'),
      [
        'configmap/holdfast-history',
        'configmap/holdfast-settings',
        'configmap/holdfast-state',
        'persistentvolumeclaim/data-mysql-0',
        'persistentvolumeclaim/data-mysql-1',
        'persistentvolumeclaim/data-mysql-2',
        'secret/database-shop',
        'secret/holdfast-backup',
        'secret/holdfast-passwords',
        'secret/holdfast-tls',
        'secret/registry',
      ],
    );
    assert.doesNotMatch(get('priorityclasses'), /uninstall-test-/);
    await stack.holdfast('uninstall');
    assert.deepEqual(names(KINDS, '-l', OURS), kept);

    await stack.apply();
    await stack.serving();
    assert.equal((await stack.query('SELECT id FROM shop.sale')).trim(), '7');
    assert.equal(passwords(), before);

    await assert.rejects(
      stack.holdfast('uninstall', '--delete-data'),
      /3 volume claims.*add --yes/s,
    );
    assert.ok(names('statefulsets').includes('statefulset.apps/mysql'));
    const output = await stack.holdfast('uninstall', '--delete-data', '--yes');
    assert.match(output, /kubectl delete namespace uninstall-test$/m);
    assert.deepEqual(names(KINDS, '-l', OURS), ['secret/holdfast-backup', 'secret/registry']);
    assert.deepEqual(names('leases'), []);
    assert.equal(get('namespace', NAMESPACE, '-o', 'jsonpath={.status.phase}'), 'Active');
  },
);
