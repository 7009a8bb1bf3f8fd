import type { V1Node } from '@kubernetes/client-node';
import { WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { amountOf } from '../../../config/quantity.ts';
import { error, orOk, warning, type Finding } from '../../doctor/finding.ts';
import { nodesFor } from './check-nodes.ts';
import { nameOf, replicasOf, type Tenant, type Workload } from './objects.ts';

/** CPUs and bytes. */
interface Resources {
  readonly cpu: number;
  readonly memory: number;
}

const sum = (quantities: readonly (string | undefined)[]): number =>
  quantities.reduce((total, one) => total + amountOf(one ?? '0'), 0);

/** Init containers run one at a time, before the others. */
function requestsOf({ spec: { template } }: Workload): Resources {
  const { containers, initContainers = [] } = template.spec;
  const of = (name: keyof Resources): number =>
    Math.max(
      sum(containers.map(({ resources }) => resources?.requests?.[name])),
      ...initContainers.map(({ resources }) => sum([resources?.requests?.[name]])),
    );
  return { cpu: of('cpu'), memory: of('memory') };
}

/** What a node has left beside some pods. */
const roomOn = ({ status }: V1Node, pods: readonly Tenant[] = []): Resources => ({
  cpu: sum([status?.allocatable?.['cpu']]) - sum(pods.flatMap(({ cpu }) => cpu)),
  memory: sum([status?.allocatable?.['memory']]) - sum(pods.flatMap(({ memory }) => memory)),
});

/** Sums of millicores are not exact as floating-point numbers. */
const fits = (wanted: Resources, room: Resources): boolean =>
  wanted.cpu <= room.cpu + 1e-6 && wanted.memory <= room.memory;

const textOf = ({ cpu, memory }: Resources): string =>
  `${Math.round(cpu * 1000)}m CPU and ${Math.round(memory / 2 ** 20)}Mi memory`;

/** The section of the settings with a workload's requests. */
export const resourcesSetting = (name: string): string =>
  ({
    [WORKLOADS.sentinel]: 'redis.sentinelResources',
    [WORKLOADS.maintenance]: 'operator.resources',
  })[name] ?? `${name}.resources`;

/**
 * Places a workload's pods as the required spread does: round by round, one on each node.
 * @param room by node, which this reduces
 * @returns how many pods found no room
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
 * Whether the requests fit. A lack of free room is only a warning, because preemption or an
 * autoscaler may provide it, and the scheduler may pack the pods better.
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
    // The check of the nodes reports that.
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
