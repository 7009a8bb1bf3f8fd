import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../../common/config/settings.ts';
import { runCli } from '../../drills/harness/cli.ts';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { set } from '../../testing/harness/test-stack.ts';
import { manifestsOf } from '../synth.ts';
import { kubectl, removeNamespace } from './namespace.ts';

const NAMESPACE = 'holdfast-live';

test('synth --live guards an installation from a fresh checkout', async (t) => {
  const settings = settingsFrom([{ namespace: NAMESPACE, 'mysql.shards': 2 }]);
  const objects = Object.values(manifestsOf(settings)).flat();
  const namespaces = objects.filter(({ kind }) => kind === 'Namespace');
  for (const { metadata } of namespaces) t.after(() => removeNamespace(metadata.name));
  const sets = objects
    .filter(({ kind }) => kind === 'StatefulSet')
    .map((one) => ({ ...one, spec: { ...one.spec, replicas: 0 } }));
  kubectl(['apply', '-f', '-'], [...namespaces, ...sets]);

  const synth = (change) =>
    runCli([
      'synth',
      '--live',
      '--out',
      temporaryDirectory('holdfast-synth-'),
      ...set(`namespace=${NAMESPACE}`, 'mysql.shards=2', change),
    ]);
  const { code, stderr } = await synth('mysql.storage.size=2048Mi');
  assert.equal(code, 0, stderr);
  for (const [change, message] of [
    ['mysql.storage.size=1Gi', /cannot change from "2Gi" to "1Gi"/],
    ['mysql.shards=1', /shards cannot be removed/],
    ['create.redisClaims=false', /create.redisClaims: /],
    ['namespace=holdfast-moved', /holdfast-moved has no installation/],
  ])
    assert.match((await synth(change)).stderr, message);
});
