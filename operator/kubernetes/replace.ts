import { ANNOTATIONS } from '../../common/deployment/kubernetes.ts';
import { type Api, type Paths, type Pod } from '../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../common/kubernetes-client/client.ts';
import { quorum } from '../../common/mysql/members.ts';
import { responding, type ClusterObservation } from '../decide/observation.ts';
import { counts } from '../decide/quorum.ts';
import { lastPrimary, servingPrimary } from '../decide/roles.ts';

/** Whether a person has annotated the pod: its node never comes back. */
export const hasLostNode = ({ metadata }: Pod): boolean =>
  metadata.annotations?.[ANNOTATIONS.replace] === 'yes';

/**
 * Why a member's pod may not be replaced, and lose its data. That its node is gone for good, a
 * person knows. That the others have everything is checked here: a primary works, and N − A members
 * that count answer.
 * @returns the reason in words; undefined when the pod may be replaced
 */
export function whyNotReplace({ members }: ClusterObservation, name: string): string | undefined {
  const primary = servingPrimary(members);
  const there = responding(members);
  const good = there.filter(counts).length;
  if (there.some((member) => member.name === name))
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
 * Deletes the claims of the pod's volumes, and then the pod, without waiting for its node. Its
 * workload creates both anew. Claims come first, so that the next pod does not find them.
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
