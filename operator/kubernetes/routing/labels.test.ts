import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Pod } from '../../../common/kubernetes-client/api.ts';
import { closed, cluster, gone, member, primary } from '../../decide/fixtures.ts';
import { difference, layerLabels, memberLabels, withdrawnPods, type ProbedPod } from './labels.ts';

const ROLE = 'holdfast/role';
const SERVICE = 'holdfast/in-service';
const probed = (name: string, rest: Partial<ProbedPod> = {}): ProbedPod => ({
  name,
  silentMs: 10,
  knownMs: 60_000,
  ready: true,
  leaving: false,
  inService: true,
  ...rest,
});
const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'].map((name) => probed(name));
const pod = (name: string, labels: Readonly<Record<string, string>>): Pod => ({
  metadata: { name, uid: '1', resourceVersion: '1', labels },
  spec: { containers: [] },
  status: {},
});

test('sets role labels on the serving primary and its healthy replicas', () => {
  const labels = memberLabels(cluster([primary(0), member(1), closed(2)]), MEMBERS);
  assert.deepEqual(Object.fromEntries(labels), {
    'mysql-0': { [SERVICE]: 'yes', [ROLE]: 'primary' },
    'mysql-1': { [SERVICE]: 'yes', [ROLE]: 'replica' },
    'mysql-2': { [SERVICE]: 'yes', [ROLE]: null },
  });
});

test('leaves role labels unchanged while no primary is serving', () => {
  assert.deepEqual(memberLabels(cluster([gone(0), member(1), member(2)]), MEMBERS).get('mysql-1'), {
    [SERVICE]: 'yes',
  });
});

test('an unresponsive replica keeps its role label, but is labeled as out of service', () => {
  const members = [probed('mysql-0'), probed('mysql-1'), probed('mysql-2', { silentMs: 2000 })];
  const labels = memberLabels(
    cluster([primary(0), member(1), member(2, { contact: { kind: 'silent', forMs: 2000 } })]),
    members,
  );
  assert.deepEqual(labels.get('mysql-2'), { [SERVICE]: 'no' });
});

test('a terminating web pod is taken out of service, but a terminating edge (nginx) pod is not', () => {
  const layer = [probed('a'), probed('b', { leaving: true })];
  assert.deepEqual(
    [layerLabels(layer, 'are withdrawn').get('b'), layerLabels(layer, 'stay').get('b')],
    [{ [SERVICE]: 'no' }, { [SERVICE]: 'yes' }],
  );
});

test("a pod's label update contains only the labels whose current and desired values differ", () => {
  assert.equal(
    difference(
      pod('mysql-0', { [ROLE]: 'primary', [SERVICE]: 'yes' }),
      { [SERVICE]: 'yes', [ROLE]: 'primary' },
      'mysql-0',
    ),
    undefined,
  );
  assert.deepEqual(
    difference(
      pod('mysql-1', { [ROLE]: 'replica', [SERVICE]: 'yes' }),
      { [SERVICE]: 'yes', [ROLE]: null },
      'mysql-0',
    ),
    { [ROLE]: null },
  );
  assert.equal(
    difference(pod('mysql-1', { [SERVICE]: 'yes' }), { [SERVICE]: 'yes', [ROLE]: null }, 'mysql-0'),
    undefined,
  );
});

test('an unreachable old primary loses its role label as soon as another primary is serving', () => {
  assert.deepEqual(
    difference(
      pod('mysql-1', { [ROLE]: 'primary', [SERVICE]: 'no' }),
      { [SERVICE]: 'no' },
      'mysql-0',
    ),
    { [ROLE]: null },
  );
});

const silent = (name: string, rest: Partial<ProbedPod> = {}): ProbedPod =>
  probed(name, { silentMs: 1500, ...rest });

const cases: readonly (readonly [
  title: string,
  layer: readonly ProbedPod[],
  expected: readonly string[],
])[] = [
  ['all pods respond', [probed('a'), probed('b')], []],
  ['one of three is silent', [probed('a'), silent('b'), probed('c')], ['b']],
  [
    'a slow pod is not silent before the timeout',
    [probed('a'), probed('b', { silentMs: 1499 })],
    [],
  ],
  ['one of two is silent', [probed('a'), silent('b')], ['b']],
  [
    'two of three are silent: more than half, so all are kept',
    [probed('a'), silent('b'), silent('c')],
    [],
  ],
  ['the only pod is silent, and is kept', [silent('a')], []],
  [
    'the other pod responds again, but is not back in service yet',
    [probed('a', { inService: false }), silent('b')],
    [],
  ],
  [
    'a ready pod has not responded since this operator started',
    [probed('a'), probed('b', { silentMs: undefined, knownMs: 1600 })],
    ['b'],
  ],
  [
    'a new pod that is still starting does not count',
    [probed('a'), silent('b'), probed('c', { silentMs: undefined, ready: false, knownMs: 2000 })],
    ['b'],
  ],
  [
    'a pod has never responded, and its startup grace period is over',
    [probed('a'), probed('b', { silentMs: undefined, ready: false, knownMs: 10_000 })],
    ['b'],
  ],
  ['a pod that is being deleted is silent', [silent('a'), silent('b', { leaving: true })], ['b']],
  [
    'a pod that is being deleted does not count',
    [probed('a'), silent('b'), probed('c', { leaving: true })],
    ['b'],
  ],
];

for (const [title, layer, expected] of cases) {
  test(`taking unresponsive pods out of service: ${title}`, () =>
    assert.deepEqual([...withdrawnPods(layer)], expected));
}
