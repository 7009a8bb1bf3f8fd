import { LABELS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../common/kubernetes-client/api.ts';
import type { ClusterObservation } from '../../decide/observation.ts';
import { whyRejoin } from '../../decide/repair/repair.ts';
import { servingPrimary } from '../../decide/roles.ts';

/**
 * A pod counts as silent after this long without a response, ms. With this value, an unresponsive
 * pod leaves its Service within two seconds.
 */
export const SILENT_MS = 1500;
/** Grace period before a new pod that has never responded counts as silent, ms. */
export const STARTING_MS = 10_000;

/** A pod, with the results of the operator's health probes. */
export interface ProbedPod {
  readonly name: string;
  /** Time since the pod's last response, ms; undefined if it has never responded. */
  readonly silentMs: number | undefined;
  /** Time since the operator first saw the pod, ms. */
  readonly knownMs: number;
  /** The pod's Ready condition is true. */
  readonly ready: boolean;
  /** The pod is terminating. */
  readonly leaving: boolean;
  /** Whether the pod currently has the label that its Service selects. */
  readonly inService: boolean;
}

/**
 * Chooses which unresponsive pods of a workload to remove from its Service. No pod is removed in
 * two cases:
 * - More than half of the pods are unresponsive. The fault is then probably in the operator's own
 * connectivity.
 * - No responsive pod would stay in the Service. On a busy machine pods stall in turn, and a
 * recovered pod does not rejoin immediately.
 *
 * Terminating pods are exempt from both rules. They are always removed when unresponsive, for
 * example on a dead node.
 */
export function withdrawnPods(layer: readonly ProbedPod[]): ReadonlySet<string> {
  const staying = layer.filter((pod) => !pod.leaving && !isStarting(pod));
  const silent = staying.filter(isSilent);
  const othersServe = staying.some((pod) => pod.inService && !isSilent(pod));
  const withdrawn = silent.length * 2 <= staying.length && othersServe ? silent : [];
  const gone = layer.filter((pod) => pod.leaving && isSilent(pod));
  return new Set([...withdrawn, ...gone].map(({ name }) => name));
}

const isStarting = ({ silentMs, knownMs, ready }: ProbedPod): boolean =>
  silentMs === undefined && !ready && knownMs < STARTING_MS;
const isSilent = ({ silentMs, knownMs }: ProbedPod): boolean => (silentMs ?? knownMs) >= SILENT_MS;

/** The labels that a pod should have. A null value removes the label. */
export type Labels = Readonly<Record<string, string | null>>;

const inService = (is: boolean): Labels => ({ [LABELS.inService]: is ? 'yes' : 'no' });

/**
 * Returns the labels that add each pod to its Service or remove it, for a workload that is probed
 * over HTTP.
 * @param leavers whether terminating pods get new requests
 * @param unfit the pods that fail their self-test. They stay if no other pod would serve
 */
export function layerLabels(
  layer: readonly ProbedPod[],
  leavers: 'are withdrawn' | 'stay',
  unfit: ReadonlySet<string> = new Set(),
): ReadonlyMap<string, Labels> {
  const silent = withdrawnPods(layer);
  const both = silent.union(unfit);
  const isCovered = layer.some(({ name, ready, leaving }) => ready && !leaving && !both.has(name));
  const withdrawn = isCovered ? both : silent;
  const serves = ({ name, leaving }: ProbedPod): boolean =>
    !withdrawn.has(name) && !(leaving && leavers === 'are withdrawn');
  return new Map(layer.map((pod) => [pod.name, inService(serves(pod))]));
}

/**
 * Returns the labels for the MySQL pods. While no primary is serving, the role labels stay
 * unchanged, because new roles would be of no use to clients yet. An unresponsive member keeps its
 * role label, but is labeled as out of service.
 * @param pods how long each member has been unresponsive
 */
export function memberLabels(
  { members }: ClusterObservation,
  pods: readonly ProbedPod[],
): ReadonlyMap<string, Labels> {
  const primary = servingPrimary(members);
  const withdrawn = withdrawnPods(pods);
  return new Map(
    members.map((member) => {
      const { name, contact, status, work } = member;
      const service = inService(!withdrawn.has(name));
      if (primary === undefined) return [name, service];
      if (name === primary.name) return [name, { ...service, [LABELS.role]: 'primary' }];
      if (contact.kind !== 'answers' || status === undefined) return [name, service];
      const isGood = work === undefined && whyRejoin({ ...member, status }, primary) === undefined;
      return [name, { ...service, [LABELS.role]: isGood ? 'replica' : null }];
    }),
  );
}

/**
 * The label changes that the pod needs; undefined if there are none. An old primary always loses
 * its `primary` role label.
 */
export function difference(
  { metadata: { name, labels } }: Pod,
  wanted: Labels,
  primary: string | undefined,
): Labels | undefined {
  const isOldPrimary =
    primary !== undefined &&
    name !== primary &&
    labels?.[LABELS.role] === 'primary' &&
    !(LABELS.role in wanted);
  const all: Labels = isOldPrimary ? { ...wanted, [LABELS.role]: null } : wanted;
  const differing = Object.entries(all).filter(([key, value]) => (labels?.[key] ?? null) !== value);
  return differing.length === 0 ? undefined : Object.fromEntries(differing);
}
