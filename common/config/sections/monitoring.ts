import type { Static } from '@sinclair/typebox';
import { flag, section, text, type Platform, type Violation } from '../kinds.ts';
import { stringMap } from '../kubernetes-kinds.ts';

/** `monitoring`: MySQL's exporter, the alerts' links, and objects for the Prometheus Operator and Grafana. */
export const monitoring = section({
  mysqlExporter: flag(false, {
    description:
      "Runs Prometheus's [mysqld_exporter](../guides/monitoring.md#mysqls-own-metrics) beside each member. A change restarts the members.",
  }),
  runbookUrl: text('docs/guides/monitoring.md', {
    description:
      "Where your team reads the [runbook](../guides/monitoring.md#runbook). An alert's `runbook_url` is this URL with the anchor of its section.",
    pattern: '^[^\\s#{}]+$',
    expected: 'a URL without spaces, braces or a # fragment',
  }),
  prometheusNamespace: text('', {
    platform: 'kubernetes',
    description:
      'The namespace of Prometheus. The network policies let its pods reach the metrics ports.',
    pattern: '^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$',
    expected: 'the name of a namespace',
  }),
  podMonitor: flag(false, {
    platform: 'kubernetes',
    description: 'Adds a PodMonitor. Requires the Prometheus Operator.',
  }),
  prometheusRule: flag(false, {
    platform: 'kubernetes',
    description: 'Adds a PrometheusRule with the alerts. Requires the Prometheus Operator.',
  }),
  grafanaDashboard: flag(false, {
    platform: 'kubernetes',
    description: "Adds a ConfigMap with the dashboard, for Grafana's sidecar.",
  }),
  labels: stringMap(
    'labels',
    'Labels of the PodMonitor, the PrometheusRule and the dashboard, for the selectors of Prometheus and Grafana.',
  ),
});

export function* monitoringViolations(
  given: Static<typeof monitoring>,
  platform: Platform,
): Generator<Violation> {
  if (platform === 'local' && given.mysqlExporter && process.platform !== 'linux')
    yield [
      'monitoring.mysqlExporter',
      'a local stack can run exporters only on Linux: set it to false',
    ];
  if (platform === 'kubernetes' && given.podMonitor && given.prometheusNamespace === '')
    yield [
      'monitoring.podMonitor',
      'the network policies would block the scrapes: set monitoring.prometheusNamespace to the namespace of Prometheus',
    ];
}
