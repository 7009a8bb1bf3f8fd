import { setTimeout as sleep } from 'node:timers/promises';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { KEEPALIVED, virtualIpNamespace } from '../../common/deployment/virtual-ip-pods.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import { signalServer, SERVERS } from '../../platform/kubernetes/status/processes.ts';
import {
  keepalivedOn,
  observeVirtualIp,
  signalKeepalived,
  type VirtualIpOnNodes,
} from '../../platform/kubernetes/status/virtual-ip.ts';
import { CLUSTER_LOAD } from '../api/load/load.ts';
import { NOTICED_MS } from '../api/load/requests.ts';
import { saturateCpus } from '../faults/cpu.ts';
import { whileProbing } from '../faults/outage-probe.ts';
import { inSteps, type Steps } from '../faults/steps.ts';
import type { DrillSpec } from '../scenario.ts';
import { untilEffect } from '../stack/under-test.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import { requireCommands, runCommand } from './commands.ts';
import { containerRestarted } from './expected-effects.ts';
import { Kubectl } from './kubectl.ts';
import { primaryTo, NODE_FAULTS, type NodeFault } from './nodes.ts';

type Member = VirtualIpOnNodes['nodes'][number];

const EVERY_MS = 100;
const REPLACEMENT_MS = 120_000;

async function statusOf({ stack, signal }: ClusterStage): Promise<VirtualIpOnNodes> {
  const edges = await stack.pods(signal, WORKLOADS.edge);
  const found = await observeVirtualIp(stack.kube, edges, { signal });
  if (found !== undefined) return found.view;
  throw new Problem(
    `The installation in ${stack.kube.namespace} has no virtual IP. Set edge.virtualIp.enabled (see docs/guides/publish-api.md#virtual-ip-on-kubernetes).`,
  );
}

/**
 * Waits until the node with the highest VRRP priority holds the virtual IP, and the other nodes
 * stand by.
 */
const settled = (stage: ClusterStage): Promise<Member> =>
  untilEffect(
    'A master with healthy backups',
    { signal: stage.signal, everyMs: EVERY_MS },
    async () => {
      const [first, ...others] = (await statusOf(stage)).nodes;
      const areReady = others.length > 0 && others.every(({ state }) => state === 'backup');
      return first?.state === 'master' && areReady ? first : null;
    },
  );

const takenOver = (stage: ClusterStage, from: Member): Promise<string> =>
  untilEffect(
    'The takeover of the virtual IP',
    { signal: stage.signal, everyMs: EVERY_MS },
    async () => {
      const { nodes } = await statusOf(stage);
      const holder = nodes.find(({ node, state }) => node !== from.node && state === 'master');
      return holder === undefined ? null : `${holder.name} on ${holder.node} holds the address.`;
    },
  );

const takenBack = async (stage: ClusterStage): Promise<string> =>
  `${(await settled(stage)).node} holds the address again.`;

async function prepare(stage: ClusterStage): Promise<void> {
  const { address } = await statusOf(stage);
  if (stage.stack.urls.some((url) => new URL(url).hostname !== address))
    throw new Problem(`The clients of this drill use the virtual IP: add --url http://${address}.`);
  await settled(stage);
}

/**
 * Moves the MySQL primary off the node that holds the virtual IP, so that no MySQL failover adds to
 * the measured outage.
 */
async function prepareNodeFault(stage: ClusterStage): Promise<void> {
  await prepare(stage);
  const master = await settled(stage);
  await primaryTo(stage, (node) => node !== master.node);
}

/**
 * Replaces the nginx pod of the VRRP master if a container has already restarted twice. A new pod
 * resets kubelet's restart delay, which doubles with each restart, up to five minutes.
 */
async function prepareKill(stage: ClusterStage): Promise<void> {
  const { stack, signal } = stage;
  await prepare(stage);
  const { name } = await settled(stage);
  const { containerStatuses = [] } = (await stack.pod(name, signal)).status;
  if (containerStatuses.every(({ restartCount }) => restartCount < 2)) return;
  await stack.kubectl.run(['delete', 'pod', name], { signal, timeoutMs: REPLACEMENT_MS });
  await stack.waitForHealth(REPLACEMENT_MS, signal);
  await settled(stage);
}

