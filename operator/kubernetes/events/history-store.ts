import type { V1ConfigMap } from '@kubernetes/client-node';
import { APP, HISTORY_CONFIG_MAP, LABELS } from '../../../common/deployment/kubernetes.ts';
import { parseLines, type UpdateHistory } from '../../../common/history/stored.ts';
import type { Api, Paths } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../../common/kubernetes-client/client.ts';

const deadlineMs = 10_000;

/**
 * Returns the writer of the history's ConfigMap, which it creates if necessary. A write fails with
 * 409 if another operator has written since the read, so none of that operator's entries is lost.
 */
export const historyConfigMap =
  (api: Pick<Api, 'call'>, paths: Paths): UpdateHistory =>
  async (change) => {
    const { name, key } = HISTORY_CONFIG_MAP;
    const path = paths.configMaps(name);
    const found = await api
      .call<V1ConfigMap>({ verb: 'get', path, deadlineMs })
      .catch(ignoreMissing);
    const entries = change(parseLines(found?.data?.[key] ?? ''));
    const data = { [key]: entries.map((entry) => `${JSON.stringify(entry)}\n`).join('') };
    if (found === undefined) {
      const metadata = { name, labels: { [LABELS.name]: APP } };
      const body = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
      await api.call({ verb: 'create', path: paths.configMaps(), body, deadlineMs });
    } else if (data[key] !== found.data?.[key]) {
      const body = { metadata: { resourceVersion: found.metadata?.resourceVersion }, data };
      await api.call({ verb: 'patch', path, body, deadlineMs });
    }
    return entries;
  };
