import { setTimeout as sleep } from 'node:timers/promises';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { isOver, podsOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { inSteps } from '../faults/steps.ts';
import { primaryOf } from '../stack/members.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import { requireCommands, runCommand, type CommandName } from './commands.ts';
import { allRestarted, nodeLost, primaryMoved } from './expected-effects.ts';
import { requestSwitchover } from './multi-pod-faults.ts';
import { leaderOf } from './roles.ts';

/** The node faults, each with the commands that inject and undo it. */
export const NODE_FAULTS = {
  kill: { fail: 'node-kill', restore: 'node-start', says: 'loses power' },
  cut: { fail: 'node-cut', restore: 'node-heal', says: 'is disconnected from the network' },
  pause: { fail: 'node-pause', restore: 'node-resume', says: 'is paused' },
} as const;

export type NodeFault = (typeof NODE_FAULTS)[keyof typeof NODE_FAULTS];

/**
 * Injects a fault into several nodes at once.
 * @param forMs the fault's duration. By default it lasts until the primary has failed over and
 * Kubernetes reports the nodes as not ready.
 */
export const nodesFail = (
  { fail, restore, says }: NodeFault,
  choose: (stage: ClusterStage, primary: Pod) => Promise<readonly string[]>,
  forMs?: number,
): ClusterFault =>
  inSteps(async (stage, steps) => {
    const { stack, signal } = stage;
    requireCommands(stack.commands, fail, restore);
    const primary = await primaryOf(stack, signal);
    const nodes = await choose(stage, await stack.pod(primary, signal));
    const hit = (await stack.pods(signal)).filter(
      (pod) => nodes.includes(pod.spec.nodeName ?? '') && !isOver(pod),
    );
    const onAll = async (command: CommandName): Promise<void> => {
      const runs = nodes.map((node) => runCommand(stack.commands, command, node));
      // If one command fails, wait for the others before throwing. Otherwise, a node could be
      // restored while its fault is still being injected.
      await Promise.allSettled(runs);
      await Promise.all(runs);
    };
    try {
      for (const node of nodes) steps.did(`${node} ${says}.`);
      steps.saw(`Affected pods: ${hit.map((pod) => pod.metadata.name).join(', ')}.`);
      await onAll(fail);
      if (forMs === undefined) {
        steps.saw(await primaryMoved(stage, primary));
        for (const node of nodes) steps.saw(await nodeLost(stage, node));
      } else await sleep(forMs, undefined, { signal });
    } finally {
      await onAll(restore);
    }
    steps.did(`Restored: ${nodes.join(', ')}.`);
    const untilMs = stage.now();
    // Only a power loss restarts the pods. They keep running after a partition or a pause.
    if (fail === 'node-kill') steps.saw(await allRestarted(stage, hit));
    const addresses = new Set(nodes.flatMap((node) => Array.from(stack.addressesOf(node))));
    return { fromMs: steps.startedMs, untilMs, ports: null, addresses };
  });

/** The primary's node fails. */
export const nodeFails = (fault: NodeFault): ClusterFault =>
  nodesFail(fault, async (_stage, primary) => [nodeOf(primary)]);

export const allNodesFail: ClusterFault = nodesFail(
  NODE_FAULTS.kill,
  async ({ stack, signal }) => (await stack.nodes(signal)).map((node) => node.metadata.name),
  20_000,
);

export const nodeOf = ({ metadata, spec }: Pod): string => {
  if (spec.nodeName === undefined) throw new Error(`${metadata.name} is not scheduled on a node.`);
  return spec.nodeName;
};

/** Moves the primary to the node of the active operator. */
export const primaryBesideLeader = async (stage: ClusterStage): Promise<void> => {
  const leader = await leaderOf(stage);
  await primaryTo(stage, (node) => node === leader.pod.spec.nodeName);
};

/** Moves the primary to a node that runs an nginx but not the active operator. */
export const primaryBesideNginx = async (stage: ClusterStage): Promise<void> => {
  const leader = await leaderOf(stage);
  await primaryTo(stage, (node) => node !== leader.pod.spec.nodeName && stage.stack.hasNginx(node));
};

const MOVE_MS = 60_000;

/** Moves the primary to a node that satisfies `fits`, with a switchover if necessary. */
export async function primaryTo(
  stage: ClusterStage,
  fits: (node: string) => boolean,
): Promise<void> {
  const { stack, signal } = stage;
  const members = podsOf(await stack.pods(signal), WORKLOADS.mysql)
    .filter((pod) => fits(nodeOf(pod)))
    .map((pod) => pod.metadata.name);
  const [to] = members;
  const primary = await primaryOf(stack, signal);
  if (to === undefined) {
    throw new Error(
      'No MySQL member runs on a node that is suitable for this drill. Check that all nodes are ready.',
    );
  }
  if (members.includes(primary)) return;
  stage.note(`Preparing the drill: switchover to ${to}.`);
  await requestSwitchover(stage, to);
  await primaryMoved(stage, primary);
  await stack.waitForHealth(MOVE_MS, signal);
}
