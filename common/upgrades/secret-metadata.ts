import { ARGO_SYNC_OPTIONS, NEVER_DELETED } from '../deployment/gitops.ts';
import { LAST_APPLIED } from '../deployment/kubernetes.ts';
import type { Body } from '../kubernetes-client/api.ts';

/*
 * Cleans up the metadata of the operator's Secrets. Applying a Secret from a manifest leaves
 * metadata that exposes the Secret's values, or that makes a deployment tool prune the Secret. The
 * current manifests omit these Secrets, but those of release 0.2.0 included one, and an
 * administrator may restore a copy with `kubectl apply`.
 */

/**
 * The label that lets `kubectl apply --prune --applyset` delete an object. The operator removes the
 * label from its Secrets to protect them from that deletion.
 */
const APPLY_SET = 'applyset.kubernetes.io/part-of';

/** Annotations that keep Flux and Argo CD from pruning an object that they once applied. */
const NEVER_PRUNE: Readonly<Record<string, string>> = {
  ...NEVER_DELETED,
  'argocd.argoproj.io/compare-options': 'IgnoreExtraneous',
};

/**
 * The minimum length of the secret values to search for in annotations. A shorter value could match
 * by chance.
 */
const SHORTEST_SECRET = 12;

/**
 * Builds a merge patch for a Secret's metadata. The patch removes annotations that reveal the
 * Secret's values, and keeps deployment tools from pruning the Secret. The Secret's data never
 * changes.
 * @returns undefined when there is nothing to change
 */
export function planOwnership({
  values,
  annotations,
  labels,
}: Readonly<Record<'values' | 'annotations' | 'labels', Readonly<Record<string, string>>>>):
  | Body
  | undefined {
  const secrets = Object.values(values)
    .filter(({ length }) => length >= SHORTEST_SECRET)
    .flatMap((value) => [value, Buffer.from(value).toString('base64')]);
  const removed = Object.entries(annotations)
    .filter(([key, text]) => key === LAST_APPLIED || secrets.some((one) => text.includes(one)))
    .map(([key]) => [key, null] as const);
  // Prune=false alone, as release 0.4.0 sets it, lets Argo CD delete the Secret with its Application.
  const added = Object.entries(NEVER_PRUNE).filter(
    ([key]) =>
      !(key in annotations) || (key === ARGO_SYNC_OPTIONS && annotations[key] === 'Prune=false'),
  );
  const isInApplySet = APPLY_SET in labels;
  if (removed.length === 0 && added.length === 0 && !isInApplySet) return undefined;
  return {
    metadata: {
      annotations: Object.fromEntries([...removed, ...added]),
      ...(isInApplySet && { labels: { [APPLY_SET]: null } }),
    },
  };
}
