import { Type, type Static } from '@sinclair/typebox';
import { flag, section, text, type Platform } from '../kinds.ts';
import type { Violation } from '../rules.ts';
import { isTree } from '../tree.ts';

const DNS_LABEL = '[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?';
const LABEL_PART = '[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?';

/** Also accepts a map, as in a manifest, and a comma-separated list, as in a selector. */
function toLabels(value: unknown): unknown {
  if (typeof value === 'string') return value.split(/[\s,]+/).filter((label) => label !== '');
  if (!isTree(value)) return value;
  return Object.entries(value).map(([key, one]) =>
    typeof one === 'object' ? one : `${key}=${one as string}`,
  );
}

/** `monitoring`: objects for the Prometheus Operator and Grafana. */
export const monitoring = section(
  {
    prometheusNamespace: text('', {
      description:
        'The namespace of Prometheus. The network policies let its pods reach the metrics ports.',
      pattern: `^(${DNS_LABEL})?$`,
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
    labels: Type.Unsafe<string[]>({
      type: 'array',
      items: {
        type: 'string',
        pattern: `^(${DNS_LABEL}(\\.${DNS_LABEL})*/)?${LABEL_PART}=${LABEL_PART}$`,
      },
      default: [],
      expected: 'a list of labels such as release=prometheus',
      normalize: toLabels,
      description:
        'Labels of those three objects, each as `KEY=VALUE`, for the selectors of Prometheus and Grafana.',
    }),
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
