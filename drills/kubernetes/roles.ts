import { until } from '../../common/async/wait.ts';
import { REDIS_CLI, SECRET, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { podsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { findScript, SERVERS, type Server } from '../../platform/kubernetes/status/processes.ts';
import { primaryOf } from '../stack/members.ts';
import { untilEffect } from '../stack/under-test.ts';
import type { ClusterStage } from './cluster.ts';

/** A component of the stack that a fault can target. */
export interface Role extends Server {
  /** The name used in drill names, such as `mysql-primary`. */
  readonly name: string;
  /** The pod that has the role now. */
  readonly choose: (stage: ClusterStage) => Promise<Pod>;
}

/** Selects the pod whose name `nameOf` returns. */
const podOf =
  (nameOf: (stage: ClusterStage) => Promise<string | undefined>): Role['choose'] =>
  async (stage) =>
    await stage.stack.pod((await nameOf(stage)) ?? '', stage.signal);

const firstOf =
  (component: string): Role['choose'] =>
  async ({ stack, signal }) => {
    const [first] = podsOf(await stack.pods(signal), component);
    if (first === undefined) throw new Error(`The stack has no ${component}.`);
    return first;
  };

const primary = ({ stack, signal }: ClusterStage): Promise<string> => primaryOf(stack, signal);

/** Returns the first of `names` that differs from `name`. */
const other = (names: readonly string[], name: string): string | undefined =>
  names.find((one) => one !== name);

export const ROLES: readonly Role[] = [
  { name: 'mysql-primary', ...SERVERS.mysql, choose: podOf(primary) },
  {
    name: 'mysql-replica',
    ...SERVERS.mysql,
    choose: podOf(async (stage) => other(stage.stack.memberNames, await primary(stage))),
  },
  { name: 'redis-master', ...SERVERS.redis, choose: podOf((stage) => redisMaster(stage)) },
  { name: 'sentinel', ...SERVERS.sentinel, choose: firstOf(WORKLOADS.sentinel) },
  { name: 'web', ...SERVERS.web, choose: firstOf(WORKLOADS.web) },
  { name: 'edge', ...SERVERS.edge, choose: firstOf(WORKLOADS.edge) },
  {
    name: 'operator-leader',
    ...SERVERS.operator,
    choose: async (stage) => (await leaderOf(stage)).pod,
  },
];

/**
 * Selects any Redis server, for a cache without Sentinels, where all servers have the same role.
 */
export const ANY_REDIS: Role = {
  name: 'redis',
  ...SERVERS.redis,
  choose: firstOf(WORKLOADS.redis),
};

export function role(name: string): Role {
  const found = ROLES.find((one) => one.name === name);
  if (found === undefined) throw new Error(`There is no role ${name}.`);
  return found;
}

/** Waits for the active operator, which holds the leader lease. */
export const leaderOf = ({ stack, signal }: ClusterStage) =>
  until({ what: 'The election of an operator', timeoutMs: 20_000, everyMs: 200, signal }, () =>
    stack.leader(signal),
  );

// The password comes through standard input: other users can read command lines.
const QUERY_ROLE = `read -r REDISCLI_AUTH; export REDISCLI_AUTH; exec ${REDIS_CLI} info replication`;

/**
 * Finds the Redis master that has replicas. This excludes a former master that has just restarted,
 * and so has no replicas.
 * @throws Error unless there is exactly one such master
 */
export async function redisMaster({ stack, signal }: ClusterStage): Promise<string> {
  const options = { signal, input: `${stack.password(SECRET.redis)}\n` };
  const responses = await Promise.all(
    podsOf(await stack.pods(signal), WORKLOADS.redis).map(async ({ metadata: { name: pod } }) => {
      const text = await stack.kubectl
        .exec({ pod, container: 'redis' }, QUERY_ROLE, options)
        .catch(() => '');
      return /^role:master\s/m.test(text) && /^connected_slaves:[1-9]/m.test(text) ? [pod] : [];
    }),
  );
  const [master, second] = responses.flat();
  if (master === undefined || second !== undefined) {
    throw new Error(
      'Expected exactly one Redis master. Without Sentinels, try container-kill-redis.',
    );
  }
  return master;
}

/**
 * Returns the PIDs of a pod's server processes, as seen inside the container.
 * @param other the result of an earlier call. If given, the function waits until the server has
 * restarted with different PIDs.
 */
export async function pidsOf(
  { stack, signal }: ClusterStage,
  { metadata }: Pod,
  role: Role,
  other = '',
): Promise<string> {
  const where = { pod: metadata.name, container: role.container };
  return await untilEffect(
    `A running ${role.container} in ${where.pod}`,
    { signal, everyMs: 250 },
    async () => {
      const pids = (await stack.kubectl.exec(where, findScript(role.process), { signal })).trim();
      return pids === '' || pids === other ? null : pids;
    },
  );
}
