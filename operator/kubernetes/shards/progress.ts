import { APP, LABELS } from '../../../common/kubernetes.ts';
import { SHARDS_CONFIG_MAP, joinedKey, pendingKey } from '../../../common/shards.ts';
import { hasStatus, pathsOf, type Api } from '../api.ts';

const NOT_FOUND = 404;

/**
 * Records what is pending, for `holdfast scale` and `status`.
 * @throws ApiError
 */
export async function recordProgress(
  api: Api,
  { namespace, shards }: { readonly namespace: string; readonly shards: number },
  pending: string,
): Promise<void> {
  const { configMaps } = pathsOf(namespace);
  const data = {
    [pendingKey(shards)]: pending,
    ...(pending === '' && { [joinedKey(shards)]: 'yes' }),
  };
  try {
    // A patch that changes nothing is not written.
    await api.call({ verb: 'patch', path: configMaps(SHARDS_CONFIG_MAP), body: { data } });
  } catch (error) {
    if (!hasStatus(error, NOT_FOUND)) throw error;
    const metadata = { name: SHARDS_CONFIG_MAP, labels: { [LABELS.name]: APP } };
    const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
    await api.call({ verb: 'create', path: configMaps(), body });
  }
}
