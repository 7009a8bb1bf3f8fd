import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import type { V1Pod, V1StatefulSet } from '@kubernetes/client-node';
import { settingsFrom } from '../../common/config/settings.ts';
import { slowTest } from '../../testing/tiers.ts';
import { manifestsOf } from '../synth.ts';
import { kubectl, until } from './namespace.ts';

/*
 * These tests run the real Kubernetes scheduler against fake Node objects, which have no kubelet.
 * Any layout of zones can thus be tested on any cluster. The nodes are tainted, and nothing runs on
 * them.
 */

const NAMESPACE = 'holdfast-scheduling';
const POOL = { 'holdfast/test-pool': 'scheduling' };

/**
 * Builds a Kubernetes Node object. Nodes in zone `a` get far more capacity, so that the scheduler
 * would favor that zone if the pods had no spread constraints. Zone `arm` has another architecture.
 */
function nodeOf(zone: string, index: number): object {
  const name = `${zone || 'none'}-${index}.holdfast-test`;
  const size = zone === 'a' ? { cpu: '64', memory: '256Gi' } : { cpu: '1', memory: '1Gi' };
  const labels = {
    ...POOL,
    'kubernetes.io/hostname': name,
    'kubernetes.io/arch': zone === 'arm' ? 'arm64' : 'amd64',
    ...(zone !== '' && { 'topology.kubernetes.io/zone': zone }),
  };
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, labels },
    spec: { taints: [{ key: 'holdfast/test', effect: 'NoSchedule' }] },
    status: { capacity: { ...size, pods: '10' }, allocatable: { ...size, pods: '10' } },
  };
}

function membersOf(zones: 'preferred' | 'required'): readonly object[] {
  const scheduling = {
    zones,
    nodeSelector: POOL,
    mysql: { tolerations: [{ operator: 'Exists' }] },
  };
  const settings = settingsFrom([{ scheduling, create: { priorityClasses: false } }]);
  const objects = manifestsOf(settings)['50-mysql.yaml'] as readonly V1StatefulSet[];
  const { metadata, spec } =
    objects.find(({ kind }) => kind === 'StatefulSet')?.spec?.template ?? {};
  const volumes = [...(spec?.volumes ?? []), { name: 'data', emptyDir: {} }];
  return [0, 1, 2].map((index) => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: `mysql-${index}`, namespace: NAMESPACE, labels: metadata?.labels },
    spec: Object.assign({}, spec, { volumes }),
  }));
}

/**
 * Creates a node for each zone name in `layout`, and lets Kubernetes schedule the members' pods.
 * @returns the zone of each member's node, sorted; `pending` for a member without a node
 */
async function place(
  t: TestContext,
  layout: readonly string[],
  zones: 'preferred' | 'required',
): Promise<string> {
  const nodes = layout.map(nodeOf);
  const members = membersOf(zones);
  t.after(() =>
    kubectl(['delete', '--force', '--ignore-not-found', '-f', '-'], [...members, ...nodes]),
  );
  kubectl(['create', '-f', '-'], nodes);
  await until(
    'the default ServiceAccount',
    () => kubectl(['-n', NAMESPACE, 'get', 'sa', 'default']).out !== '',
  );
  kubectl(['create', '-f', '-'], members);
  let pods: readonly V1Pod[] = [];
  await until("the scheduler's decisions", () => {
    pods = (
      JSON.parse(kubectl(['-n', NAMESPACE, 'get', 'pods', '-o', 'json']).out) as { items: V1Pod[] }
    ).items;
    return pods.every(({ status }) =>
      status?.conditions?.some(({ type }) => type === 'PodScheduled'),
    );
  });
  const names = pods.map(({ spec }) => spec?.nodeName);
  const placed = names.filter((name) => name !== undefined);
  assert.equal(new Set(placed).size, placed.length, 'two members share a node');
  return names
    .map((name) => name?.split('-')[0] ?? 'pending')
    .toSorted()
    .join(' ');
}

const CASES = [
  ['no zones', ['', '', ''], 'preferred', 'none none none'],
  ['one zone', ['a', 'a', 'a'], 'preferred', 'a a a'],
  ['two zones', ['a', 'a', 'a', 'b'], 'preferred', 'a a b'],
  ['three zones', ['a', 'a', 'a', 'b', 'c'], 'preferred', 'a b c'],
  ['two architectures', ['a', 'a', 'a', 'arm'], 'preferred', 'a a a'],
  ['three zones', ['a', 'a', 'a', 'b', 'c'], 'required', 'a b c'],
  ['two zones', ['a', 'a', 'a', 'b'], 'required', 'a b pending'],
  ['no zones', ['', '', ''], 'required', 'pending pending pending'],
] as const;

slowTest('the scheduler spreads the members over zones', { timeout: 300_000 }, async (t) => {
  kubectl(['create', 'namespace', NAMESPACE]);
  t.after(() => kubectl(['delete', 'namespace', '--wait=false', NAMESPACE]));
  for (const [name, layout, zones, expected] of CASES) {
    await t.test(
      `with ${name} and scheduling.zones=${zones}, the three MySQL pods are placed as follows: ${expected}`,
      async (sub) => {
        assert.equal(await place(sub, layout, zones), expected);
      },
    );
  }
});
