import assert from 'node:assert/strict';
import { test } from 'node:test';
import { manifestsOf } from '../../../charts-ts/synth.ts';
import { settingsFrom } from '../../../common/config/settings.ts';
import { prerequisitesOf } from './prerequisites.ts';

const needed = (settings: object) =>
  prerequisitesOf(
    Object.values(manifestsOf(settingsFrom([settings]))).flat() as object[],
    'holdfast',
  ).map(({ kind, name }) => `${kind} ${name}`);

test('the default manifests require no existing Namespace, PriorityClass, ServiceAccount or CRD', () => {
  assert.deepEqual(needed({}), []);
});

test('external objects that the settings refer to are listed as prerequisites', () => {
  const settings = {
    create: { namespace: false },
    scheduling: { priorityClass: 'high' },
    backup: { repository: 's3:https://s3.example.com/bucket', serviceAccount: 'uploader' },
    monitoring: { prometheusNamespace: 'monitoring', podMonitor: true, prometheusRule: true },
  };
  assert.deepEqual(needed(settings), [
    'Namespace holdfast',
    'PriorityClass high',
    'ServiceAccount uploader',
    'CustomResourceDefinition podmonitors.monitoring.coreos.com',
    'CustomResourceDefinition prometheusrules.monitoring.coreos.com',
  ]);
});
