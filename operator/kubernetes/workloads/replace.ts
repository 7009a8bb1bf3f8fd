import { ANNOTATIONS } from '../../../common/deployment/kubernetes.ts';
import { type Api, type Paths, type Pod } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../../common/kubernetes-client/client.ts';
import { quorum } from '../../../common/mysql/members.ts';
import { responding, type ClusterObservation } from '../../decide/observation.ts';
import { counts } from '../../decide/quorum.ts';
import { lastPrimary, servingPrimary } from '../../decide/roles.ts';

/** Whether an administrator has annotated the pod to declare its node permanently lost. */
export const hasLostNode = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[ANNOTATIONS.replace] === 'yes';

/**
 * Checks whether it is safe to replace a member's pod, which deletes the member's data. An
 * administrator requests the replacement by declaring the pod's node permanently lost. The other
 * members must have all the data: a primary must be serving, and a quorum must respond.
 * @returns why the replacement is refused, or undefined if it is safe
 */
export function whyNotReplace({ members }: ClusterObservation, name: string): string | undefined {
  const primary = servingPrimary(members);
  const reachable = responding(members);
  const good = reachable.filter(counts).length;
  if (reachable.some((member) => member.name === name))
    return 'it still responds, so its node is not lost';
  if (primary === undefined) return 'there is no working primary';
  if (lastPrimary(members)?.name === name) return 'it is the last primary';
  const needed = quorum(members.length);
  if (good >= needed) return undefined;
  return (
    `${needed} other members must have all transactions, but only ${good} ` +
    (good === 1 ? 'has' : 'have')
  );
}

/**
 * Deletes the pod's PersistentVolumeClaims, and then force-deletes the pod. The StatefulSet
 * recreates the claims and the pod. The claims are deleted first, so that the new pod does not
 * reuse them.
 * @throws ApiError
 */
export async function replacePod(api: Api, paths: Paths, { metadata, spec }: Pod): Promise<void> {
  const claims = (spec?.volumes ?? []).flatMap(
    ({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? [],
  );
  for (const claim of claims) await remove(api, paths.claims(claim), {});
  await remove(api, paths.pods(metadata.name), {
    gracePeriodSeconds: 0,
    preconditions: { uid: metadata.uid },
  });
}

async function remove(api: Api, path: string, options: object): Promise<void> {
  const body = { apiVersion: 'v1', kind: 'DeleteOptions', ...options };
  await api.call({ verb: 'delete', path, body }).catch(ignoreMissing);
}
