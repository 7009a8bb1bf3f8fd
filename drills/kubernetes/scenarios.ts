import { CLUSTER_LOAD } from '../api/load/load.ts';
import { twoAtRandom, type FaultGenerator } from '../chaos/schedule.ts';
import { longTransaction } from '../faults/clients.ts';
import { cpuShortageDrills } from '../faults/cpu-shortage.ts';
import { NO_FAULT } from '../faults/no-fault.ts';
import { fleetDrills } from '../fleet/scenarios.ts';
import { scenariosOf, type Bounds, type DrillSpec } from '../scenario.ts';
import type { ClusterStage } from './cluster.ts';
import { THROTTLED_NODES } from './cpu-shortage.ts';
import { CLUSTER_FLEET } from './fleet.ts';
import {
  allPods,
  apiAway,
  drainEachNode,
  operatorAndPrimary,
  replicasWiped,
  rolloutEachWorkload,
  scaleWeb,
  forcedSwitchover,
} from './multi-pod-faults.ts';
import {
  allNodesFail,
  nodeFails,
  primaryBesideLeader,
  primaryBesideNginx,
  NODE_FAULTS,
} from './nodes.ts';
import { containerKill, podDelete, primaryDeletedRepeatedly } from './pods.ts';
import { ANY_REDIS, ROLES, type Role } from './roles.ts';
import { scaleEdge, scaleRedis, scaleWebTier } from './scale.ts';
import { VIRTUAL_IP_DRILLS } from './virtual-ip.ts';
import { primaryInZoneOfLeader, zoneFails } from './zones.ts';

/** The recovery limit allows up to two minutes for pods to restart. */
const BOUNDS: Bounds = { failures: 'none', healMs: 120_000 };

function boundsOf({ name }: Role, medianWriteGapMs: number): Partial<Bounds> {
  if (name === 'edge') return { failures: 'on the broken nginx' };
  return name === 'mysql-primary' ? { longestWriteGapMs: 2000, medianWriteGapMs } : {};
}

const PODS: readonly DrillSpec<ClusterStage>[] = ROLES.flatMap((role) => [
  {
    name: `pod-delete-${role.name}`,
    says: `kubectl delete pod: ${role.name}`,
    fault: podDelete(role, 'in order'),
    bounds: boundsOf(role, 300),
  },
  {
    name: `pod-force-delete-${role.name}`,
    says: `kubectl delete pod --force: ${role.name}`,
    fault: podDelete(role, 'by force'),
    bounds: boundsOf(role, 500),
  },
  {
    name: `container-kill-${role.name}`,
    says: `kill -9 of the server in its container: ${role.name}`,
    fault: containerKill(role),
    bounds: boundsOf(role, 500),
  },
]);

/** Random faults that need nothing but kubectl. */
export const CLUSTER_KINDS: readonly FaultGenerator<ClusterStage>[] = PODS.map(
  ({ name, fault, bounds }) =>
    () => ({ name, fault, failures: bounds?.failures ?? 'none' }),
);

const NODES = Object.values(NODE_FAULTS).flatMap((fault): readonly DrillSpec<ClusterStage>[] => [
  {
    name: fault.fail,
    says: `the node with the primary and one nginx pod ${fault.says} until Kubernetes marks it not ready`,
    prepare: primaryBesideNginx,
    fault: nodeFails(fault),
    bounds: { failures: 'on the broken nginx', longestWriteGapMs: 2500 },
  },
  {
    name: `${fault.fail}-with-leader`,
    says: `the node with the primary, one nginx pod and the active operator ${fault.says}`,
    prepare: primaryBesideLeader,
    fault: nodeFails(fault),
    bounds: { failures: 'on the broken nginx', longestWriteGapMs: 5000 },
  },
]);

const OTHERS: readonly DrillSpec<ClusterStage>[] = [
  {
    name: 'container-kill-redis',
    says: 'kill -9 of one Redis server; also for redis.layer=double and sharded',
    fault: containerKill(ANY_REDIS),
  },
  {
    name: 'primary-deleted-five-times',
    says: 'kubectl delete pod of the primary, five times, 15 s apart: faster than DNS caches expire',
    fault: primaryDeletedRepeatedly,
    bounds: { longestWriteGapMs: 2000 },
  },
  {
    name: 'drain-each-node',
    says: 'kubectl drain and uncordon, node by node',
    fault: drainEachNode,
  },
  {
    name: 'rollout-each-workload',
    says: 'kubectl rollout restart, workload by workload',
    fault: rolloutEachWorkload,
  },
  {
    name: 'scale-web',
    says: 'kubectl scale of the web Deployment to six pods, then two, then the original count',
    fault: scaleWeb,
  },
  {
    name: 'scale-web-to-eight',
    says: 'holdfast scale to two web pods, then eight, then two',
    fault: scaleWebTier,
  },
  {
    name: 'scale-redis',
    says: 'holdfast scale to 5 and 2 Redis servers, and to 5 and 3 Sentinels; then the master is killed',
    fault: scaleRedis,
  },
  {
    name: 'scale-edge',
    says: 'holdfast scale to three nginx pods, then two; a NodePort needs a third labeled node',
    fault: scaleEdge,
  },
  {
    name: 'operator-and-primary-together',
    says: 'the pods of the primary and the active operator are force-deleted at once',
    fault: operatorAndPrimary,
    bounds: { longestWriteGapMs: 5000 },
  },
  {
    name: 'replicas-wiped',
    says: 'both replicas lose their data at once and are re-seeded from the primary',
    fault: replicasWiped,
    bounds: { failures: 'any', longestWriteGapMs: 60_000 },
  },
  {
    name: 'api-away',
    says: 'the Kubernetes API server is down when mysqld of the primary is killed',
    fault: apiAway,
    bounds: { longestWriteGapMs: 2000 },
  },
  {
    name: 'all-pods',
    says: 'every pod is deleted at once',
    fault: allPods,
    bounds: { failures: 'any', healMs: 240_000 },
  },
  {
    name: 'zone-kill',
    says: 'all nodes in the zone of the primary and the active operator lose power; needs three zones',
    onlyByName: true,
    prepare: primaryInZoneOfLeader,
    fault: zoneFails,
    bounds: { failures: 'on the broken nginx', longestWriteGapMs: 5000 },
  },
  {
    name: 'all-nodes',
    says: 'all nodes lose power at once, for 20 s',
    fault: allNodesFail,
    bounds: { failures: 'any', healMs: 300_000 },
  },
  ...cpuShortageDrills(THROTTLED_NODES),
  {
    name: 'long-transaction',
    says: 'a forced switchover while a transaction with 20,000 rows is open',
    fault: longTransaction(forcedSwitchover),
    bounds: { longestWriteGapMs: 2000 },
  },
  {
    name: 'two-faults',
    says: 'two random faults of pods or processes, at random times',
    fault: twoAtRandom(CLUSTER_KINDS),
    bounds: { failures: 'any', healMs: 240_000 },
  },
  NO_FAULT,
];

/** All drills on Kubernetes, in the order in which `holdfast drill` lists them. */
export const CLUSTER_SCENARIOS = scenariosOf(
  [...PODS, ...NODES, ...OTHERS, ...fleetDrills(CLUSTER_FLEET), ...VIRTUAL_IP_DRILLS],
  { bounds: BOUNDS, load: CLUSTER_LOAD },
);
