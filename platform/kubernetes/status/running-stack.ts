import type { ReaderView } from '../../../common/config/reader-api.ts';
import {
  COUNTS,
  hasBuiltInRepository,
  LABELS,
  PASSWORDS_PATH,
  PORTS,
  SECRET,
  WORKLOADS,
  ZONE_LABEL,
} from '../../../common/deployment/kubernetes.ts';
import { furtherShards, shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { UNRESPONSIVE } from '../../../common/health/layer-health.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { DATABASE, USERS } from '../../../common/names.ts';
import type { OperatorView } from '../../../operator/view.ts';
import { operationStatus } from '../../maintenance/record.ts';
import type { RunningStack } from '../../running-stack.ts';
import { lastFailoverIn, withEarlierEvents } from '../../status/history.ts';
import type { TableRow } from '../../status/process.ts';
import { readerFields } from '../../status/readers.ts';
import { throttlingIn } from '../../status/throttling.ts';
import { type StatusView, memberForClient } from '../../status/view.ts';
import { attach } from '../access/attach.ts';
import {
  CHECK_STATUS,
  hasBackups,
  leaderIn,
  podsIn,
  primaryIn,
  sendToOperator,
} from '../access/in-pods.ts';
import { resumeMember } from '../installation/pause.ts';
import { loginStore, recordStore } from '../installation/stores.ts';
import { componentOf, podsOf, stateOf, type Pod } from '../objects.ts';
import { placementWarnings } from '../placement.ts';
import { shardViews, shardsIn } from '../shard-count.ts';
import { kubernetesHistory, storedHistory } from './history.ts';
import { logs } from './logs.ts';
import { heldFor, memberStateIn, oomProblemOf, readMemberState } from './member-state.ts';
import { EXEC_PROBES, STATUS_TIMEOUT, type Probes } from './probes.ts';
import { READ_INFO, withRedisInfo } from './redis-status.ts';
import { updatingMember } from './updating.ts';
import { observeVirtualIp } from './virtual-ip.ts';

/** A namespace, and the way into its pods. */
interface Source {
  readonly kube: Kube;
  readonly probes: Probes;
}

/** The kind and the default role that the status table shows for the pods of each workload. */
const SHOWN = {
  [WORKLOADS.edge]: { kind: 'nginx', role: 'edge' },
  [WORKLOADS.web]: { kind: 'web', role: 'serves' },
  [WORKLOADS.redis]: { kind: 'redis', role: null },
  [WORKLOADS.sentinel]: { kind: 'sentinel', role: 'watches' },
  [WORKLOADS.gateway]: { kind: 'gateway', role: 'proxy' },
  [WORKLOADS.mysql]: { kind: 'mysql', role: null },
  [WORKLOADS.reader]: { kind: 'reader', role: 'reader' },
  [WORKLOADS.operator]: { kind: 'operator', role: 'standby' },
  [WORKLOADS.backup]: { kind: 'backup', role: 'archives' },
  [WORKLOADS.maintenance]: { kind: 'maintenance', role: 'reconciler' },
} as const;

const isWorkload = (name: string): name is keyof typeof SHOWN => Object.hasOwn(SHOWN, name);

/** The stack that is installed in a namespace of kubectl's current context. */
export function kubernetesStack(namespace: string): RunningStack {
  const kube = new Kube(namespace);
  return {
    status: () => kubernetesStatus(kube, EXEC_PROBES),
    events: (query) => kubernetesHistory(kube, query),
    migration: async () => migrationStatus({ kube, probes: EXEC_PROBES }, await podsIn(kube)),
    sessions: async (shard) => (await import('./sessions.ts')).kubernetesSessions(kube, shard),
    sendToOperator: (order) => sendToOperator(kube, order),
    resumeMember: (member) => resumeMember(kube, member),
    logs: (name, options) => logs(kube, name, options),
    mysql: (options) => mysql(kube, options),
    counts: async () => (await import('../scale.ts')).currentCounts(kube),
    scale: async (counts, report) => (await import('../scale.ts')).scale(kube, counts, report),
    logins: async () => (await import('../data/migration.ts')).kubernetesLogins(namespace),
    cluster: async () => (await import('../data/import.ts')).kubernetesCluster(kube),
  };
}

/**
 * A script that runs the pod's `mysql` client as root over the Unix socket. At max_connections,
 * MySQL has only one spare connection for all administrators. If that connection is taken, the
 * script uses the admin port, which has no connection limit. There it logs in with the migration
 * account, because root@localhost cannot reach that port.
 */
const CLIENT = `export MYSQL_PWD="$(cat ${PASSWORDS_PATH}/${SECRET.root})"
  root='mysql -uroot -S /run/mysqld/mysqld.sock -D ${DATABASE}'
  case $($root -e 'DO 1' 2>&1 </dev/null) in
    *'ERROR 1040'*) ;;
    *) exec $root "$@" ;;
  esac
  echo 'max_connections is reached: connecting as ${USERS.migration} to the admin port.' >&2
  MYSQL_PWD=$(cat ${PASSWORDS_PATH}/${USERS.migration})
  exec mysql -u${USERS.migration} -h "$POD_IP" -P ${PORTS.mysqlAdmin} -D ${DATABASE} "$@"`;

async function mysql(kube: Kube, options: readonly string[]): Promise<number> {
  const pod =
    (await primaryIn(kube))?.metadata.name ??
    memberForClient((await kubernetesStatus(kube, EXEC_PROBES)).operator);
  if (pod === undefined)
    throw new Problem(`No MySQL member is currently the primary. ${CHECK_STATUS}.`, {
      code: 'NO_PRIMARY',
    });
  const argv = ['sh', '-c', CLIENT, 'sh', ...options];
  return await attach(kube, { pod, container: WORKLOADS.mysql }, argv, { stdin: true });
}

/**
 * Builds a bash script that sends an HTTP GET. It avoids Node.js, because a second Node.js process
 * would count against the container's memory limit.
 */
const httpGet = (
  port: number,
  path: string,
): string => `timeout 2 bash -c 'exec 3<>/dev/tcp/127.0.0.1/${port} &&
  printf "GET ${path} HTTP/1.0\\r\\n\\r\\n" >&3 && cat <&3'`;

/**
 * Runs a script in each pod of a workload. Returns the outputs by pod name, with an empty string
 * for a failure.
 */
async function outputs(
  { kube, probes }: Source,
  pods: readonly Pod[],
  container: 'mysql' | 'redis' | 'sentinel' | 'gateway' | 'maintenance' | 'reader',
  script: string,
): Promise<ReadonlyMap<string, string>> {
  const own = pods.filter((pod) => componentOf(pod) === container);
  return new Map(
    await Promise.all(
      own.map(async ({ metadata: { name } }) => {
        const read = probes.script(kube, { pod: name, container }, script);
        return [name, (await read.catch(() => '')).trim()] as const;
      }),
    ),
  );
}

async function migrationStatus(
  source: Source,
  pods: readonly Pod[],
): Promise<StatusView['migration']> {
  const own = podsOf(pods, WORKLOADS.maintenance);
  const script = httpGet(PORTS.maintenance, '/status');
  const [response] = (await outputs(source, own, WORKLOADS.maintenance, script)).values();
  const body = response?.split('\r\n\r\n')[1];
  if (body !== undefined) return (JSON.parse(body) as Pick<StatusView, 'migration'>).migration;
  // The maintenance pod did not respond, so read the migration's Secret to find out whether a
  // migration exists. Ignore errors, because the user may lack permission to read Secrets.
  const logins = await loginStore(source.kube)
    .read()
    .catch(() => undefined);
  return logins?.value.assignment === undefined ? undefined : null;
}

/** The zone of each node that has one. Empty if the user may not list nodes. */
async function zonesIn(kube: Kube): Promise<ReadonlyMap<string, string>> {
  const nodes = await kube.list('nodes', ZONE_LABEL, STATUS_TIMEOUT).catch(() => []);
  return new Map(nodes.map(({ metadata: { name, labels } }) => [name, labels?.[ZONE_LABEL] ?? '']));
}

/** The member that a rolling update is replacing. Undefined if the user may not read StatefulSets. */
async function rolloutIn(kube: Kube, pods: readonly Pod[]): Promise<string | undefined> {
  const ready = podsOf(pods, WORKLOADS.mysql).filter((pod) => stateOf(pod) === 'running');
  if (ready.length === COUNTS.mysql) return undefined;
  const members = await kube
    .find('statefulSets', WORKLOADS.mysql, STATUS_TIMEOUT)
    .catch(() => undefined);
  return members && updatingMember(members.status, pods);
}

/** The status of the installation in a namespace. @throws NotRunningError if there is none */
export async function kubernetesStatus(kube: Kube, probes: Probes): Promise<StatusView> {
  const source = { kube, probes };
  const pods = await podsIn(kube);
  const further = furtherShards(shardsIn(pods)).map((shard) =>
    kube.in(shardNamespace(kube.namespace, shard)),
  );
  const [record, gateways, migration, first, ...others] = await Promise.all([
    // The status omits the maintenance operation on an error, because the user may lack permission
    // to read ConfigMaps.
    recordStore(kube)
      .read()
      .catch(() => undefined),
    outputs(source, pods, WORKLOADS.gateway, httpGet(PORTS.gatewayMetrics, '/metrics')),
    migrationStatus(source, pods),
    status(source, pods),
    ...further.map((own) =>
      podsIn(own)
        .then((its) => status({ kube: own, probes }, its))
        .catch((error: Error) => error),
    ),
  ]);
  const throttling = throttlingIn([...gateways.values()]);
  const view = {
    ...first,
    ...(throttling.length > 0 && { throttling }),
    ...(migration !== undefined && { migration }),
    ...operationStatus(record?.value),
  };
  if (others.length === 0) return view;
  return { ...view, shards: await shardViews(kube, [first, ...others]) };
}

async function status(source: Source, pods: readonly Pod[]): Promise<StatusView> {
  const { kube, probes } = source;
  // The status omits earlier events on an error, because the user may not read ConfigMaps.
  const history = storedHistory(kube).catch(() => undefined);
  const rollout = rolloutIn(kube, pods);
  const readers = outputs(source, pods, WORKLOADS.reader, httpGet(PORTS.readerStatus, '/status'));
  const [members, redis, sentinels, zones, backup, operator, leader, virtualIp] = await Promise.all(
    [
      outputs(source, pods, WORKLOADS.mysql, readMemberState()),
      outputs(source, pods, WORKLOADS.redis, READ_INFO.redis),
      outputs(source, pods, WORKLOADS.sentinel, READ_INFO.sentinel),
      zonesIn(kube),
      hasBackups(pods) ? probes.backup(kube).catch(() => null) : undefined,
      probes.operator(kube).catch(() => null),
      leaderIn(kube),
      // The status omits the virtual IP on an error, because the user may lack access to keepalived's
      // namespace.
      observeVirtualIp(kube, pods, { agentTimeoutMs: 5000 }).catch(() => undefined),
    ],
  );
  const isUnread = [...members.values()].includes('');
  // An error is ignored, because the user may not read StatefulSets.
  const held = isUnread ? await heldFor(kube).catch(() => undefined) : undefined;
  const { entries = [] } = (await history) ?? {};
  const ofReaders = await readers;
  const updating = await rollout;
  const started = pods
    .flatMap(({ status: { startTime } }) => startTime?.toString() ?? [])
    .toSorted();
  return {
    namespace: kube.namespace,
    startedAt: started[0] ?? new Date().toISOString(),
    processes: pods
      .flatMap((pod) => rowOf(pod, operator, leader))
      .map((row) => {
        const info = redis.get(row.name) ?? sentinels.get(row.name);
        if (info !== undefined) return withRedisInfo(row, info, sentinels.size > 0);
        const body = ofReaders.get(row.name)?.split('\r\n\r\n')[1];
        if (body !== undefined) return { ...row, ...readerFields(JSON.parse(body) as ReaderView) };
        return { ...row, ...memberStateIn(members.get(row.name) ?? '', row.name === held) };
      }),
    ...(updating !== undefined && { updating }),
    warnings: placementWarnings(pods, zones),
    operator,
    ...(backup === undefined ? {} : { backup }),
    ...(pods.some(({ spec }) => hasBuiltInRepository(spec)) && { builtInBackups: true }),
    ...(virtualIp === undefined ? {} : { virtualIp: virtualIp.view }),
    ...lastFailoverIn(entries),
    events: [
      ...withEarlierEvents(operator?.events ?? [], entries),
      ...(virtualIp?.events ?? []),
    ].toSorted((a, b) => a.at.localeCompare(b.at)),
  };
}

/** Converts a pod to a row of the status table. Pods of unknown workloads get no row. */
function rowOf(pod: Pod, operator: OperatorView | null, leader: string): readonly TableRow[] {
  const { name, labels } = pod.metadata;
  const workload = componentOf(pod);
  if (!isWorkload(workload)) return [];
  const { kind, role } = SHOWN[workload];
  const leading = operator?.paused === true ? 'paused' : 'acts';
  const member = operator?.members.find((one) => one.name === name);
  const isBehind = member !== undefined && !['primary', 'unreachable'].includes(member.role);
  const restarts = (pod.status.containerStatuses ?? []).map(({ restartCount }) => restartCount);
  const impaired = operator?.impairedPods?.find((one) => one.name === name);
  const responds =
    impaired === undefined
      ? labels?.[LABELS.inService] !== 'no'
      : impaired.problem !== UNRESPONSIVE;
  return [
    {
      name,
      kind,
      state: stateOf(pod),
      node: pod.spec.nodeName ?? '-',
      role: name === leader ? leading : (member?.role ?? labels?.[LABELS.role] ?? role),
      health: responds ? 'ok' : 'silent',
      restarts: restarts.reduce((sum, count) => sum + count, 0),
      lagSeconds: isBehind ? (member.lagSeconds ?? null) : null,
      ...oomProblemOf(pod.status.containerStatuses),
      ...impaired,
    },
  ];
}
