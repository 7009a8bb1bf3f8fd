import type { Settings } from '../../common/config/settings.ts';
import { APP, LABELS } from '../../common/deployment/kubernetes.ts';
import { componentsOf, jobOf, PORT_NAMES, SCRAPE_SECONDS, shardsOf } from './targets.ts';

/** The meta label under which Prometheus's service discovery exposes a pod label. */
const podLabel = (key: string): string =>
  `__meta_kubernetes_pod_label_${key.replaceAll(/\W/g, '_')}`;

/**
 * The relabelings that set the `namespace`, `job` and `instance` labels of a scraped pod, in
 * PodMonitor syntax.
 */
export const POD_RELABELINGS: readonly {
  readonly sourceLabels: readonly string[];
  readonly targetLabel: string;
  readonly replacement?: string;
}[] = [
  { sourceLabels: ['__meta_kubernetes_namespace'], targetLabel: 'namespace' },
  { sourceLabels: [podLabel(LABELS.component)], targetLabel: 'job', replacement: jobOf('$1') },
  { sourceLabels: ['__meta_kubernetes_pod_name'], targetLabel: 'instance' },
];

export const jobHeader = (namespace: string): object => ({
  job_name: `${APP}-${namespace}`,
  scrape_interval: `${SCRAPE_SECONDS}s`,
});

/** The entry of `scrape_configs` for a Prometheus in the cluster, without the Prometheus Operator. */
export function kubernetesScrapeConfig(settings: Settings): object {
  const { namespace } = settings;
  const ports = componentsOf(settings).map((component) => `${component};${PORT_NAMES[component]}`);
  const names = shardsOf(settings, namespace).map((shard) => shard.namespace);
  return {
    ...jobHeader(namespace),
    kubernetes_sd_configs: [{ role: 'pod', namespaces: { names } }],
    relabel_configs: [
      {
        action: 'keep',
        source_labels: [podLabel(LABELS.component), '__meta_kubernetes_pod_container_port_name'],
        regex: ports.join('|'),
      },
      // Drops terminated pods. An evicted pod stays listed until it is deleted, and would count as
      // down.
      { action: 'drop', source_labels: ['__meta_kubernetes_pod_phase'], regex: 'Failed|Succeeded' },
      ...POD_RELABELINGS.map(({ sourceLabels, targetLabel, ...rest }) => ({
        source_labels: [...sourceLabels],
        target_label: targetLabel,
        ...rest,
      })),
    ],
  };
}
