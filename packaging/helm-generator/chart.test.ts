import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { parseAllDocuments } from 'yaml';
import { manifestsOf } from '../../charts-ts/synth.ts';
import { settingsFrom } from '../../common/config/settings.ts';
import { ROOT } from '../../common/paths.ts';
import packageJson from '../../package.json' with { type: 'json' };
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { CONTROLLER_RULES } from './controller.ts';
import { CRD } from './crd.ts';

const synth = (values) =>
  Object.values(manifestsOf(settingsFrom([{ namespace: 'shop' }, values]))).flat();
const parse = (yaml) => parseAllDocuments(yaml).map((one) => one.toJS());
const nameOf = ({ kind, metadata }) => `${kind} ${metadata.namespace ?? ''}/${metadata.name}`;

test('the controller has every permission that it grants', () => {
  const objects = synth({
    mysql: { shards: 2 },
    backup: { repository: 's3:https://store.example/db' },
    databases: { shop: { passwordSecret: 'own', copyTo: ['store'] } },
  });
  const lacking = objects
    .flatMap(({ kind, rules }) => (kind === 'Role' ? rules : []))
    .filter(({ resources, verbs }) => {
      const own = CONTROLLER_RULES.find((one) => one.resources[0] === resources[0]);
      return !verbs.every((verb) => own?.verbs.includes(verb));
    });
  assert.deepEqual(lacking, []);
});

test("the CRD's spec has no default, and preserves misspelled settings", () => {
  const { spec } = CRD.spec.versions[0].schema.openAPIV3Schema.properties;
  assert.doesNotMatch(JSON.stringify(spec), /"default":/);
  assert.equal(spec.properties.backup['x-kubernetes-preserve-unknown-fields'], true);
});

