import { until } from '../../../common/async/wait.ts';
import { COUNTS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import type { Operation } from '../../maintenance/operation.ts';
import { ROLLOUT_RELEASE } from '../../maintenance/pause/next.ts';
import { listPods } from '../access/in-pods.ts';
import { has, isEnding } from '../objects.ts';
import {
  heldFor,
  memberStateIn,
  PAUSE_FILE,
  PAUSED,
  readMemberState,
} from '../status/member-state.ts';
import { annotationOf, HELD, updateMembers, whyNotBegin } from './releases.ts';

/*
 * A file on its volume keeps a member's mysqld stopped: see charts-ts/scripts/mysql.sh. Its pod is
 * then unready, so the PodDisruptionBudget protects the others from evictions. A rollout ignores
 * that budget, so the StatefulSet's partition holds it, and an annotation says for which member.
 */

const inPod = (kube: Kube, pod: string, script: string): Promise<string> =>
  kube.exec({ pod, container: WORKLOADS.mysql }, script, { timeoutMs: 30_000 });

const hasFile = async (kube: Kube, member: string): Promise<boolean> =>
  (await inPod(kube, member, `test ! -e ${PAUSE_FILE} || echo yes`)).trim() === 'yes';

const podOf = async (kube: Kube, member: string): Promise<Pod | undefined> =>
  (await listPods(kube, 'mysql')).find((pod) => pod.metadata.name === member && !isEnding(pod));

/** @throws Problem unless the member's volume can be reached through its pod */
async function requirePod(kube: Kube, verb: string, member: string): Promise<void> {
  if ((await podOf(kube, member))?.status.phase === 'Running') return;
  throw new Problem(
    `Cannot ${verb} ${member}: its pod is not running. If its node is cordoned, run kubectl uncordon. ` +
      'Otherwise check npx holdfast doctor. Then retry.',
    { code: 'OPERATION_REFUSED' },
  );
}

/** Holds rollouts, and has the member's pod drain and stop its mysqld. */
export async function pauseMember(kube: Kube, member: string): Promise<void> {
  const set = await kube.get('statefulSets', WORKLOADS.mysql);
  if (annotationOf(set, PAUSED) !== member) {
    const [rollout] = annotationOf(set, PAUSED) === undefined ? whyNotBegin(set) : [];
    if (rollout !== undefined)
      throw new Problem(`Cannot pause ${member}. ${rollout}`, { code: 'OPERATION_REFUSED' });
    await requirePod(kube, 'pause', member);
    const annotations = { [PAUSED]: JSON.stringify(member) };
    await updateMembers(kube, set, { partition: COUNTS.mysql, annotations });
  }
  await inPod(kube, member, `touch ${PAUSE_FILE} && sync ${PAUSE_FILE} "$(dirname ${PAUSE_FILE})"`);
  const timeoutMs = (set.spec.template.spec?.terminationGracePeriodSeconds ?? 30) * 1000;
  await until({ what: `Stopping ${member}`, timeoutMs, everyMs: 1000 }, async () => {
    const { isPaused } = memberStateIn(await inPod(kube, member, readMemberState()));
    return isPaused === true || !(await hasFile(kube, member)) || null;
  });
}

/** Lets a member's pod start mysqld again. The CLI runs this, so it needs no reconciler. */
export async function resumeMember(kube: Kube, member: string): Promise<void> {
  await requirePod(kube, 'resume', member);
  await inPod(kube, member, `rm -f ${PAUSE_FILE} && sync "$(dirname ${PAUSE_FILE})"`);
}

async function isBack(kube: Kube, member: string): Promise<boolean> {
  const pod = await podOf(kube, member);
  // A pod is still ready for some seconds after its mysqld has stopped.
  return pod !== undefined && has(pod, 'Ready') && !(await hasFile(kube, member));
}

interface Desired {
  readonly kind: typeof ROLLOUT_RELEASE;
  readonly shard: number;
}

/**
 * The maintenance operation that lets rollouts continue once a paused member is back.
 * @param first the Kubernetes client for the namespace of shard 0
 */
export function rolloutRelease(first: Kube): Operation<Desired, boolean> {
  const kubeOf = (shard: number): Kube => first.in(shardNamespace(first.namespace, shard));
  return {
    timeoutMs: 60_000,
    async observe({ desired: { shard } }) {
      const member = await heldFor(kubeOf(shard));
      return member !== undefined && (await isBack(kubeOf(shard), member));
    },
    next: (_, isDue) =>
      isDue
        ? { kind: 'release', reason: 'allowing rollouts of MySQL again' }
        : { kind: 'done', reason: '' },
    async act(_, { desired: { shard } }) {
      const set = await kubeOf(shard).get('statefulSets', WORKLOADS.mysql);
      const partition = annotationOf(set, HELD) ? COUNTS.mysql : 0;
      await updateMembers(kubeOf(shard), set, { partition, annotations: { [PAUSED]: null } });
    },
    async discover(installation, _, keepPolling) {
      const shards = await installation.shardCount();
      for (let shard = 0; shard < shards; shard += 1) {
        const member = await heldFor(kubeOf(shard));
        if (member === undefined) continue;
        keepPolling();
        if (await isBack(kubeOf(shard), member)) return { kind: ROLLOUT_RELEASE, shard };
      }
      return undefined;
    },
  };
}
