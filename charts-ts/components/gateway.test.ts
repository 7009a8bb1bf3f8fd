import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import type { V1NetworkPolicy, V1StatefulSet } from '@kubernetes/client-node';
import { settingsFrom } from '../../common/config/settings.ts';
import { manifestsOf } from '../synth.ts';

const objectOf = (kind: string, gateway: object): unknown =>
  (Object.values(manifestsOf(settingsFrom([{ gateway }]))).flat() as V1StatefulSet[]).find(
    (one) => one.kind === kind && one.metadata?.name === 'gateway',
  );
const specOf = (gateway = {}) => (objectOf('StatefulSet', gateway) as V1StatefulSet).spec;
const podOf = (gateway = {}) => specOf(gateway)?.template.spec ?? assert.fail('no pod');

test("the start command sets GATEWAY_INDEX to the pod's StatefulSet ordinal", () => {
  const start = podOf().containers[0]?.command?.at(-1) ?? '';
  const script = start.replace(/exec node .*/, 'exec printenv GATEWAY_INDEX');
  const env = { ...process.env, POD_NAME: 'gateway-63' };
  assert.equal(execFileSync('sh', ['-c', script], { env, encoding: 'utf8' }), '63\n');
});

test("in a gateway pod, only the init container has the operator's MySQL password", () => {
  const { initContainers = [], containers, volumes } = podOf();
  assert.deepEqual(
    [...initContainers, ...containers]
      .filter((container) => JSON.stringify(container).includes('holdfast_operator'))
      .map(({ name }) => name),
    ['procedures'],
  );
  const keys = volumes
    ?.flatMap(({ secret, projected }) => [
      secret,
      ...(projected?.sources ?? []).map((one) => one.secret),
    ])
    .flatMap((secret) => (secret ? (secret.items?.map(({ key }) => key) ?? 'all keys') : []));
  assert.deepEqual(
    [...new Set(keys)],
    ['ca.crt', 'gateway.crt', 'gateway.key', 'holdfast_service'],
  );
});

test("the pod's terminationGracePeriodSeconds covers both gateway.graceSeconds and gateway.holdSeconds", () => {
  const pod = podOf({ holdSeconds: 100, graceSeconds: 1000 });
  const drain = pod.containers[0]?.env?.find(({ name }) => name === 'GATEWAY_DRAIN_SECONDS');
  assert.deepEqual([drain?.value, pod.terminationGracePeriodSeconds], ['110', 1125]);
});

test('changing a reloadable gateway setting changes only the ConfigMap', () => {
  const changed = {
    logLevel: 'warn',
    gateway: { staleReadSeconds: 7, flowControlSeconds: 0 },
    mysql: { binlogCompatibility: true, shards: 2 },
  };
  const [config, ...others] = manifestsOf(settingsFrom([changed]))['55-gateway.yaml'] ?? [];
  assert.deepEqual(others, manifestsOf(settingsFrom([]))['55-gateway.yaml']?.slice(1));
  assert.partialDeepStrictEqual(config, {
    data: {
      LOG_LEVEL: 'warn',
      GATEWAY_STALE_READ_SECONDS: '7',
      GATEWAY_FLOW_CONTROL_SECONDS: '0',
      GATEWAY_GTID_TAGS: 'no',
    },
  });
});

test('gateway.replicas may be 0 but not 1, and changing it does not change the pod template', () => {
  assert.equal(specOf({ replicas: 0 })?.replicas, 0);
  assert.deepEqual(podOf({ replicas: 64 }), podOf({ replicas: 2 }));
  assert.throws(() => specOf({ replicas: 1 }), /1 is not highly available/);
});

test('with gateway.tls.secret, the gateway mounts that Secret instead of the operator-issued certificate', () => {
  const secretOf = (gateway: object) =>
    podOf(gateway).volumes?.find(({ name }) => name === 'certificate')?.secret?.secretName;
  assert.deepEqual([secretOf({}), secretOf({ tls: { secret: 'own' } })], ['holdfast-tls', 'own']);
});

test('any pod may connect to the gateway, unless gateway.clients restricts access', () => {
  const ruleOf = (clients: object) =>
    (objectOf('NetworkPolicy', { clients }) as V1NetworkPolicy).spec?.ingress?.find(
      (rule) => rule.ports?.[0]?.port === 3306,
    );
  const ports = [3306, 3307].map((port) => ({ port, protocol: 'TCP' }));
  assert.deepEqual(ruleOf({}), { from: [{ namespaceSelector: {} }], ports });
  const named = { key: 'kubernetes.io/metadata.name', operator: 'In', values: ['shop', 'blog'] };
  assert.deepEqual(ruleOf({ namespaces: 'shop, blog', podLabel: 'example.com/db=yes' }), {
    from: [
      {
        namespaceSelector: { matchExpressions: [named] },
        podSelector: { matchLabels: { 'example.com/db': 'yes' } },
      },
    ],
    ports,
  });
  assert.throws(() => ruleOf({ podLabel: 'app' }), /expected one label such as app=shop/);
  assert.throws(() => ruleOf({ namespaces: ['*'] }), /gateway\.clients\.namespaces/);
});

test("with several shards, the operator's pods install the gateway's stored procedures on every shard", () => {
  const settings = settingsFrom([{ mysql: { shards: 2 } }]);
  const all = (Object.values(manifestsOf(settings)).flat() as V1StatefulSet[]).filter(
    ({ metadata }) => metadata?.namespace !== 'holdfast-shard-1',
  );
  const variablesOf = (pod: string, container: string): readonly string[] => {
    const { initContainers = [], containers = [] } =
      all.find(({ metadata, spec }) => metadata?.name === pod && spec?.template)?.spec?.template
        .spec ?? {};
    const { env = [] } =
      [...initContainers, ...containers].find(({ name }) => name === container) ?? {};
    return env.map(({ name }) => name).filter((name) => name.includes('PASSWORD'));
  };
  assert.deepEqual(variablesOf('gateway', 'gateway'), []);
  assert.deepEqual(variablesOf('gateway', 'procedures'), ['MYSQL_OPERATOR_PASSWORD']);
  assert.deepEqual(variablesOf('operator', 'procedures'), [
    'MYSQL_OPERATOR_PASSWORD',
    'MYSQL_OPERATOR_PASSWORD_1',
  ]);
});
