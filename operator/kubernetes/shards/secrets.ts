import { isDeepStrictEqual } from 'node:util';
import { APP, CERTIFICATE_SECRET, LABELS, SECRET } from '../../../common/kubernetes.ts';
import { USERS } from '../../../common/names.ts';
import { SHARD_OF_LABEL, shardNamespace } from '../../../common/shards.ts';
import { hasStatus, pathsOf, type Api, type Meta } from '../api.ts';
import { readSecret, type Values } from '../secret.ts';

/* A pod can use only the Secrets of its own namespace, so some are copied in each direction. */

const NOT_FOUND = 404;

interface Secret {
  readonly metadata: Meta;
  readonly type: string;
  readonly data?: Values;
}

const find = (api: Api, path: string): Promise<Secret | undefined> =>
  api.call<Secret>({ verb: 'get', path }).catch((error: unknown) => {
    if (hasStatus(error, NOT_FOUND)) return undefined;
    throw error;
  });

/**
 * Keeps a copy of one of the user's Secrets in a shard's namespace. A Secret that the user has put
 * there stays as it is, and so does a copy whose original is gone.
 * @throws ApiError
 */
export async function shareSecret(
  api: Api,
  { namespace, shard }: { readonly namespace: string; readonly shard: number },
  name: string,
): Promise<void> {
  const { secrets } = pathsOf(shardNamespace(namespace, shard));
  const original = await find(api, pathsOf(namespace).secrets(name));
  if (original === undefined) return;
  const { type, data = {} } = original;
  const copy = await find(api, secrets(name));
  if (copy === undefined) {
    const metadata = { name, labels: { [LABELS.name]: APP, [SHARD_OF_LABEL]: namespace } };
    const body = { apiVersion: 'v1', kind: 'Secret', metadata, type, data };
    await api.call({ verb: 'create', path: secrets(), body });
  } else if (copy.metadata.labels?.[SHARD_OF_LABEL] && !isDeepStrictEqual(copy.data ?? {}, data)) {
    const removed = Object.fromEntries(Object.keys(copy.data ?? {}).map((key) => [key, null]));
    await api.call({ verb: 'patch', path: secrets(name), body: { data: { ...removed, ...data } } });
  }
}

/**
 * What the installation's pods need to log in to a shard.
 * @param namespace that of the shard
 * @returns undefined until its operator has created them
 * @throws ApiError
 */
export async function readCredentials(
  api: Api,
  namespace: string,
  caSecret: string,
): Promise<Values | undefined> {
  const { secrets } = pathsOf(namespace);
  const passwords = (await readSecret(api, secrets(SECRET.name)))?.values;
  const certificates = (await readSecret(api, secrets(caSecret)))?.values;
  const values = {
    [USERS.service]: passwords?.[USERS.service] ?? '',
    [USERS.operator]: passwords?.[USERS.operator] ?? '',
    [CERTIFICATE_SECRET.ca]: certificates?.[CERTIFICATE_SECRET.ca] ?? '',
  };
  return Object.values(values).includes('') ? undefined : values;
}
