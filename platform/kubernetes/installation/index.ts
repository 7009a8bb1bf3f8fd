import { NO_TIMEOUT_MS } from '../../../common/async/no-timeout.ts';
import {
  EXEC_ROOT_CLIENT,
  podNames,
  PORTS,
  REDIS_CLI,
  SECRET,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Installation } from '../../maintenance/installation.ts';
import { BACKUP_CONTAINER, backupArgv, listPods, sendToOperator } from '../access/in-pods.ts';
import { shardsIn } from '../shard-count.ts';
import { passwordClients } from './clients.ts';
import { inClusterDatabases } from './databases.ts';
import { observe, operatorAmong } from './observe.ts';
import { pauseMember } from './pause.ts';
import { KubernetesReleases } from './releases.ts';
import { kubernetesTiers } from './scale.ts';
import { KubernetesShards } from './shard-rollout.ts';
import { loginStore, secretStore } from './stores.ts';

// These client commands take their input, including any password, on standard input, because exec
// arguments appear in Kubernetes audit logs.
const AS_ROOT = `${EXEC_ROOT_CLIENT} --raw --skip-column-names --default-character-set=utf8mb4`;
// A server that started just before new passwords were stored knows only the password in its own
// configuration file.
const REDIS = `read -r REDISCLI_AUTH; export REDISCLI_AUTH
  case $(${REDIS_CLI} -p "$1" PING 2>&1 </dev/null) in *NOAUTH*)
    REDISCLI_AUTH=$(sed -n 's/^requirepass "\\(.*\\)"$/\\1/p' "$2") ;;
  esac
  exec ${REDIS_CLI} -p "$1"`;
const REDIS_FILES = { redis: '/run/redis/redis.conf', sentinel: '/data/sentinel.conf' } as const;

/**
 * The Kubernetes adapter of the maintenance reconciler. It runs in the reconciler's pod.
 * @param first the client for the namespace of shard 0
 */
export function kubernetesInstallation(
  first: Kube,
  shard = 0,
): Installation & { readonly shards: KubernetesShards } {
  const kube = first.in(shardNamespace(first.namespace, shard));
  return {
    observe: () => observe(kube),
    shardCount: async () => shardsIn(await listPods(first)),
    shard: (other) => kubernetesInstallation(first, other),
    secrets: secretStore(kube),
    migration: loginStore(first),
    sendToOperator: (order) => sendToOperator(kube, order),
    sql: (statement, timeoutMs) => sql(kube, statement, timeoutMs),
    redis: (kind, commands) => (shard === 0 ? redis(kube, kind, commands) : Promise.resolve()),
    ...passwordClients(first, shard),
    pauseMember: (member) => pauseMember(kube, member),
    backUp: () => backUp(kube),
    databases: inClusterDatabases(first, shard),
    tiers: kubernetesTiers(first),
    shards: new KubernetesShards(first),
    releases: new KubernetesReleases(kube),
  };
}

async function sql(kube: Kube, statement: string, timeoutMs: number): Promise<readonly string[]> {
  const pod = (await operatorAmong(await listPods(kube, 'operator')))?.primary ?? undefined;
  if (pod === undefined) throw new Problem('there is no primary', { code: 'NO_PRIMARY' });
  const input = `SET ROLE ALL;\n${statement};\n`;
  const lines = await kube.exec({ pod, container: WORKLOADS.mysql }, AS_ROOT, { input, timeoutMs });
  return lines.split('\n').filter((line) => line !== '');
}

/**
 * Runs commands on every Redis or Sentinel pod. Fails if a pod is missing, because the commands
 * must reach all pods.
 */
async function redis(
  kube: Kube,
  container: 'redis' | 'sentinel',
  commands: readonly string[],
): Promise<void> {
  const count = (await kube.find('statefulSets', container))?.spec.replicas ?? 0;
  const { value } = await secretStore(kube).read();
  const input = `${[value[SECRET.redis], ...commands].join('\n')}\n`;
  for (const pod of podNames(container, count)) {
    const output = await kube.exec({ pod, container }, REDIS, {
      input,
      args: [String(PORTS[container]), REDIS_FILES[container]],
    });
    // Counts the replies, because redis-cli exits with 0 even after errors when it reads commands
    // from standard input.
    const replies = output.split('\n').filter((line) => line === 'OK');
    if (replies.length !== commands.length)
      throw new Error(`${pod} has not accepted all commands. Check its log`);
  }
}

async function backUp(kube: Kube): Promise<string> {
  const output = await kube.exec(BACKUP_CONTAINER, backupArgv('copy', {}), {
    timeoutMs: NO_TIMEOUT_MS,
  });
  return output.split('full backup: ').at(-1)?.trim() ?? '';
}