describe(
  'with Helm',
  { skip: spawnSync('helm', ['version']).error && 'needs helm on PATH' },
  () => {
    const template = (input, namespace = 'shop', chart = 'packaging/helm') =>
      parse(
        execFileSync('helm', ['template', 'db', chart, '-n', namespace, '-f', '-'], {
          cwd: ROOT,
          input,
          encoding: 'utf8',
          stdio: 'pipe',
        }),
      );
    const find = (objects, kind) => objects.find((one) => one.kind === kind);

    test('the values become the spec, with empty entries and sections as people write them', () => {
      const values =
        'databases:\r\n  shop:\r\nbackup:\r\nmysql: {config: {max_allowed_packet: 1073741824}}\r\n';
      assert.deepEqual(find(template(values), 'Holdfast').spec, {
        version: packageJson.version,
        images: { holdfast: 'holdfast:dev' },
        databaseOnly: true,
        databases: { shop: {} },
        mysql: { config: { max_allowed_packet: 1073741824 } },
      });
    });

    /** `helm template` omits the notes, so a copy of the chart renders them as an object. */
    function warningsFor(values) {
      const chart = temporaryDirectory('holdfast-chart-');
      cpSync(join(ROOT, 'packaging/helm'), chart, { recursive: true });
      writeFileSync(
        join(chart, 'templates/notes.yaml'),
        'kind: Notes\ntext: {{ include "holdfast/templates/NOTES.txt" . | toJson }}',
      );
      const { text } = find(template(values, 'shop', chart), 'Notes');
      return text.match(/(?<=^Warning: ).*?(?=[.,:] )/gm) ?? [];
    }

    test('the notes warn of values that YAML 1.1 changes, and of millions of cores', () => {
      const values = `
        pods: {labels: {version: 1.10, cost-center: 0123}}
        scheduling: {nodeSelector: {pool: 01}, tolerations: [{key: pool, value: 01}]}
        databases: {no: , shop: {also: [off]}}
        accounts: {on: {role: admin}}
        mysql: {resources: {cpu: 500M}}`;
      assert.deepEqual(warningsFor(values), [
        'accounts.true',
        'databases.false',
        'databases.shop.also.0',
        'mysql.resources.cpu is 500M',
        'pods.labels.cost-center is the number 83',
        'pods.labels.version is the number 1.1',
        'scheduling.nodeSelector.pool is the number 1',
        'scheduling.tolerations.0.value is the number 1',
      ]);
    });

    test('the notes do not warn of quoted values, or of real numbers and Booleans', () => {
      const values = `
        global: {labels: {version: 1}}
        pods: {labels: {version: "1.10"}}
        databases: {"no": {requireTls: true}, labels: {shard: 0}}
        mysql: {resources: {cpu: 500m, memory: 4G}}
        backup:`;
      assert.deepEqual(warningsFor(values), []);
    });

    test("the README's Helm command declares a database, and uses the image that it builds", () => {
      const [, args] = /^helm install (.*)$/m.exec(readFileSync(join(ROOT, 'README.md'), 'utf8'));
      const yaml = execFileSync('sh', ['-c', `helm template ${args}`], {
        cwd: ROOT,
        encoding: 'utf8',
      });
      const { databases, images } = settingsFrom([
        { ...find(parse(yaml), 'Holdfast').spec, version: undefined },
      ]);
      assert.deepEqual(databases, [{ name: 'shop', user: 'shop' }]);
      assert.equal(images.holdfast, 'holdfast:dev');
    });

    test('a misspelled setting and the default namespace are refused', () => {
      assert.throws(() => template('backup: {repositry: x}'), /repositry/);
      assert.throws(() => template('{}', 'default'), /needs a dedicated namespace/);
    });

    test('the chart supplies what synth generates outside the namespaces of the shards', () => {
      const accounts = { Ops_: { role: 'admin', copyTo: 'tools, store' } };
      for (const values of [
        {
          mysql: { shards: 3 },
          databases: { my_shop: { copyTo: ['store', 'shop'] }, blog: {} },
          accounts,
        },
        { databases: ['blog', { name: 'a', copyTo: ['store'] }, { b: { copyTo: 'store' } }] },
        { mysql: { shards: 2 }, create: { namespace: false, priorityClasses: false } },
      ]) {
        const outside = (objects) =>
          objects
            .filter(
              ({ metadata }) => !metadata.namespace?.startsWith('shop') && metadata.name !== 'shop',
            )
            .map((one) =>
              JSON.stringify([
                nameOf(one),
                one.value,
                one.rules?.map(({ resourceNames }) => resourceNames),
              ]),
            )
            .toSorted();
        assert.deepEqual(outside(template(JSON.stringify(values))), outside(synth(values)));
      }
    });

    test('Helm and GitOps tools delete no Namespace or PriorityClass', () => {
      const objects = template('mysql: {shards: 2}').filter(({ metadata }) => !metadata.namespace);
      assert.equal(objects.length, 5);
      for (const { metadata } of objects) {
        assert.equal(metadata.annotations['helm.sh/resource-policy'], 'keep');
        assert.match(metadata.annotations['argocd.argoproj.io/sync-options'], /Delete=false/);
      }
    });

    test('the controller keeps its NetworkPolicy, so that it can prune the others', () => {
      const policy = find(template('create: {networkPolicies: false}'), 'NetworkPolicy');
      assert.deepEqual(policy.spec.egress, [{}]);
    });

    test("the controller's pod follows the settings for all pods", () => {
      const values = {
        imagePullSecrets: ['registry'],
        cluster: { assignsUserIds: true },
        scheduling: { nodeSelector: { pool: 1 }, tolerations: [{ key: 'pool', value: 1 }] },
        pods: { labels: { team: 'data' }, annotations: { note: '"a": {{ b }}\nc' } },
      };
      const { metadata, spec } = find(template(JSON.stringify(values)), 'Deployment').spec.template;
      assert.deepEqual(
        [
          metadata.labels.team,
          metadata.annotations,
          spec.imagePullSecrets,
          spec.nodeSelector,
          spec.tolerations.at(-1),
        ],
        [
          'data',
          values.pods.annotations,
          [{ name: 'registry' }],
          { pool: '1' },
          { key: 'pool', value: '1' },
        ],
      );
      assert.equal(spec.securityContext.runAsUser, undefined);
    });

    test('the files of a release name its image, and deleting them deletes no Namespace', () => {
      const image = 'registry.example.com/holdfast:1';
      const script = join(ROOT, 'packaging/package-chart.sh');
      const [chart, rendered] = execFileSync(
        script,
        [image, temporaryDirectory('holdfast-chart-')],
        { encoding: 'utf8' },
      ).split('\n');
      assert.equal(find(template('{}', 'shop', chart), 'Holdfast').spec.images.holdfast, image);
      const objects = parse(readFileSync(rendered, 'utf8'));
      assert.equal(find(objects, 'Deployment').spec.template.spec.containers[0].image, image);
      assert.equal(objects[0].kind, 'CustomResourceDefinition');
      assert.equal(find(objects, 'Namespace'), undefined);
    });
  },
);
