import type { Settings } from '../../common/config/settings.ts';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import { UsageError } from '../../common/terminal/command.ts';
import { notInstalled } from './access/in-pods.ts';
import { annotationOf, HELD, imageOf, isUpgrading, type Members } from './installation/releases.ts';
import { installedSettings } from './installed-settings.ts';
import { installedShards, parentOf } from './shard-count.ts';

/**
 * Returns why the shards' MySQL images rule out an adoption, with the remedy.
 * @param sets the MySQL StatefulSet of each shard
 */
export function whyNotAdoptable(sets: readonly Members[], namespace: string): string | undefined {
  const upgrade = (shard: number | string): string =>
    `npx holdfast --target kubernetes -n ${namespace} upgrade-mysql${sets.length > 1 ? ` --shard ${shard}` : ''}`;
  const upgrading = sets.findIndex(({ metadata }) => isUpgrading(metadata));
  if (upgrading >= 0)
    return `a MySQL upgrade is in progress. Finish it with ${upgrade(upgrading)}, or undo it with --rollback.`;
  const [held] = sets.flatMap((set) => annotationOf(set, HELD) ?? []);
  if (held !== undefined)
    return `the rollout of ${held.refused} is held. Set images.mysql back to ${held.running}, and apply the manifests.`;
  const images = sets.map(({ spec }) => imageOf(spec.template.spec));
  if (new Set(images).size === 1) return undefined;
  return (
    `the shards have different MySQL images (${images.map((image, shard) => `${shard}: ${image}`).join(', ')}). ` +
    `Upgrade the older ones with ${upgrade('K')}. Within one series, apply manifests with the same images.mysql.`
  );
}

/**
 * Reads the settings of a running installation, for the Helm chart. Changes nothing.
 * @throws Problem if the controller could not adopt the installation
 */
export async function adoptableSettings(kube: Kube): Promise<Settings> {
  const { namespace } = kube;
  if ((await kube.find('statefulSets', WORKLOADS.mysql)) === undefined) throw notInstalled(kube);
  const parent = await parentOf(kube);
  if (parent !== '')
    throw new UsageError(
      `${namespace} is a shard of the installation in ${parent}. Use --namespace ${parent}.`,
    );
  const shards = await installedShards(kube);
  const settings = await installedSettings(kube, shards, 'adopt the installation');
  const sets = await Promise.all(
    Array.from({ length: shards }, (_, shard) =>
      kube.in(shardNamespace(namespace, shard)).get('statefulSets', WORKLOADS.mysql),
    ),
  );
  const why = settings.edge.virtualIp.enabled
    ? 'the Helm chart does not support edge.virtualIp. Keep using holdfast synth, or disable the virtual IP first.'
    : whyNotAdoptable(sets, namespace);
  if (why === undefined) return settings;
  throw new Problem(`Cannot adopt the installation in the namespace ${namespace}: ${why}`, {
    code: 'OPERATION_REFUSED',
  });
}
