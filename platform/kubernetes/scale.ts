import { TIERS, type Counts, type WantedCounts } from '../../common/config/sections/counts.ts';
import { CONTROLLER } from '../../common/deployment/custom-resource.ts';
import { EDGE_NODE_LABEL, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { replicasOf } from '../../operator/kubernetes/workloads/counts.ts';
import { refusal } from '../maintenance/request.ts';
import { whyNotEdges, whyNotSentinels } from '../maintenance/scale/placement.ts';
import { requestCounts } from '../maintenance/scale/request.ts';
import { ignoreForbidden } from './access/forbidden.ts';
import { notRunning } from './access/in-pods.ts';
import { findResource } from './holdfast-resource.ts';
import { kubernetesTiers, resourceOf } from './installation/scale.ts';
import { kubernetesRecord } from './maintenance.ts';
import type { Node } from './objects.ts';
import { usableFor } from './placement.ts';
import { installedShards } from './shard-count.ts';

/* The CLI's side of `holdfast scale`. It runs with the user's RBAC permissions. */

/** The desired replica count of each tier, and the number of shards if there are several. */
export async function currentCounts(kube: Kube): Promise<Counts & WantedCounts> {
  const shards = await installedShards(kube);
  const found = await Promise.all(TIERS.map((tier) => kube.find(resourceOf(tier), tier)));
  if (shards === 1 && !found[0] && !(await kube.find('statefulSets', WORKLOADS.mysql)))
    throw notRunning(kube);
  const tiers = found.map((workload, at) => [TIERS[at], workload ? replicasOf(workload) : 0]);
  return { ...(Object.fromEntries(tiers) as Counts), ...(shards > 1 && { shards }) };
}

/**
 * Asks the maintenance reconciler for new replica or shard counts, and waits until they are
 * reached.
 * @throws Problem
 */
export async function scale(
  kube: Kube,
  { shards, ...counts }: WantedCounts,
  report: (step: string) => void,
): Promise<void> {
  const store = kubernetesRecord(kube.namespace);
  // Read the maintenance record only to fail early if the installation has no maintenance
  // reconciler.
  await store.read();
  if (shards !== undefined) await refuseManagedShards(kube, shards);
  await checkCounts(kube, counts);
  await requestCounts(store, counts, report);
  if (shards === undefined) return;
  const { value: running } = await store.read();
  if (running?.outcome === null && running.request.kind !== 'shards') throw refusal(running);
  await (await import('./add-shards.ts')).applyShards(kube, shards, report);
  await requestCounts(store, { shards }, report);
}

/**
 * Refuses to add shards to an installation with a Holdfast resource, because its controller would
 * revert the change.
 * @throws Problem
 */
async function refuseManagedShards(kube: Kube, shards: number): Promise<void> {
  // The permissions that `scale` needed before the resource existed must remain sufficient.
  const manager = await findResource(kube)
    .catch((error: unknown) => ignoreForbidden(error) ?? kube.find('deployments', CONTROLLER))
    .catch(ignoreForbidden);
  if (manager === undefined) return;
  throw new Problem(
    `Cannot scale to shards=${shards}: a Holdfast resource manages the installation in the namespace ${kube.namespace}. ` +
      `Nothing was changed. Set mysql.shards to ${shards} in the Helm values, and run helm upgrade.`,
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * Rejects nginx or Sentinel replica counts for which there are too few nodes. The CLI checks this,
 * because the maintenance reconciler lacks permission to list nodes.
 * @throws Problem
 */
async function checkCounts(kube: Kube, counts: Partial<Counts>): Promise<void> {
  await kubernetesTiers(kube).check(counts);
  const nodes = await kube.list('nodes').catch(() => undefined);
  const why = nodes && (await whyRefused(kube, counts, nodes));
  if (why !== undefined) throw new Problem(why, { code: 'OPERATION_REFUSED' });
}

async function whyRefused(
  kube: Kube,
  { edge, sentinel }: Partial<Counts>,
  nodes: readonly Node[],
): Promise<string | undefined> {
  if (sentinel !== undefined) {
    const { spec } = await kube.get('statefulSets', 'sentinel');
    const why = whyNotSentinels(sentinel, usableFor(spec.template.spec ?? {}, nodes).length);
    if (why !== undefined) return why;
  }
  if (edge === undefined) return undefined;
  const workload = await kube.get('deployments', WORKLOADS.edge);
  const service = await kube.get('services', WORKLOADS.edge);
  if (edge <= replicasOf(workload) || service.spec.type !== 'NodePort') return undefined;
  const usable = usableFor(workload.spec.template.spec ?? {}, nodes);
  const unlabeled = usable
    .filter(({ metadata }) => metadata.labels?.[EDGE_NODE_LABEL.key] !== EDGE_NODE_LABEL.value)
    .map(({ metadata }) => metadata.name);
  return whyNotEdges(edge, usable.length - unlabeled.length, unlabeled);
}
