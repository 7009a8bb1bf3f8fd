import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KubernetesObject, V1DaemonSet } from '@kubernetes/client-node';
import { Testing } from 'cdk8s';
import { settingsFrom } from '../../common/config/settings.ts';
import { agentConfig } from '../../operator/virtual-ip/config.ts';
import { Holdfast } from '../index.ts';
import { SETTINGS_CONFIG_MAP } from '../recorded-settings.ts';
import { manifestsOf } from '../synth.ts';

const FILE = '90-virtual-ip.yaml';
const virtualIp = { enabled: true, address: '192.0.2.200' };
const filesWith = (edge: object) => manifestsOf(settingsFrom([{ edge }]));
const podWith = (edge: object) =>
  (filesWith(edge)[FILE]?.at(-1) as V1DaemonSet | undefined)?.spec?.template.spec ?? assert.fail();

const withoutRecord = (files: object) =>
  (Object.values(files).flat() as KubernetesObject[]).filter(
    ({ kind, metadata }) =>
      metadata?.name !== SETTINGS_CONFIG_MAP &&
      !(kind === 'NetworkPolicy' && metadata?.name === 'operator'),
  );

test("enabling the virtual IP adds one manifest file, and changes no existing object except the settings ConfigMap and the operator's NetworkPolicy", () => {
  const { [FILE]: added, ...others } = filesWith({ virtualIp });
  assert.notEqual(added, undefined);
  assert.deepEqual(withoutRecord(others), withoutRecord(filesWith({})));
});

test('the Holdfast cdk8s construct puts keepalived in a separate namespace from the rest of the installation', () => {
  const chart = Testing.chart();
  const { settings } = new Holdfast(chart, 'db', { namespace: 'shop', edge: { virtualIp } });
  assert.equal(settings.namespace, 'shop');
  const objects = (chart.toJson() as KubernetesObject[])
    .filter(({ metadata }) => /keepalived|virtual-ip/.test(metadata?.name ?? ''))
    .map(({ kind, metadata }) => `${kind} ${metadata?.namespace ?? '-'}/${metadata?.name}`);
  assert.deepEqual(objects, [
    'Namespace -/shop-virtual-ip',
    'ServiceAccount shop-virtual-ip/keepalived',
    'ClusterRole -/shop-virtual-ip',
    'ClusterRoleBinding -/shop-virtual-ip',
    'Role shop/shop-virtual-ip',
    'RoleBinding shop/shop-virtual-ip',
    'ConfigMap shop/holdfast-virtual-ip',
    'DaemonSet shop-virtual-ip/keepalived',
  ]);
});

test('the keepalived pod has only three Linux capabilities, no host volumes, and read-only access to the Kubernetes API', () => {
  const { containers, volumes = [] } = podWith({ virtualIp });
  assert.deepEqual(containers[0]?.securityContext, {
    allowPrivilegeEscalation: false,
    capabilities: { drop: ['ALL'], add: ['NET_ADMIN', 'NET_RAW', 'SYS_NICE'] },
    readOnlyRootFilesystem: true,
  });
  assert.ok(volumes.every(({ emptyDir }) => emptyDir !== undefined));
  const roles = filesWith({ virtualIp })[FILE] as { rules?: unknown[] }[];
  assert.deepEqual(
    roles.flatMap(({ rules = [] }) => rules),
    [
      { apiGroups: [''], resources: ['nodes'], verbs: ['list'] },
      { apiGroups: [''], resources: ['pods'], verbs: ['list', 'watch'] },
    ],
  );
});

test('the virtual IP forwards the HTTPS ports only when nginx has a TLS certificate', () => {
  const portsWith = (edge: object) => {
    const env = podWith(edge).containers[0]?.env ?? [];
    const variables = Object.fromEntries(env.map(({ name, value }) => [name, value ?? 'node1']));
    return agentConfig(variables).ports.map(({ port, target }) => `${port}:${target}`);
  };
  assert.deepEqual(portsWith({ virtualIp }), ['80:8080', '30080:8080']);
  assert.deepEqual(portsWith({ virtualIp, tls: { secret: 'site' } }), [
    '80:8080',
    '30080:8080',
    '443:8443',
    '30443:8443',
  ]);
});
