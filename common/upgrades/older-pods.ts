import { LABELS, WORKLOADS } from '../deployment/kubernetes.ts';

/*
 * A rolling upgrade is supported from 0.6.0 only. Beside older pods, acknowledged writes could be
 * lost: an operator of 0.4.0, for example, would connect a replica directly while sync_relay_log is
 * 0. `synth`, the Helm controller and the operator therefore refuse such an upgrade.
 */

/** The operators and the members have this variable since 0.6.0. */
const MARKER = 'WARM_UP_SECONDS';

/** The fields of a pod, or of a workload's pod template, that reveal its release. */
export interface PodLike {
  readonly metadata?: { readonly labels?: Readonly<Record<string, string>> };
  readonly spec?: {
    readonly containers: readonly { readonly env?: readonly { readonly name: string }[] }[];
  };
  readonly status?: { readonly phase?: string };
}

/** A terminating pod counts, because its programs may still be running. */
function isOlder({ metadata, spec, status }: PodLike): boolean {
  const component = metadata?.labels?.[LABELS.component];
  if (component !== WORKLOADS.operator && component !== WORKLOADS.mysql) return false;
  if (spec === undefined || status?.phase === 'Failed' || status?.phase === 'Succeeded')
    return false;
  return !spec.containers.some(({ env = [] }) => env.some(({ name }) => name === MARKER));
}

export const hasOlderPods = (pods: readonly PodLike[]): boolean => pods.some(isOlder);

/** @param steps the steps that stop the installation, and start this release */
export const rollingUpgradeRefusal = (steps: string): string =>
  'Refused a rolling upgrade from a release older than 0.6.0. Stop the installation, upgrade it ' +
  `and start it, which keeps the volumes and Secrets. Read docs/guides/upgrade.md first. Then ${steps}`;
