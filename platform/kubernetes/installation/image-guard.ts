import { COUNTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Operation } from '../../maintenance/operation.ts';
import { listPods } from '../access/in-pods.ts';
import { has } from '../objects.ts';
import {
  annotationOf,
  HELD,
  imageOf,
  replacePod,
  updateMembers,
  upgradeIn,
  type Members,
} from './releases.ts';

/*
 * Guards against applying manifests with a MySQL image of another release series, which would
 * bypass the checks, the backup and the confirmation of `upgrade-mysql`. The first updated member
 * refuses to start with such an image. The guard then pauses the rollout, and reverts that member
 * to the old image. The pause uses the StatefulSet's partition, which `kubectl apply` does not
 * reset. The backup's image is reverted in its pod, because a GitOps tool would undo a change to its
 * StatefulSet.
 */

export const IMAGE_GUARD = 'mysql-image';
const BACKUP_POD = `${WORKLOADS.backup}-0`;

interface Desired {
  readonly kind: typeof IMAGE_GUARD;
  readonly shard: number;
}

interface Observed {
  readonly set: Members;
  /**
   * The old and the new MySQL image, if a member refused to start because the new one is of another
   * release series.
   */
  readonly images?: { readonly running: string; readonly refused: string };
  /**
   * The name of the next pod to revert to the old MySQL image. Members that have the new image
   * come first, and then the backup's pod.
   */
  readonly affected?: string | undefined;
}

interface Step extends Observed {
  readonly kind: 'hold' | 'restore' | 'resume';
  readonly reason: string;
}

type Guard = Operation<Desired, Observed, Step>;

const isRolling = ({ status }: Members): boolean =>
  status.currentRevision !== status.updateRevision;

async function observe(kube: Kube): Promise<Observed> {
  const set = await kube.get('statefulSets', WORKLOADS.mysql);
  if (upgradeIn(set) || !isRolling(set)) return { set };
  const refused = imageOf(set.spec.template.spec);
  const pods = await listPods(kube, 'mysql');
  const updated = pods.find((pod) => imageOf(pod.spec) === refused && !has(pod, 'Ready'))?.metadata
    .name;
  const held = annotationOf(set, HELD);
  if (held?.refused === refused) {
    const isStale = (await listPods(kube, 'backup')).some(({ spec }) =>
      spec.containers.some(({ image }) => image === refused),
    );
    return { set, images: held, affected: updated ?? (isStale ? BACKUP_POD : undefined) };
  }
  // Reads the old image from a pod at the StatefulSet's `currentRevision`. While the rollout is
  // paused, deleted pods are recreated with that revision.
  const current = pods.find(
    ({ metadata }) => metadata.labels?.['controller-revision-hash'] === set.status.currentRevision,
  );
  const running = current ? imageOf(current.spec) : refused;
  if (updated === undefined || running === refused) return { set };
  // The pod's entrypoint (charts-ts/scripts/mysql.sh) creates `series-refused` when the image's
  // MySQL release series differs from the data's.
  const where = { pod: updated, container: WORKLOADS.mysql };
  return await kube.exec(where, 'test -e /run/mysqld/series-refused', { timeoutMs: 5000 }).then(
    () => ({ set, images: { running, refused } }),
    () => ({ set }),
  );
}

const next: Guard['next'] = ({ shard }, observed) => {
  const { set, images, affected } = observed;
  const held = annotationOf(set, HELD);
  if (images === undefined) {
    return held
      ? { ...observed, kind: 'resume', reason: 'resuming the rollout of MySQL' }
      : { kind: 'done', reason: 'No MySQL image is held back.' };
  }
  const { running, refused } = images;
  if (held?.refused !== refused)
    return { ...observed, kind: 'hold', reason: `holding the rollout of ${refused}` };
  if (affected !== undefined)
    return { ...observed, kind: 'restore', reason: `returning ${affected} to ${running}` };
  const reason =
    `${refused} is of another MySQL series than the data, so its rollout is held. Set images.mysql back to ${running} ` +
    `or, to upgrade, run npx holdfast --target kubernetes upgrade-mysql --to ${refused}${shard === 0 ? '' : ` --shard ${shard}`}.`;
  return { kind: 'failed', reason, code: 'UPGRADE_BLOCKED' };
};

async function act(kube: Kube, { set, images, affected }: Step): Promise<void> {
  if (images === undefined) {
    await updateMembers(kube, set, { partition: 0, annotations: { [HELD]: null } });
  } else if (affected === undefined) {
    const annotations = { [HELD]: JSON.stringify(images) };
    await updateMembers(kube, set, { partition: COUNTS.mysql, annotations });
  } else if (affected === BACKUP_POD) {
    const spec = { containers: [{ name: WORKLOADS.backup, image: images.running }] };
    await kube.patch('pods', affected, { spec }, { patchType: 'strategic-merge' });
  } else {
    await replacePod(kube, affected, images.running);
  }
}

/**
 * The maintenance operation that pauses and reverts a rollout to another MySQL release series.
 * Rollouts started by `upgrade-mysql` are left alone.
 * @param first the Kubernetes client for the namespace of shard 0
 */
export function imageGuard(first: Kube): Guard {
  const kubeOf = (shard: number): Kube => first.in(shardNamespace(first.namespace, shard));
  return {
    timeoutMs: 600_000,
    observe: ({ desired }) => observe(kubeOf(desired.shard)),
    next,
    act: (step, { desired }) => act(kubeOf(desired.shard), step),
    async discover(installation, last, keepPolling) {
      // `holdfast status` shows only the last maintenance operation, so a later successful
      // operation hides a MySQL rollout that is still paused. In that case, report the paused
      // rollout again.
      const isHidden = last?.outcome?.kind === 'done';
      const shards = await installation.shardCount();
      for (let shard = 0; shard < shards; shard += 1) {
        const desired = { kind: IMAGE_GUARD, shard } as const;
        const observed = await observe(kubeOf(shard));
        if (isRolling(observed.set)) keepPolling();
        const { kind } = next(desired, observed);
        if (kind === 'failed' ? isHidden : kind !== 'done') return desired;
      }
      return undefined;
    },
  };
}
