import assert from 'node:assert/strict';
import { test } from 'node:test';
import { settingsFrom } from '../common/config/settings.ts';
import { runCli } from '../drills/harness/cli.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { forbiddenChanges } from './changes.ts';
import { manifestsOf } from './synth.ts';

const objectsOf = (settings = {}) => Object.values(manifestsOf(settingsFrom([settings]))).flat();

test('Argo CD and Flux delete no Namespace that holds data', () => {
  const kept = {
    'argocd.argoproj.io/sync-options': 'Prune=false,Delete=false',
    'kustomize.toolkit.fluxcd.io/prune': 'disabled',
  };
  const namespaces = objectsOf({ 'mysql.shards': 2 }).filter(({ kind }) => kind === 'Namespace');
  assert.deepEqual(
    namespaces.map(({ metadata }) => metadata.annotations),
    [kept, kept],
  );
});

test("Flux substitutes nothing in objects that have a pod's variables", () => {
  const exempt = (settings) =>
    objectsOf(settings)
      .filter(
        ({ metadata }) =>
          metadata.annotations?.['kustomize.toolkit.fluxcd.io/substitute'] === 'disabled',
      )
      .map(({ kind, metadata }) => `${kind}/${metadata.name}`);
  assert.deepEqual(exempt(), [
    'ConfigMap/mysql',
    'ConfigMap/redis',
    'ConfigMap/edge',
    'ConfigMap/member-hosts',
    'StatefulSet/gateway',
  ]);
  assert.ok(
    exempt({ mysql: { config: { init_connect: "DO '$'" } } }).includes('StatefulSet/mysql'),
  );
});

test("a repository's password is refused without being printed", () => {
  for (const setting of ['backup.repository', 'restore.repository']) {
    for (const password of ['hunter2', 'hunter2/@x', 'hunter2%40'])
      assert.throws(
        () => objectsOf({ [setting]: `rest:https://ann:${password}@store.example/db` }),
        ({ message }) => message.includes('RESTIC_REST_PASSWORD') && !message.includes('hunter2'),
      );
    for (const url of ['https://store.example:8000/ann@db', 'https://ann:$(WORD)@store.example/db'])
      assert.ok(JSON.stringify(objectsOf({ [setting]: `rest:${url}` })).includes(url));
  }
});

test('a new installation can omit the claims of Redis, but an existing one cannot', () => {
  const without = objectsOf({ 'create.redisClaims': false });
  const claiming = without.filter(({ spec }) => spec?.volumeClaimTemplates);
  assert.deepEqual(
    claiming.map(({ metadata }) => metadata.name),
    ['mysql', 'backup'],
  );
  assert.match(forbiddenChanges(objectsOf(), without).join(), /^create.redisClaims: [^:]*$/);
  assert.match(forbiddenChanges(without, objectsOf()).join(), /^create.redisClaims: [^:]*$/);
});

test('another spelling of a volume size is no change', () => {
  assert.deepEqual(
    forbiddenChanges(objectsOf(), objectsOf({ 'mysql.storage.size': '2048Mi' })),
    [],
  );
});

test('synth warns that another namespace is another installation', async () => {
  const out = temporaryDirectory('holdfast-synth-');
  const print = async (name) =>
    (await runCli(['synth', '--out', out, '-n', name, '--set', 'mysql.shards=2'])).stderr;
  await print('shop');
  assert.doesNotMatch(await print('shop'), /namespace changed/);
  assert.match(
    await print('store'),
    /namespace changed from shop to store.* separate installation/,
  );
});
