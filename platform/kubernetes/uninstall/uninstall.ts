import { TimeoutError, until } from '../../../common/async/wait.ts';
import { RESOURCE_NAME } from '../../../common/deployment/custom-resource.ts';
import { labelSelector, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { ApiError, hasStatus } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing, type Kube } from '../../../common/kubernetes-client/client.ts';
import type { Pod } from '../../../common/kubernetes-client/resources.ts';
import type { Progress } from '../../../common/terminal/progress.ts';
import { findResource } from '../holdfast-resource.ts';
import { componentOf } from '../objects.ts';
import { pathOf, type Found, type Plan } from './plan.ts';

const WAIT = { timeoutMs: 900_000, everyMs: 1000, failOnError: true };

/**
 * Checks that no controller would recreate what is deleted.
 * @throws Problem if the namespace has a Holdfast resource, or if that is unknown
 */
export async function checkUninstall(kube: Kube): Promise<void> {
  const { namespace } = kube;
  const resource = await findResource(kube).catch((cause: unknown) => {
    if (!(cause instanceof ApiError)) throw cause;
    throw new Problem(
      `Cannot uninstall, because it is unknown whether the namespace ${namespace} has a Holdfast resource. ${cause.message}\n` +
        'Nothing was changed. Check the kubectl context, and your permission to get holdfasts.',
      { code: 'KUBECTL_FAILED', cause },
    );
  });
  if (resource === undefined) return;
  const release = resource.metadata.annotations?.['meta.helm.sh/release-name'];
  const remove =
    release === undefined
      ? `kubectl -n ${namespace} delete holdfast ${RESOURCE_NAME}`
      : `helm uninstall ${release} -n ${namespace}`;
  throw new Problem(
    `Cannot uninstall: the namespace ${namespace} has a Holdfast resource, whose controller would recreate the workloads. ` +
      `Nothing was changed. Remove it first, which keeps the database running: ${remove}`,
    { code: 'OPERATION_REFUSED' },
  );
}

async function remove(kube: Kube, { kind, namespace, metadata }: Found): Promise<void> {
  const path = pathOf(kind, namespace, metadata.name);
  const body = { preconditions: { uid: metadata.uid } };
  await kube.call({ verb: 'delete', path, body }).catch(ignoreMissing);
}

/** Waits until `remaining` returns no names. */
async function untilGone(
  topic: string,
  remaining: () => Promise<readonly string[]>,
  progress: Progress,
): Promise<void> {
  let names = '';
  await until({ what: `Removing the ${topic}`, ...WAIT }, async () => {
    names = (await remaining()).join(', ');
    if (names !== '') progress.busy(topic, `waiting for ${names}`);
    return names === '';
  }).catch((cause: unknown) => {
    if (!(cause instanceof TimeoutError)) throw cause;
    const text = `${cause.message} These remain: ${names}. Check their nodes, and that Argo CD or Flux does not recreate them. Then run the command again.`;
    throw new Problem(text, { code: 'TIMEOUT', cause });
  });
  progress.done(topic, 'removed');
}

const isServer = (pod: Pod): boolean =>
  componentOf(pod) === WORKLOADS.mysql || componentOf(pod) === WORKLOADS.backup;

/**
 * Deletes the objects of a plan, and waits until the pods and claims are gone.
 * @returns the objects outside the installation's namespaces that the user may not delete
 * @throws Problem
 */
export async function carryOut(
  kube: Kube,
  plan: Plan,
  progress: Progress,
): Promise<readonly string[]> {
  const pods = async (isAwaited: (pod: Pod) => boolean): Promise<readonly string[]> => {
    const lists = plan.namespaces.map((name) => kube.in(name).list('pods', labelSelector()));
    return (await Promise.all(lists))
      .flat()
      .filter((pod) => pod.metadata.ownerReferences !== undefined && isAwaited(pod))
      .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
  };
  for (const object of plan.clients) await remove(kube, object);
  await untilGone('operator and clients', () => pods((pod) => !isServer(pod)), progress);
  for (const object of plan.servers) await remove(kube, object);
  await untilGone('MySQL members', () => pods(isServer), progress);
  const denied: string[] = [];
  for (const object of plan.supporting) {
    await remove(kube, object).catch((error: unknown) => {
      const { kind, namespace, metadata } = object;
      if (!hasStatus(error, 403) || plan.namespaces.includes(namespace)) throw error;
      denied.push(`the ${kind} ${metadata.name}${namespace && ` in ${namespace}`}`);
    });
  }
  for (const object of plan.data) await remove(kube, object);
  const claims = plan.data.filter(({ kind }) => kind === 'PersistentVolumeClaim');
  const remainingClaims = async (): Promise<readonly string[]> => {
    const found = claims.map(({ namespace, metadata }) =>
      kube.in(namespace).find('claims', metadata.name),
    );
    return (await Promise.all(found)).flatMap((one) =>
      one ? `${one.metadata.namespace}/${one.metadata.name}` : [],
    );
  };
  if (claims.length > 0) await untilGone('volume claims', remainingClaims, progress);
  return denied;
}
