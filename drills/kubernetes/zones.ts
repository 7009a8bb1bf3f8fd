import { WORKLOADS, ZONE_LABEL } from '../../common/deployment/kubernetes.ts';
import { Problem } from '../../common/errors/problem.ts';
import { podsOf, type Node, type Pod } from '../../platform/kubernetes/objects.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import { requireCommands } from './commands.ts';
import { primaryTo, NODE_FAULTS, nodesFail } from './nodes.ts';
import { leaderOf } from './roles.ts';

/** The zone of each node that has one, by the node's name. */
export const zonesOf = (nodes: readonly Node[]): ReadonlyMap<string, string> =>
  new Map(
    nodes.flatMap(({ metadata: { name, labels } }) => {
      const zone = labels?.[ZONE_LABEL];
      return zone === undefined ? [] : [[name, zone] as const];
    }),
  );

interface Layout {
  readonly zones: ReadonlyMap<string, string>;
  readonly zoneOf: (pod: Pod) => string | undefined;
  /** A sentence that names each member's zone. */
  readonly members: string;
}

/**
 * Finds the zone of each node and MySQL member.
 * @throws Problem unless each member has a zone of its own
 */
async function layoutOf({ stack, signal }: ClusterStage): Promise<Layout> {
  const zones = zonesOf(await stack.nodes(signal));
  const zoneOf = ({ spec }: Pod): string | undefined => zones.get(spec.nodeName ?? '');
  const pods = podsOf(await stack.pods(signal), WORKLOADS.mysql);
  const members = `${pods.map((pod) => `${pod.metadata.name} is in ${zoneOf(pod) ?? 'no zone'}`).join(', ')}.`;
  if (new Set(pods.flatMap((pod) => zoneOf(pod) ?? [])).size < stack.memberNames.length) {
    throw new Problem(
      `This drill needs each MySQL member in a zone of its own, by the node label ${ZONE_LABEL}: ` +
        `${members} See docs/guides/platforms.md#nodes-and-zones.`,
    );
  }
  return { zones, zoneOf, members };
}

/** Moves the primary to the zone of the active operator, so that both are lost together. */
export async function primaryInZoneOfLeader(stage: ClusterStage): Promise<void> {
  requireCommands(stage.stack.commands, 'node-kill', 'node-start');
  const { zones, zoneOf } = await layoutOf(stage);
  const zone = zoneOf((await leaderOf(stage)).pod);
  await primaryTo(stage, (node) => zones.get(node) === zone);
}

/** All nodes in the primary's zone lose power until Kubernetes reports them as not ready. */
export const zoneFails: ClusterFault = nodesFail(NODE_FAULTS.kill, async (stage, primary) => {
  const { zones, zoneOf, members } = await layoutOf(stage);
  stage.note(members);
  return [...zones.keys()].filter((node) => zones.get(node) === zoneOf(primary));
});