/**
 * How long the drill still tolerates failed requests after the virtual IP has moved. An idle client
 * notices a broken connection only on its next request.
 */
const IDLE_MS = 1000;

/**
 * Tells the drill to tolerate failed requests on the connections opened so far, but not on later
 * connections. Call this once another node has taken over the virtual IP.
 */
const brokenUntilNow = ({ stack, now }: ClusterStage, steps: Steps): EdgeFault => ({
  fromMs: steps.startedMs,
  untilMs: now() + IDLE_MS,
  ports: null,
  addresses: new Set(stack.urls),
});

const nginxKilled: ClusterFault = inSteps(async (stage, steps) => {
  const master = await settled(stage);
  const pod = await stage.stack.pod(master.name, stage.signal);
  steps.did(`kill -9 of nginx in ${master.name}, which holds the address`);
  await signalServer(stage.stack.kube, master.name, SERVERS.edge, 'KILL');
  steps.saw(await takenOver(stage, master));
  // While nginx is dead, its node can also refuse new connections. The returned fault omits
  // `addresses`, which makes the drill tolerate those refusals as well as broken connections.
  const untilMs = stage.now() + IDLE_MS - NOTICED_MS;
  steps.saw(await containerRestarted(stage, pod, SERVERS.edge.container));
  steps.saw(await takenBack(stage));
  return { fromMs: steps.startedMs, untilMs, ports: null };
});

/** How long the old VRRP master stays down after another node has taken over the virtual IP. */
const AWAY_MS = 4000;

/**
 * Builds a fault that takes down the holder of the virtual IP, waits until another node has taken
 * over, and then brings the old holder back.
 */
const masterAway = (
  says: string,
  act: (stage: ClusterStage, master: Member, step: 'fail' | 'restore') => Promise<unknown>,
): ClusterFault =>
  inSteps(async (stage, steps) => {
    const master = await settled(stage);
    let broken: EdgeFault;
    try {
      steps.did(`${master.name} on ${master.node} holds the address, and ${says}.`);
      await act(stage, master, 'fail');
      steps.saw(await takenOver(stage, master));
      broken = brokenUntilNow(stage, steps);
      await sleep(AWAY_MS, undefined, { signal: stage.signal });
    } finally {
      await act(stage, master, 'restore');
    }
    steps.did(`${master.name} was restored.`);
    steps.saw(await takenBack(stage));
    return broken;
  });

const nodeAway =
  (fault: NodeFault): ClusterFault =>
  (stage) => {
    const { commands } = stage.stack;
    requireCommands(commands, fault.fail, fault.restore);
    return masterAway(`its node ${fault.says}`, (_stage, { node }, step) =>
      runCommand(commands, fault[step], node),
    )(stage);
  };

const nginxFrozen = masterAway('its nginx is frozen', (stage, master, step) =>
  signalServer(stage.stack.kube, master.name, SERVERS.edge, step === 'fail' ? 'STOP' : 'CONT'),
);

const PREEMPTIONS = 20;
/** How long each node accepts connections before the virtual IP moves again. */
const HOLD_MS = 500;

const preemptions: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const master = await settled(stage);
  const pod = await keepalivedOn(stack.kube, master.node);
  for (let count = 1; count <= PREEMPTIONS; count += 1) {
    try {
      steps.did(`keepalived on ${master.node} is frozen and resumed (${count} of ${PREEMPTIONS}).`);
      await signalKeepalived(stack.kube, pod, 'STOP');
      await takenOver(stage, master);
      await sleep(HOLD_MS, undefined, { signal });
    } finally {
      await signalKeepalived(stack.kube, pod, 'CONT');
    }
    steps.saw(await takenBack(stage));
    await sleep(HOLD_MS, undefined, { signal });
  }
});

const ROLLOUT_MS = 240_000;

