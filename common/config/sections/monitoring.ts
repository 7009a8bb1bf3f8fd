import type { Static } from '@sinclair/typebox';
import { flag, section, text, type Platform, type Violation } from '../kinds.ts';
import { stringMap } from '../kubernetes-kinds.ts';

/** `monitoring`: objects for the Prometheus Operator and Grafana. */
export const monitoring = section(
  {
    prometheusNamespace: text('', {
      description:
        'The namespace of Prometheus. The network policies let its pods reach the metrics ports.',
      pattern: '^([a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?)?$',
      expected: 'the name of a namespace',
    }),
    podMonitor: flag(false, {
      description: 'Adds a PodMonitor. Requires the Prometheus Operator.',
    }),
    prometheusRule: flag(false, {
      description: 'Adds a PrometheusRule with the alerts. Requires the Prometheus Operator.',
    }),
    grafanaDashboard: flag(false, {
      description: "Adds a ConfigMap with the dashboard, for Grafana's sidecar.",
    }),
    labels: stringMap(
      'labels',
      'Labels of the PodMonitor, the PrometheusRule and the dashboard, for the selectors of Prometheus and Grafana.',
    ),
  },
  'kubernetes',
);

export function* monitoringViolations(
  given: Static<typeof monitoring>,
  platform: Platform,
): Generator<Violation> {
  if (platform === 'kubernetes' && given.podMonitor && given.prometheusNamespace === '')
    yield [
      'monitoring.podMonitor',
      'the network policies would block the scrapes: set monitoring.prometheusNamespace to the namespace of Prometheus',
    ];
}
