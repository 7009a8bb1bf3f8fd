import { isDeepStrictEqual } from 'node:util';
import { APP, CERTIFICATE_SECRET, LABELS, SECRET } from '../../../common/deployment/kubernetes.ts';
import { SHARD_OF_LABEL, shardNamespace } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { USERS } from '../../../common/names.ts';
import type { Values } from '../../../operator/kubernetes/secrets/secret.ts';
import { secretValues } from '../objects.ts';
import { DECLARED } from './declared.ts';

/*
 * Copies Secrets between the main namespace and those of the shards, because a pod can only use
 * Secrets of its own namespace.
 */

/**
 * Copies one of the user's Secrets from the main namespace to a shard's namespace. Never overwrites
 * a Secret that the user created in the shard's namespace. If the original Secret is deleted, the
 * copy is kept.
 * @throws ApiError if a Kubernetes API request fails
 */
export async function shareSecret(kube: Kube, shard: number, name: string): Promise<void> {
  const own = kube.in(shardNamespace(kube.namespace, shard));
  const original = await kube.find('secrets', name);
  if (original === undefined) return;
  const { type = 'Opaque', data = {} } = original;
  const copy = await own.find('secrets', name);
  if (copy === undefined) {
    const metadata = { name, labels: { [LABELS.name]: APP, [SHARD_OF_LABEL]: kube.namespace } };
    await own.create('secrets', { metadata, type, data });
  } else if (copy.metadata.labels?.[SHARD_OF_LABEL] && !isDeepStrictEqual(copy.data ?? {}, data)) {
    const removed = Object.fromEntries(Object.keys(copy.data ?? {}).map((key) => [key, null]));
    await own.patch('secrets', name, { data: { ...removed, ...data } });
  }
}

/**
 * Reads the passwords and the CA certificate that pods need to log in to a shard.
 * @throws Error if the shard's operator has not created these credentials yet
 */
export async function readCredentials(kube: Kube, shard: number): Promise<Values> {
  const own = kube.in(shardNamespace(kube.namespace, shard));
  const read = async (name: string): Promise<Values> =>
    secretValues((await own.find('secrets', name))?.data);
  const passwords = await read(SECRET.name);
  const { ca } = CERTIFICATE_SECRET;
  const values = {
    [USERS.service]: passwords[USERS.service] ?? '',
    [USERS.operator]: passwords[USERS.operator] ?? '',
    [ca]: (await read(DECLARED.caSecret))[ca] ?? '',
  };
  if (!Object.values(values).includes('')) return values;
  throw new Error(
    `waiting for the passwords and the Secret ${DECLARED.caSecret} in the namespace ${own.namespace}`,
  );
}
