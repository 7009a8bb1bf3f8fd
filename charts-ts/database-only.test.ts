import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../common/config/settings.ts';
import { isForApi } from './database-only.ts';
import type { Manifest } from './objects.ts';
import { manifestsOf } from './synth.ts';

const objects = (...layers: object[]) =>
  Object.values(manifestsOf(settingsFrom(layers))).flat() as readonly Manifest[];
const nameOf = ({ kind, metadata }: Manifest): string => `${kind}/${metadata?.name}`;
const all = objects();
const only = objects({ databaseOnly: true });

test('with databaseOnly, no Kubernetes manifest refers to nginx, Koa or Redis', () => {
  const virtualIp = { enabled: true, address: '192.0.2.200' };
  const files = manifestsOf(settingsFrom([{ databaseOnly: true, edge: { virtualIp } }]));
  assert.deepEqual(
    Object.keys(files).filter((name) => name >= '60'),
    [],
  );
  assert.doesNotMatch(
    JSON.stringify(only),
    /component":"(?:web|edge|redis|sentinel)|service\/migrate/,
  );
});

test('the kubectl delete command for cleaning up after enabling databaseOnly matches every object that is no longer generated', () => {
  const left = all.filter((one) => !only.map(nameOf).includes(nameOf(one)));
  assert.ok(left.every(isForApi));
  assert.deepEqual([...new Set(left.map(({ kind }) => kind))].toSorted(), [
    'ConfigMap',
    'Deployment',
    'NetworkPolicy',
    'PodDisruptionBudget',
    'Service',
    'StatefulSet',
  ]);
});

test('toggling databaseOnly restarts no MySQL member', () => {
  const members = (list: readonly Manifest[]) =>
    list.find((one) => nameOf(one) === 'StatefulSet/mysql') ?? assert.fail('no members');
  assert.deepEqual(members(only), members(all));
});
