import type { V1Node } from '@kubernetes/client-node';
import { amountOf } from '../../../common/config/quantity.ts';
import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { error, orOk, warning, type Finding } from '../../doctor/finding.ts';
import { nodesFor } from './check-nodes.ts';
import { nameOf, replicasOf, type Tenant, type Workload } from './objects.ts';

/** CPU in cores, and memory in bytes. */
interface Resources {
  readonly cpu: number;
  readonly memory: number;
}

const sum = (quantities: readonly (string | undefined)[]): number =>
  quantities.reduce((total, one) => total + amountOf(one ?? '0'), 0);

/**
 * The effective resource requests of a pod. Init containers run one at a time before the main
 * containers, so their requests do not add up.
 */
function requestsOf({ spec: { template } }: Workload): Resources {
  const { containers, initContainers = [] } = template.spec;
  const of = (name: keyof Resources): number =>
    Math.max(
      sum(containers.map(({ resources }) => resources?.requests?.[name])),
      ...initContainers.map(({ resources }) => sum([resources?.requests?.[name]])),
    );
  return { cpu: of('cpu'), memory: of('memory') };
}

/** A node's allocatable resources, minus the requests of the given pods. */
const roomOn = ({ status }: V1Node, pods: readonly Tenant[] = []): Resources => ({
  cpu: sum([status?.allocatable?.['cpu']]) - sum(pods.flatMap(({ cpu }) => cpu)),
  memory: sum([status?.allocatable?.['memory']]) - sum(pods.flatMap(({ memory }) => memory)),
});

/**
 * Whether a pod's requests fit a node's free resources. CPU gets a small tolerance for
 * floating-point error.
 */
const fits = (wanted: Resources, room: Resources): boolean =>
  wanted.cpu <= room.cpu + 1e-6 && wanted.memory <= room.memory;

const textOf = ({ cpu, memory }: Resources): string =>
  `${Math.round(cpu * 1000)}m CPU and ${Math.round(memory / 2 ** 20)}Mi memory`;

/**
 * The name of the setting that holds a workload's CPU and memory requests, such as `web.resources`.
 */
export const resourcesSetting = (name: string): string =>
  ({
    [WORKLOADS.sentinel]: 'redis.sentinelResources',
    [WORKLOADS.maintenance]: 'operator.resources',
  })[name] ?? `${name}.resources`;

/**
 * Simulates scheduling a workload under its spread constraint: in rounds of one pod per node.
 * @param room the free resources of each node, which this function reduces
 * @returns the number of pods that did not fit
 */
function place(workload: Workload, nodes: readonly V1Node[], room: Map<V1Node, Resources>): number {
  const wanted = requestsOf(workload);
  const roomOf = (node: V1Node): Resources => room.get(node) ?? { cpu: 0, memory: 0 };
  let left = replicasOf(workload);
  while (left > 0) {
    const round = Math.min(left, nodes.length);
    const chosen = nodes
      .filter((node) => fits(wanted, roomOf(node)))
      .toSorted((a, b) => roomOf(b).memory - roomOf(a).memory)
      .slice(0, round);
    for (const node of chosen) {
      const { cpu, memory } = roomOf(node);
      room.set(node, { cpu: cpu - wanted.cpu, memory: memory - wanted.memory });
    }
    left -= chosen.length;
    if (chosen.length < round) break;
  }
  return left;
}

/**
 * Checks that the resource requests fit the nodes. A lack of free capacity is only a warning,
 * because preemption or an autoscaler may provide more, and the scheduler may pack the pods better.
 * @param others the pods that are not part of the installation
 */
export function checkCapacity(
  workloads: readonly Workload[],
  nodes: readonly V1Node[],
  others: readonly Tenant[],
): readonly Finding[] {
  const byNode = Map.groupBy(others, ({ node }) => node);
  const room = new Map(nodes.map((node) => [node, roomOn(node, byNode.get(nameOf(node)))]));
  const largestFirst = workloads.toSorted((a, b) => requestsOf(b).memory - requestsOf(a).memory);
  const problems = largestFirst.flatMap((workload) => {
    const name = nameOf(workload);
    const wanted = requestsOf(workload);
    const usable = nodesFor(workload, nodes);
    // `checkNodes` already reports a workload without usable nodes.
    if (usable.length === 0) return [];
    const requests = `A ${name} pod requests ${textOf(wanted)}`;
    const remedy = `Lower ${resourcesSetting(name)}, or add capacity.`;
    if (!usable.some((node) => fits(wanted, roomOn(node))))
      return [error('capacity', `${requests}, more than any of its nodes has.`, remedy)];
    const left = place(workload, usable, room);
    const cause = `${requests}, and the nodes have no room for ${left} of ${replicasOf(workload)}.`;
    return left === 0 ? [] : [warning('capacity', cause, remedy)];
  });
  return orOk(problems, 'capacity', 'The CPU and memory requests fit the nodes.');
}
