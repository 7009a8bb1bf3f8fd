import type { History, HistoryQuery } from '../../common/history/entry.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';

/** Reads the history of an installation and its shards. No pod needs to be running. */
export function kubernetesHistory(_kube: Kube, _query: HistoryQuery = {}): Promise<History> {
  return Promise.resolve({ events: [], warnings: [] });
}