const rollouts: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const options = { signal, timeoutMs: ROLLOUT_MS };
  const keepalived = new Kubectl(virtualIpNamespace(stack.kubectl.namespace));
  for (const [kubectl, workload] of [
    [keepalived, `daemonset/${KEEPALIVED}`],
    [stack.kubectl, `deployment/${WORKLOADS.edge}`],
  ] as const) {
    steps.did(`kubectl rollout restart ${workload}`);
    await kubectl.run(['rollout', 'restart', workload], options);
    await kubectl.run(['rollout', 'status', workload], options);
    await settled(stage);
  }
  const { name } = await settled(stage);
  steps.did(`kubectl delete pod ${name}, which holds the address`);
  await stack.kubectl.run(['delete', 'pod', name], options);
  steps.saw(await takenBack(stage));
});

const SATURATED_MINUTES = 10;
const MINUTE_MS = 60_000;

const saturated: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal, note } = stage;
  const since = new Date().toISOString();
  {
    await using _busy = saturateCpus(steps);
    for (let minute = 1; minute <= SATURATED_MINUTES; minute += 1) {
      await sleep(MINUTE_MS, undefined, { signal });
      note(`${minute} of ${SATURATED_MINUTES} minutes`);
    }
  }
  steps.did('The threads were stopped.');
  const events = (await observeVirtualIp(stack.kube, [], { signal }))?.events ?? [];
  const moves = events.filter(({ at, code }) => at > since && code === 'VIRTUAL_IP_ACQUIRED');
  steps.saw(`The address moved ${moves.length} times.`);
});

/** Wraps a fault to measure the longest time in which new connections get no response. */
const measured =
  (fault: ClusterFault): ClusterFault =>
  async (stage) => {
    const [url = ''] = stage.stack.urls;
    const { result, outageMs } = await whileProbing(url, stage.now, () => fault(stage));
    return { ...result, outageMs };
  };

const takeover = { failures: 'on the broken nginx', medianOutageMs: 500 } as const;

/**
 * A reduced load that does not saturate the CPUs. Otherwise the drill would measure slow API
 * responses instead of the time that the virtual IP takes to move.
 */
const LIGHT_LOAD = { ...CLUSTER_LOAD, writers: 2, readers: 4, contenders: 2 };

const DRILLS: readonly DrillSpec<ClusterStage>[] = [
  {
    name: 'virtual-ip-kill',
    says: 'kill -9 of the nginx that holds the virtual IP',
    prepare: prepareKill,
    fault: measured(nginxKilled),
    bounds: takeover,
  },
  ...(['pause', 'cut'] as const).map((name) => ({
    name: `virtual-ip-${name}`,
    says: `the node that holds the virtual IP ${NODE_FAULTS[name].says}`,
    prepare: prepareNodeFault,
    fault: measured(nodeAway(NODE_FAULTS[name])),
    bounds: takeover,
  })),
  {
    name: 'virtual-ip-freeze-nginx',
    says: 'the nginx that holds the virtual IP is frozen, and its keepalived is not',
    fault: measured(nginxFrozen),
    bounds: { ...takeover, medianOutageMs: 1000 },
  },
  {
    name: 'virtual-ip-preempt',
    says: `the master loses the virtual IP and takes it back, ${PREEMPTIONS} times`,
    fault: preemptions,
  },
  {
    name: 'virtual-ip-rollout',
    says: "rollouts of keepalived and nginx, and the deletion of the virtual IP's nginx pod",
    fault: rollouts,
  },
  {
    name: 'virtual-ip-saturated',
    says: `all cores of this machine are busy for ${SATURATED_MINUTES} minutes; for kind`,
    fault: saturated,
  },
];

/** These drills require an installation with `edge.virtualIp.enabled`. */
export const VIRTUAL_IP_DRILLS: readonly DrillSpec<ClusterStage>[] = DRILLS.map((drill) => ({
  prepare,
  onlyByName: true,
  ...(drill.bounds?.medianOutageMs !== undefined && { load: LIGHT_LOAD }),
  ...drill,
}));
