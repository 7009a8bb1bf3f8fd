import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { V1NetworkPolicySpec, V1PodTemplateSpec } from '@kubernetes/client-node';
import { DEFAULTS, settingsFrom } from '../../common/config/settings.ts';
import type { RuleFile } from '../monitoring/rules.ts';
import type { Manifest } from '../objects.ts';
import { shardSettings } from '../shard-settings.ts';
import { manifestsOf } from '../synth.ts';
import { monitoring } from './monitoring.ts';

const ON = {
  backup: { repository: 's3:https://store.example/backups' },
  monitoring: {
    prometheusNamespace: 'observability',
    podMonitor: true,
    prometheusRule: true,
    grafanaDashboard: true,
    labels: { release: 'prometheus' },
  },
};

const objects = (...layers: object[]) =>
  Object.values(manifestsOf(settingsFrom([ON, ...layers]))).flat() as readonly Manifest[];

interface PodMonitorSpec {
  readonly selector: {
    readonly matchLabels: Record<string, string>;
    readonly matchExpressions: readonly { key: string; values: string[] }[];
  };
  readonly podMetricsEndpoints: readonly { port: string }[];
}

const matches = (labels: Record<string, string> = {}, wanted: Record<string, string> = {}) =>
  Object.entries(wanted).every(([key, value]) => labels[key] === value);

/** Lists the ports that the PodMonitor would scrape, as `WORKLOAD:PORT`. */
function scraped(all: readonly Manifest[]): readonly string[] {
  const monitor = all.find(({ kind }) => kind === 'PodMonitor')?.['spec'] as PodMonitorSpec;
  const { matchLabels, matchExpressions } = monitor.selector;
  return all.flatMap(({ metadata, spec }) => {
    const pod = (spec as { template?: V1PodTemplateSpec } | undefined)?.template;
    const labels = pod?.metadata?.labels ?? {};
    const isSelected =
      matches(labels, matchLabels) &&
      matchExpressions.every(({ key, values }) => values.includes(labels[key] ?? ''));
    return (isSelected ? (pod?.spec?.containers ?? []) : [])
      .flatMap(({ ports = [] }) => ports)
      .filter(({ name }) => monitor.podMetricsEndpoints.some(({ port }) => port === name))
      .map(({ containerPort }) => `${metadata?.name}:${containerPort}`);
  });
}

/** The ports that the NetworkPolicies open to Prometheus's namespace, as `WORKLOAD:PORT`. */
const admitted = (all: readonly Manifest[]): readonly string[] =>
  all
    .filter(({ kind }) => kind === 'NetworkPolicy')
    .flatMap(({ spec }) => {
      const { podSelector, ingress = [] } = spec as V1NetworkPolicySpec;
      const workload = podSelector?.matchLabels?.['app.kubernetes.io/component'];
      return ingress
        .filter((rule) => JSON.stringify(rule).includes('metadata.name":"observability"'))
        .flatMap(({ ports = [] }) => ports.map(({ port }) => `${workload}:${port}`));
    });

test('there are no monitoring objects by default', () => {
  assert.deepEqual(monitoring(DEFAULTS), []);
});

for (const [what, layer, expected] of [
  [
    'all components',
    {},
    ['backup:8080', 'gateway:9090', 'maintenance:9090', 'operator:8080', 'web:9090'],
  ],
  [
    'mysqld_exporter',
    { databaseOnly: true, monitoring: { mysqlExporter: true } },
    ['backup:8080', 'gateway:9090', 'maintenance:9090', 'mysql:9104', 'operator:8080'],
  ],
  [
    'databaseOnly',
    { databaseOnly: true },
    ['backup:8080', 'gateway:9090', 'maintenance:9090', 'operator:8080'],
  ],
  [
    'no backups and no gateway',
    { backup: { enabled: false }, gateway: { replicas: 0 } },
    ['maintenance:9090', 'operator:8080', 'web:9090'],
  ],
] as const) {
  test(`with ${what}, the PodMonitor and the NetworkPolicies cover exactly the metrics ports`, () => {
    const all = objects(layer);
    assert.deepEqual(scraped(all).toSorted(), expected);
    assert.deepEqual(admitted(all).toSorted(), expected);
  });
}

test('monitoring.labels is set on the objects that Prometheus and Grafana select', () => {
  const labeled = objects().filter(
    ({ metadata }) => metadata?.labels?.['release'] === 'prometheus',
  );
  assert.deepEqual(
    labeled.map(({ kind, metadata }) => [kind, metadata?.labels?.['grafana_dashboard']]),
    [
      ['ConfigMap', '1'],
      ['PodMonitor', undefined],
      ['PrometheusRule', undefined],
    ],
  );
});

test("the Prometheus alerting rules query only metrics from the installation's own namespace", () => {
  const rule = objects({ namespace: 'shop' }).find(({ kind }) => kind === 'PrometheusRule');
  const selectors = JSON.stringify(rule).match(/namespace=\\"\w+/g);
  assert.deepEqual(new Set(selectors), new Set([String.raw`namespace=\"shop`]));
});

test("each shard's rules carry its shard label, and only shard 0 has the Grafana dashboard", () => {
  const settings = settingsFrom([ON, { namespace: 'shop', mysql: { shards: 2 } }]);
  const described = [settings, shardSettings(settings, 1)].map(monitoring).map((all) => {
    const file = all.find(({ kind }) => kind === 'PrometheusRule')?.['spec'] as RuleFile;
    const labels = file.groups.map(({ rules }) => [
      ...new Set(rules.map((rule) => `${rule.labels['namespace']} ${rule.labels['shard'] ?? '-'}`)),
    ]);
    return { labels, hasDashboard: all.some(({ kind }) => kind === 'ConfigMap') };
  });
  assert.deepEqual(described, [
    { labels: [['shop -'], ['shop 0']], hasDashboard: true },
    { labels: [['shop-shard-1 1']], hasDashboard: false },
  ]);
});

test('monitoring.podMonitor is rejected without prometheusNamespace, because the NetworkPolicies would block scraping', () => {
  assert.throws(
    () => settingsFrom([{ monitoring: { podMonitor: true } }]),
    /set monitoring\.prometheusNamespace to the namespace of Prometheus/,
  );
});
