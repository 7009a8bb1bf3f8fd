import { dirname } from 'node:path';
import type { Sources } from '../../common/config/load.ts';
import { STATE_CONFIG_MAP, STATE_KEYS } from '../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import type { Where } from '../../common/terminal/command.ts';
import type { Progress } from '../../common/terminal/progress.ts';
import type * as Backups from '../../platform/kubernetes/data/backups.ts';
import { installedShards, parentOf } from '../../platform/kubernetes/shard-count.ts';
import type { RunningStack } from '../../platform/running-stack.ts';

/*
 * Selects the platform for `--target`. Imports are lazy, so a command loads only the modules it
 * uses. The container image has no platform/local/.
 */

function local(where: Where) {
  const { data, shard = 0 } = where;
  const paths = () => import('../../platform/local/shards/paths.ts');
  return {
    stack: async () => (await import('../../platform/local/running-stack.ts')).localStack(data),
    backups: (): Promise<typeof Backups> => import('../../platform/local/backup/commands.ts'),
    exporter: async () => (await import('../../platform/local/backup/export.ts')).exporterAt(where),
    hasOtherSite: async () =>
      (await import('../../platform/local/stack/data-directory.ts')).hasOtherSite(data),
    site: async (sources: Sources) =>
      (await import('../../platform/local/site.ts')).localSite(data, sources),
    shards: async () => (await paths()).storedShards(data),
    /** Returns the location of one of the installation's shards. */
    shard: async (k: number): Promise<Where> => ({
      ...where,
      data: (await paths()).shardDirectory(data, k),
    }),
    /**
     * Returns the shard that the command targets, and the location of the installation's shard 0.
     */
    locate: () =>
      Promise.resolve({ root: { ...where, data: shard === 0 ? data : dirname(data) }, shard }),
    /** Opens the record of the current maintenance operation. Only shard 0 stores one. */
    record: async () =>
      (await import('../../platform/local/commands/control.ts')).localRecord(data),
    inspectRelease: async (to: string | undefined, progress: Progress) =>
      (await import('../../platform/local/upgrade/inspect.ts')).inspectPrograms(data, to, progress),
    async pendingUpgrade() {
      const { pendingIn, readUpgrade } = await import('../../platform/local/upgrade/record.ts');
      return pendingIn(readUpgrade(data));
    },
  };
}

type Platform = ReturnType<typeof local>;

function kubernetes(where: Where): Platform {
  const { namespace } = where;
  const maintenance = () => import('../../platform/kubernetes/maintenance.ts');
  return {
    stack: async () =>
      (await import('../../platform/kubernetes/status/running-stack.ts')).kubernetesStack(
        namespace,
      ),
    backups: () => import('../../platform/kubernetes/data/backups.ts'),
    exporter: async () =>
      (await import('../../platform/kubernetes/data/export.ts')).exporterAt(where),
    hasOtherSite: async () =>
      (await new Kube(namespace).find('configMaps', STATE_CONFIG_MAP))?.data?.[STATE_KEYS.site] !==
      undefined,
    site: async () =>
      (await import('../../platform/kubernetes/site.ts')).kubernetesSite(new Kube(namespace)),
    shards: () => installedShards(new Kube(namespace)),
    shard: (k) => Promise.resolve({ ...where, namespace: shardNamespace(namespace, k) }),
    async locate() {
      const parent = await parentOf(new Kube(namespace));
      if (!parent) return { root: where, shard: 0 };
      return { root: { ...where, namespace: parent }, shard: Number(namespace.split('-').at(-1)) };
    },
    record: async () => (await maintenance()).kubernetesRecord(namespace),
    inspectRelease: async (to) => (await maintenance()).inspectRelease(namespace, to),
    pendingUpgrade: async () => (await maintenance()).pendingUpgrade(namespace),
  };
}

export const platformAt = (where: Where): Platform => ({ local, kubernetes })[where.target](where);

export const stackAt = (where: Where): Promise<RunningStack> => platformAt(where).stack();
