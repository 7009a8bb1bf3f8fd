import { HISTORY_CONFIG_MAP, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import {
  furtherShards,
  shardNamespace,
  shardsKnownTo,
} from '../../../common/deployment/shard-names.ts';
import type { History, HistoryQuery } from '../../../common/history/entry.ts';
import { combine, parseLines, type StoredHistory } from '../../../common/history/stored.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { notInstalled } from '../access/in-pods.ts';

/** Reads the history of one namespace. @returns undefined if it has none */
export async function storedHistory(kube: Kube): Promise<StoredHistory | undefined> {
  const found = await kube.find('configMaps', HISTORY_CONFIG_MAP.name);
  return found && parseLines(found.data?.[HISTORY_CONFIG_MAP.key] ?? '');
}

/**
 * Reads the history of an installation and its shards. No pod needs to be running.
 * @throws NotRunningError if the namespace has neither a history nor an installation
 */
export async function kubernetesHistory(kube: Kube, query: HistoryQuery = {}): Promise<History> {
  const [first, operator, maintenance] = await Promise.all([
    storedHistory(kube),
    kube.find('deployments', WORKLOADS.operator),
    kube.find('deployments', WORKLOADS.maintenance),
  ]);
  if (first === undefined && operator === undefined) throw notInstalled(kube);
  const shards = Math.max(
    ...[operator, maintenance].map((one) => shardsKnownTo(one?.spec.template.spec ?? {})),
  );
  const others = await Promise.all(
    furtherShards(shards).map((shard) =>
      storedHistory(kube.in(shardNamespace(kube.namespace, shard))).catch((error: Error) => error),
    ),
  );
  const absent = new Error('it does not exist. An operator creates it for its first event.');
  const parts = [first, ...others].map((content = absent, shard) => ({
    name: `the ConfigMap ${shardNamespace(kube.namespace, shard)}/${HISTORY_CONFIG_MAP.name}`,
    shard,
    content,
  }));
  return combine(parts, query);
}
