import type { Settings } from '../../common/config/settings.ts';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import { connectionsInUse } from '../database-only.ts';
import { grafanaDashboard } from '../monitoring/grafana.ts';
import { namespaceRules } from '../monitoring/rules.ts';
import { POD_RELABELINGS } from '../monitoring/scrape.ts';
import { componentsOf, furtherShard, PORT_NAMES, SCRAPE_SECONDS } from '../monitoring/targets.ts';
import { metaOf, selectorOf, type Manifest } from '../objects.ts';

const apiVersion = 'monitoring.coreos.com/v1';

/** Additional NetworkPolicies that let pods in Prometheus's namespace reach the metrics ports. */
function policies(settings: Settings): readonly Manifest[] {
  const matchLabels = { 'kubernetes.io/metadata.name': settings.monitoring.prometheusNamespace };
  const connections = connectionsInUse(settings).filter(({ from }) => from === 'metrics-client');
  return componentsOf(settings).map((component) => {
    const ports = connections
      .filter(({ to }) => to === component)
      .map(({ port }) => ({ port, protocol: 'TCP' }));
    return {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'NetworkPolicy',
      metadata: metaOf(component, `${component}-metrics`),
      spec: {
        podSelector: { matchLabels: selectorOf(component) },
        policyTypes: ['Ingress'],
        ingress: [{ from: [{ namespaceSelector: { matchLabels } }], ports }],
      },
    };
  });
}

function podMonitorSpec(settings: Settings): object {
  const components = componentsOf(settings);
  const ports = new Set(components.map((component) => PORT_NAMES[component]));
  return {
    selector: {
      matchLabels: { [LABELS.name]: APP },
      matchExpressions: [{ key: LABELS.component, operator: 'In', values: components }],
    },
    podMetricsEndpoints: [...ports].map((port) => ({
      port,
      interval: `${SCRAPE_SECONDS}s`,
      // The default action is spelled out, or GitOps tools would report a difference.
      relabelings: POD_RELABELINGS.map((one) => ({ action: 'replace', ...one })),
    })),
  };
}

/** The objects that the settings under `monitoring` turn on. */
export function monitoring(settings: Settings): readonly Manifest[] {
  const { prometheusNamespace, podMonitor, prometheusRule, labels } = settings.monitoring;
  const metadata = { name: APP, labels };
  const shard = furtherShard(settings);
  const rules = namespaceRules(settings, shard);
  const dashboard = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'grafana-dashboard', labels: { grafana_dashboard: '1', ...labels } },
    data: { [`${APP}.json`]: grafanaDashboard(settings.mysql.shards) },
  };
  return [
    ...(prometheusNamespace === '' ? [] : policies(settings)),
    // Only shard 0 gets the Grafana dashboard, which shows all shards.
    ...(settings.monitoring.grafanaDashboard && shard === undefined ? [dashboard] : []),
    ...(podMonitor
      ? [{ apiVersion, kind: 'PodMonitor', metadata, spec: podMonitorSpec(settings) }]
      : []),
    ...(prometheusRule ? [{ apiVersion, kind: 'PrometheusRule', metadata, spec: rules }] : []),
  ];
}
