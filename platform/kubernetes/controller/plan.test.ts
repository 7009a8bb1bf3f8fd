import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyOf } from './objects.ts';
import { awaitedOperation, plan } from './plan.ts';
import { applied, configMap, NOTHING, pod, settingsOf, withObjects } from './testing.ts';

const planOf = (values, live, version = '1.0.0') => plan(settingsOf(values), live, version);
const sized = (size, growTo = '') => ({ mysql: { storage: { size, growTo } } });
const membersIn = ({ objects }) => objects.find((one) => keyOf(one) === 'StatefulSet shop/mysql');
const withClaim = (live, storage) => ({
  ...live,
  claims: [
    {
      metadata: { name: 'data-mysql-0', annotations: { 'holdfast/initialised': 'yes' } },
      spec: { resources: { requests: { storage } } },
      status: { phase: 'Bound' },
    },
  ],
});

test('an older controller refuses an installation that a newer one has applied', () => {
  assert.equal(planOf({}, applied({}, '1.10.0'), '1.9.0').reason, 'Downgrade');
  assert.equal(planOf({}, applied({}, '1.9.0'), '1.10.0').kind, 'plan');
});

test('a rolling upgrade is refused while a member of an incompatible release runs', () => {
  const pods = [Object.assign(pod('mysql-0'), { spec: { containers: [{ name: 'mysql' }] } })];
  const { reason, message } = planOf({}, { ...applied(), pods });
  assert.equal(reason, 'UpgradeRefused');
  assert.match(message, /helm uninstall RELEASE -n shop, npx holdfast uninstall -n shop/);
});

test('the plan has no cluster-scoped object, and none in the namespace of an application', () => {
  const values = { mysql: { shards: 2 }, databases: { shop: { copyTo: ['store'] } } };
  const namespaces = planOf(values, NOTHING).objects.map(({ metadata }) => metadata.namespace);
  assert.deepEqual([...new Set(namespaces)], ['shop', 'shop-shard-1']);
});

test('a larger storage.size expands the claims, and changes no pod', () => {
  const live = withClaim(applied(), '2Gi');
  const grown = planOf(sized('5Gi'), live);
  assert.equal(membersIn(grown).metadata.annotations['holdfast/grow-volumes-to'], '5Gi');
  assert.deepEqual(membersIn(grown).spec, membersIn(planOf({}, live)).spec);
  assert.deepEqual(
    grown.expansions.map(({ size }) => size),
    ['5Gi'],
  );
});

test('a volume cannot shrink, but an expansion that has not begun can be taken back', () => {
  assert.match(planOf(sized('1Gi'), applied()).message, /^mysql\.storage\.size: .* at least 2Gi$/);
  const growing = applied(sized('2Gi', '5Gi'));
  assert.match(planOf(sized('3Gi'), withClaim(growing, '5Gi')).message, /from 5Gi to 3Gi/);
  assert.equal(planOf(sized('2Gi'), withClaim(growing, '2Gi')).kind, 'plan');
});

test('shards cannot be removed, also after holdfast uninstall', () => {
  const live = applied({ mysql: { shards: 3 } });
  const kept = new Map(
    [...live.objects].filter(([key]) => key.startsWith('ConfigMap shop/holdfast-')),
  );
  for (const objects of [live.objects, kept])
    assert.match(planOf({ mysql: { shards: 2 } }, { ...live, objects }).message, /Set it to 3$/);
});

test('a shard without a Role for the controller is refused', () => {
  const live = { ...applied(), forbidden: ['shop-shard-1'] };
  assert.match(planOf({ mysql: { shards: 2 } }, live).message, /^mysql\.shards: .* no Role/);
});

test('the manifests of another release are not adopted', () => {
  const live = applied();
  live.objects.delete('ConfigMap shop/holdfast-controller');
  assert.match(planOf({}, live, '99.0.0').message, /the controller is 99\.0\.0/);
});

test('claims that outlived their StatefulSet are expanded to a larger storage.size', () => {
  const live = withClaim(NOTHING, '2Gi');
  assert.deepEqual(
    planOf(sized('9Gi'), live).expansions.map(({ size }) => size),
    ['9Gi'],
  );
  assert.deepEqual(planOf(sized('9Gi'), { ...live, pods: [pod('mysql-0')] }).expansions, []);
});

test('a setting that the data depends on can change only until there is data', () => {
  for (const [path, value] of [
    ['cluster.domain', 'other.local'],
    ['cluster.assignsUserIds', true],
    ['mysql.config.lower_case_table_names', 1],
  ]) {
    assert.equal(planOf({ [path]: value }, applied()).kind, 'plan');
    assert.equal(
      planOf({ [path]: value }, withClaim(applied({ [path]: value }), '2Gi')).kind,
      'plan',
    );
    assert.ok(
      planOf({ [path]: value }, withClaim(applied(), '2Gi')).message.startsWith(
        `${path}: cannot change`,
      ),
    );
  }
});

test('changes wait for an operation, unless it has ended, has stalled or has no pod', () => {
  const awaits = (record, pods = [pod('maintenance-a')]) => {
    const operation = JSON.stringify({ outcome: null, waiting: null, ...record });
    const live = withObjects(
      { ...NOTHING, pods },
      configMap('holdfast-maintenance', { operation }),
    );
    return awaitedOperation(live) !== undefined;
  };
  assert.equal(awaits({}), true);
  assert.equal(awaits({ outcome: { kind: 'done' } }), false);
  assert.equal(awaits({ waiting: { since: '2020-01-01T00:00:00Z' } }), false);
  assert.equal(awaits({}, []), false);
});
