import { DEFAULTS } from '../../common/config/settings.ts';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL } from '../../common/deployment/shard-names.ts';
import { Problem } from '../../common/errors/problem.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { UsageError } from '../../common/terminal/command.ts';
import type { Release, Upgrade } from '../maintenance/installation.ts';
import type { RecordStore } from '../maintenance/record.ts';
import { notInstalled } from './access/in-pods.ts';
import { upgradeIn, whyNotBegin, type Members } from './installation/releases.ts';
import { recordStore } from './installation/stores.ts';
import { probeImage } from './mysql-probe.ts';

/* The CLI's side of maintenance operations. It runs with the user's RBAC permissions. */

async function membersIn(kube: Kube): Promise<Members> {
  const set = await kube.find('statefulSets', WORKLOADS.mysql);
  if (set !== undefined) return set;
  throw notInstalled(kube);
}

async function requireReconciler(kube: Kube): Promise<void> {
  const { namespace } = kube;
  if (((await kube.find('deployments', WORKLOADS.maintenance))?.spec.replicas ?? 0) > 0) return;
  const parent = (await membersIn(kube)).metadata.labels?.[SHARD_OF_LABEL];
  if (parent !== undefined)
    throw new UsageError(
      `${namespace} is a shard of the installation in ${parent}. Use --namespace ${parent}.`,
    );
  throw new Problem(
    `The namespace ${namespace} has no maintenance reconciler: the Deployment ${WORKLOADS.maintenance} is missing or scaled to 0. ` +
      'Apply the manifests or the Helm chart of this release (see docs/guides/upgrade.md), then retry.',
    { code: 'UNSUPPORTED_VERSION' },
  );
}

/**
 * The store through which the CLI requests a maintenance operation and follows its progress.
 * Reading fails if the namespace has no maintenance reconciler to carry out the request.
 */
export function kubernetesRecord(namespace: string): RecordStore {
  const kube = new Kube(namespace);
  const { read, write } = recordStore(kube);
  let checked: Promise<void> | undefined;
  return { read: () => (checked ??= requireReconciler(kube)).then(read), write };
}

export const pendingUpgrade = async (namespace: string): Promise<Upgrade | undefined> =>
  upgradeIn(await membersIn(new Kube(namespace)));

/**
 * Runs a MySQL image in a pod without data, to find the image's version and any obstacles to the
 * upgrade. This runs in the CLI, because the maintenance reconciler is not allowed to create pods.
 */
export async function inspectRelease(
  namespace: string,
  image = DEFAULTS.images.mysql,
): Promise<Release & { readonly problems: readonly string[] }> {
  const kube = new Kube(namespace);
  const set = await membersIn(kube);
  const { version, problems } = await probeImage(kube, set, image);
  return { version, name: image, problems: [...whyNotBegin(set), ...problems] };
}
