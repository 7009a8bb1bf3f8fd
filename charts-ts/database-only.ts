import type { Settings } from '../common/config/settings.ts';
import { LABELS } from '../common/deployment/kubernetes.ts';
import { connectionsFor, type Connection } from './network.ts';
import type { Manifest } from './objects.ts';

/** The workloads that `databaseOnly` leaves out. */
const API_WORKLOADS: readonly string[] = ['web', 'edge', 'redis', 'sentinel'];

/** Whether a manifest belongs to one of the `API_WORKLOADS`. */
export const isForApi = (manifest: unknown): boolean =>
  API_WORKLOADS.includes((manifest as Manifest | null)?.metadata?.labels?.[LABELS.component] ?? '');

/**
 * The connections that the NetworkPolicies must allow. With `databaseOnly`, those of the API, nginx
 * and Redis are left out.
 */
export const connectionsInUse = (settings: Settings): readonly Connection[] =>
  connectionsFor(settings).filter(
    ({ from, to }) =>
      !settings.databaseOnly || ![from, to].some((one) => API_WORKLOADS.includes(one)),
  );

/** The hint that `holdfast synth` prints after `databaseOnly` was turned on. */
export const apiRemovalHint = (namespace: string): string =>
  'The API is no longer in the manifests, and kubectl apply does not remove it. Run: ' +
  `kubectl -n ${namespace} delete deployment,statefulset,service,configmap,pdb,networkpolicy ` +
  `-l '${LABELS.component} in (${API_WORKLOADS.join(',')})'`;
