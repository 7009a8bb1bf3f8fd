import { ConfigError } from '../common/config/environment.ts';
import type { Settings } from '../common/config/settings.ts';
import { labelSelector } from '../common/deployment/kubernetes.ts';
import { shardNamespace } from '../common/deployment/shard-names.ts';
import { Kube } from '../common/kubernetes-client/client.ts';

/**
 * Reads the installation's StatefulSets, for the guards of `synth`. Includes the shard after the
 * last configured one, which reveals a lowered `mysql.shards`.
 * @throws ConfigError if the namespace has no installation
 */
export async function liveStatefulSets({
  namespace,
  mysql,
}: Settings): Promise<readonly unknown[]> {
  const kube = new Kube(namespace);
  const found: unknown[] = [];
  for (let shard = 0; shard <= mysql.shards; shard += 1) {
    const sets = await kube
      .in(shardNamespace(namespace, shard))
      .list('statefulSets', labelSelector());
    // The items of a list have no kind.
    found.push(...sets.map(({ metadata, spec }) => ({ kind: 'StatefulSet', metadata, spec })));
    if (found.length === 0)
      throw new ConfigError([
        `namespace: ${namespace} has no installation, so these manifests would create another one. Check the setting and the kubectl context, or omit --live for a first installation`,
      ]);
  }
  return found;
}
