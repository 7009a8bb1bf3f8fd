import type { Static } from '@sinclair/typebox';
import { LABELS } from '../../deployment/kubernetes.ts';
import { section, type Violation } from '../kinds.ts';
import { stringMap } from '../kubernetes-kinds.ts';

/** `pods`: metadata for the pod template of every workload. */
export const pods = section(
  {
    labels: stringMap('labels', 'Labels of all pods. A change restarts them.'),
    annotations: stringMap('annotations', 'Annotations of all pods. A change restarts them.'),
  },
  'kubernetes',
);

/** The keys that holdfast or the workload controllers set on pods, or select pods by. */
const RESERVED_PREFIXES = ['holdfast/', 'statefulset.kubernetes.io/'];
const RESERVED_KEYS: ReadonlySet<string> = new Set([
  LABELS.name,
  LABELS.component,
  'apps.kubernetes.io/pod-index',
  'controller-revision-hash',
  'controller.kubernetes.io/pod-deletion-cost',
  'kubectl.kubernetes.io/default-container',
  'kubectl.kubernetes.io/restartedAt',
  'pod-template-generation',
  'pod-template-hash',
]);

const isReserved = (key: string): boolean =>
  RESERVED_KEYS.has(key) || RESERVED_PREFIXES.some((prefix) => key.startsWith(prefix));

export function* podViolations(given: Static<typeof pods>): Generator<Violation> {
  for (const kind of ['labels', 'annotations'] as const) {
    for (const key of Object.keys(given[kind]).filter(isReserved))
      yield [`pods.${kind}`, `${key} is reserved for holdfast and Kubernetes: use another key`];
  }
}
