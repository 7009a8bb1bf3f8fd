import { LABELS } from '../../common/deployment/kubernetes.ts';
import type { Pod } from '../../common/kubernetes-client/api.ts';
import type { ClusterObservation } from '../decide/observation.ts';
import { whyRejoin } from '../decide/repair.ts';
import { servingPrimary } from '../decide/roles.ts';

/**
 * A pod that has not answered for so long is silent, ms. So it is out of its
 * Service within two seconds.
 */
export const SILENT_MS = 1500;
/** A new pod that has never answered counts as silent only after so long, ms. */
export const STARTING_MS = 10_000;

/** One pod of a layer, and how it answers the operator. */
export interface ProbedPod {
  readonly name: string;
  /** Since its last answer, ms; undefined when it never answered. */
  readonly silentMs: number | undefined;
  /** Since the operator first saw it, ms. */
  readonly knownMs: number;
  /** Kubernetes calls it ready. */
  readonly ready: boolean;
  /** It is being deleted. */
  readonly leaving: boolean;
  /** Its Service has it, by its label. */
  readonly inService: boolean;
}

/**
 * The pods of a layer that should get no traffic: silent ones. But never more than half of the
 * layer: if more seem silent, the operator probably cannot reach them, and all are kept. And never
 * the last one in service: on a busy machine pods are silent in turns, and one that answers again
 * is not back in its Service at once. Pods that are being deleted do not count as part of the
 * layer; the silent ones among them, such as on a dead node, get no traffic.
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

/** Labels that a pod should have; null: must not have. */
export type Labels = Readonly<Record<string, string | null>>;

const inService = (is: boolean): Labels => ({ [LABELS.inService]: is ? 'yes' : 'no' });

/**
 * Labels for the pods of a layer that answers over HTTP.
 * @param leavers whether pods that are being deleted get new requests
 */
export function layerLabels(
  layer: readonly ProbedPod[],
  leavers: 'are withdrawn' | 'stay',
): ReadonlyMap<string, Labels> {
  const withdrawn = withdrawnPods(layer);
  const serves = ({ name, leaving }: ProbedPod): boolean =>
    !withdrawn.has(name) && !(leaving && leavers === 'are withdrawn');
  return new Map(layer.map((pod) => [pod.name, inService(serves(pod))]));
}

/**
 * Labels for the members' pods. Roles follow the primary that works. While there is none
 * they stay, since nobody could use new ones. A member that does not answer keeps its
 * role, but is out of service.
 * @param pods how long each member has been silent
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
 * The wanted labels that the pod does not have yet; undefined when it has all. An old primary
 * loses that label in any case.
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
