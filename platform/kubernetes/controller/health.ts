import { DECLARED_PATH, type DeclaredStatus } from '../../../common/deployment/custom-resource.ts';
import { PORTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import type { BackupView } from '../../../data/backup/status.ts';
import type { OperatorView } from '../../../operator/view.ts';
import { fetchFromPod, operatorAmong } from '../installation/observe.ts';
import { podsOf } from '../objects.ts';
import { installedShards, namespacesOf, statefulSetIn, type Live } from './live.ts';

/* Polls the status endpoints of an installation's pods. Null stands for no response. */

export interface ShardHealth {
  readonly namespace: string;
  readonly operator: OperatorView | null;
  /** Undefined if backups are disabled. */
  readonly backup: BackupView | null | undefined;
}

export interface Health {
  readonly shards: readonly ShardHealth[];
  readonly declared: DeclaredStatus | null;
}

async function poll<T>(
  pods: readonly Pod[],
  workload: 'backup' | 'maintenance',
  path: string,
): Promise<T | null> {
  const [pod] = podsOf(pods, workload);
  return pod ? await fetchFromPod<T>(pod, PORTS[workload], path).catch(() => null) : null;
}

async function pollShard(live: Live, namespace: string): Promise<ShardHealth> {
  const pods = live.pods.filter(({ metadata }) => metadata.namespace === namespace);
  const [operator, backup] = await Promise.all([
    operatorAmong(pods),
    statefulSetIn(live, namespace, WORKLOADS.backup) && poll<BackupView>(pods, 'backup', '/status'),
  ]);
  return { namespace, operator, backup };
}

export async function pollHealth(live: Live): Promise<Health> {
  const namespaces = namespacesOf(live.namespace, installedShards(live));
  const [declared, shards] = await Promise.all([
    poll<DeclaredStatus>(live.pods, 'maintenance', DECLARED_PATH),
    Promise.all(namespaces.map((namespace) => pollShard(live, namespace))),
  ]);
  return { shards, declared };
}
