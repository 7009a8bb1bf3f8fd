import { CERTIFICATE_SECRET, LAST_APPLIED, SECRET } from '../../common/deployment/kubernetes.ts';
import type { Api, Body, Paths } from '../../common/kubernetes-client/api.ts';
import { readSecret, type FoundSecret } from './secret.ts';

/*
 * Cleans up the metadata of the operator's Secrets. They are in no manifest, but release 0.2.0 had
 * one there, and an administrator may restore a copy with `kubectl apply`. Both leave metadata that
 * exposes the values, or that makes a deployment tool prune the Secret.
 */

/**
 * This label is removed from the Secrets, because `kubectl apply --prune --applyset` deletes only
 * objects that have it.
 */
const APPLY_SET = 'applyset.kubernetes.io/part-of';

/** Annotations that keep Flux and Argo CD from pruning an object that they once applied. */
const NEVER_PRUNE: Readonly<Record<string, string>> = {
  'kustomize.toolkit.fluxcd.io/prune': 'disabled',
  'argocd.argoproj.io/sync-options': 'Prune=false',
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

/** Annotations are not searched for shorter secret values, which could match by chance. */
const SHORTEST_SECRET = 12;

/**
 * Builds a merge patch that removes leaked values from a Secret's metadata, and protects the Secret
 * from pruning. It never changes the Secret's data.
 * @returns undefined when there is nothing to change
 */
export function planOwnership({
  values,
  annotations,
  labels,
}: Omit<FoundSecret, 'resourceVersion'>): Body | undefined {
  const secrets = Object.values(values)
    .filter(({ length }) => length >= SHORTEST_SECRET)
    .flatMap((value) => [value, Buffer.from(value).toString('base64')]);
  const removed = Object.entries(annotations)
    .filter(([key, text]) => key === LAST_APPLIED || secrets.some((one) => text.includes(one)))
    .map(([key]) => [key, null] as const);
  const added = Object.entries(NEVER_PRUNE).filter(([key]) => !(key in annotations));
  const isInApplySet = APPLY_SET in labels;
  if (removed.length === 0 && added.length === 0 && !isInApplySet) return undefined;
  return {
    metadata: {
      annotations: Object.fromEntries([...removed, ...added]),
      ...(isInApplySet && { labels: { [APPLY_SET]: null } }),
    },
  };
}

/**
 * Carries out {@link planOwnership} on the Secrets with the passwords and the certificates.
 * @throws ApiError
 */
export async function ownSecrets(api: Api, paths: Paths): Promise<void> {
  for (const { name } of [SECRET, CERTIFICATE_SECRET]) {
    const path = paths.secrets(name);
    const found = await readSecret(api, path);
    const body = found && planOwnership(found);
    if (body !== undefined) await api.call({ verb: 'patch', path, body });
  }
}
