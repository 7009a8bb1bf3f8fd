import assert from 'node:assert/strict';
import { test } from 'node:test';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import type { Meta } from '../../../common/kubernetes-client/resources.ts';
import {
  KINDS,
  planUninstall,
  shardsNamedBy,
  type Found,
  type Installed,
  type Kind,
} from './plan.ts';

const found = (kind: Kind, path: string, metadata: Partial<Meta> = {}): Found => {
  const [namespace = '', name = ''] = path.split('/');
  return { kind, namespace, metadata: { ...metadata, name, uid: '1', resourceVersion: '1' } };
};
const installed = (...objects: readonly Found[]): Installed => {
  const shards = ['db', 'db-shard-1'];
  return { shards, namespaces: shards, objects, unreadable: [] };
};
const names = (objects: readonly Found[]): readonly string[] =>
  objects.map(({ namespace, metadata }) => `${namespace}/${metadata.name}`);
const createdBy = (manager: string): Partial<Meta> => ({
  managedFields: [
    { manager, fieldsV1: { 'f:type': {} } },
    { manager: 'holdfast', fieldsV1: { 'f:data': {} } },
  ],
});

const OBJECTS = installed(
  found('ConfigMap', 'db/holdfast-settings'),
  found('ConfigMap', 'db/holdfast-controller'),
  found('ConfigMap', 'db/mysql'),
  found('StatefulSet', 'db/mysql'),
  found('StatefulSet', 'db/gateway'),
  found('Role', 'db/shard-1'),
  found('Role', 'db/holdfast-other'),
  found('NetworkPolicy', 'db/migration', {
    ownerReferences: [{ apiVersion: 'v1', kind: 'Secret', name: 'holdfast-migration', uid: '2' }],
  }),
  found('Secret', 'db/holdfast-passwords'),
  found('Deployment', 'db-shard-1/operator'),
  found('Service', 'db-shard-1/mysql'),
  found('PersistentVolumeClaim', 'db-shard-1/data-mysql-0'),
);

test('stops the clients before MySQL, and keeps the data by default', () => {
  const { clients, servers, supporting, data } = planUninstall(OBJECTS, false);
  assert.deepEqual([clients, servers, supporting, data].map(names), [
    ['db-shard-1/operator', 'db/gateway'],
    ['db/mysql'],
    ['db-shard-1/mysql', 'db/mysql', 'db/shard-1'],
    [],
  ]);
});

test("deletes the shards' data first and the settings last, so that a repeated run finds the shards", () => {
  assert.deepEqual(names(planUninstall(OBJECTS, true).data), [
    'db-shard-1/data-mysql-0',
    'db/holdfast-controller',
    'db/holdfast-passwords',
    'db/holdfast-settings',
  ]);
});

test("never deletes the user's Secrets, even if they have holdfast's label", () => {
  const copy = { ...createdBy('holdfast'), annotations: { 'holdfast/copy-of': 'other' } };
  const { data, kept } = planUninstall(
    installed(
      found('Secret', 'db-shard-1/holdfast-backup', createdBy('holdfast')),
      found('Secret', 'db/database-shop', createdBy('holdfast')),
      found('Secret', 'db/database-blog', createdBy('kubectl-create')),
      found('Secret', 'db/database-wiki', copy),
      found('Secret', 'db/registry'),
    ),
    true,
  );
  assert.deepEqual(names(data), ['db/database-shop']);
  assert.deepEqual(names(kept), [
    'db-shard-1/holdfast-backup',
    'db/database-blog',
    'db/database-wiki',
    'db/registry',
  ]);
});

test('refuses during a MySQL upgrade, unless the data is deleted too', () => {
  const annotations = { 'holdfast/mysql-upgrade': '{}' };
  const upgrading = installed(found('StatefulSet', 'db-shard-1/mysql', { annotations }));
  assert.throws(
    () => planUninstall(upgrading, false),
    /upgrade is in progress in the namespace db-shard-1/,
  );
  assert.equal(planUninstall(upgrading, true).servers.length, 1);
});

test('finds shards that were added after the settings were recorded', () => {
  const objects = [
    found('Role', 'db/shard-2'),
    found('Secret', 'db/holdfast-shard-3'),
    found('Secret', 'db/database-shard-4'),
  ];
  assert.deepEqual(shardsNamedBy(objects, 2), [1, 2, 3]);
  assert.deepEqual(shardsNamedBy([]), []);
});

test('knows every kind of the manifests, except the Namespace', () => {
  const settings = settingsFrom([
    {
      'mysql.shards': 2,
      'edge.virtualIp': { enabled: true, address: '192.0.2.1' },
      monitoring: { prometheusNamespace: 'monitoring', podMonitor: true, prometheusRule: true },
    },
  ]);
  const objects = Object.values(manifestsOf(settings)).flat() as readonly Found[];
  const unknown = objects.map(({ kind }) => kind).filter((kind) => !(kind in KINDS));
  assert.deepEqual([...new Set(unknown)], ['Namespace']);
});
