import { setTimeout as sleep } from 'node:timers/promises';
import type { EdgeFault } from '../../dashboard/server/test-load.ts';
import { componentOf, type Pod } from '../../platform/kubernetes/objects.ts';
import { signalServer } from '../../platform/kubernetes/status/processes.ts';
import { inSteps, type Steps } from '../faults/steps.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import {
  containerRestarted,
  leaderMoved,
  memberRestarted,
  podReplaced,
  primaryMoved,
  redisMasterFollowed,
} from './expected-effects.ts';
import { pidsOf, role as roleNamed, type Role } from './roles.ts';

/** Options of `kubectl delete pod`. */
export const DELETION = {
  'in order': ['--wait=false'],
  'by force': ['--wait=false', '--grace-period=0', '--force'],
} as const;

/** After a forced deletion, kubelet gives the preStop hook one second, and the process two more. */
const FORCED_MS = 3000;

/** Deletes the pod that currently has the given role. */
export const podDelete = (role: Role, how: keyof typeof DELETION): ClusterFault =>
  inSteps(async (stage, steps) => {
    const { stack, signal } = stage;
    const victim = await role.choose(stage);
    const before = await stack.pods(signal);
    const command = ['delete', 'pod', victim.metadata.name, ...DELETION[how]];
    steps.did(`kubectl ${command.join(' ')} (${role.name}, ${victim.metadata.uid})`);
    await stack.kubectl.run(command, { signal });
    steps.saw(await roleMoved(stage, role, victim));
    // The fault lasts until the old nginx has ended, even if its replacement is ready sooner.
    if (how === 'by force' && role.name === 'edge') await sleep(FORCED_MS, undefined, { signal });
    steps.saw(await podReplaced(stage, victim, before));
    return brokenWith(victim, stage, steps);
  });

/**
 * How many times the primary's pod is deleted. Many Kubernetes clusters cache DNS responses for 30
 * s. The deletions are only 15 s apart, so that failovers happen while old pod addresses can still
 * be cached.
 */
const DELETIONS = 5;
const BETWEEN_DELETIONS_MS = 15_000;

/** Repeatedly deletes the pod of the current primary. */
export const primaryDeletedRepeatedly: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal, now } = stage;
  let dueMs = now();
  for (let count = 1; count <= DELETIONS; count += 1) {
    await sleep(Math.max(0, dueMs - now()), undefined, { signal });
    const victim = await roleNamed('mysql-primary').choose(stage);
    const { name } = victim.metadata;
    dueMs = now() + BETWEEN_DELETIONS_MS;
    steps.did(`kubectl delete pod ${name} (${count} of ${DELETIONS})`);
    await stack.kubectl.run(['delete', 'pod', name, ...DELETION['in order']], { signal });
    steps.saw(await primaryMoved(stage, name));
    // Wait for the member to restart. Otherwise, on a slow machine, the next deletion would leave
    // only one member running, which is too few for writes.
    await memberRestarted(stage, victim);
  }
});

/** Sends SIGKILL to the server with the given role, inside its container. */
export const containerKill = (role: Role): ClusterFault =>
  inSteps(async (stage, steps) => {
    const victim = await role.choose(stage);
    const { name } = victim.metadata;
    const before = await pidsOf(stage, victim, role);
    steps.did(`kill -9 of ${role.name} in ${name} (process ${before} of its container)`);
    await signalServer(stage.stack.kube, name, role, 'KILL');
    steps.saw(await roleMoved(stage, role, victim));
    if (componentOf(victim) === 'mysql') {
      // The container keeps running, and restarts mysqld itself.
      steps.saw(
        `mysqld of ${name} was restarted with pid ${await pidsOf(stage, victim, role, before)}.`,
      );
    } else steps.saw(await containerRestarted(stage, victim, role.container));
    return brokenWith(victim, stage, steps);
  });

async function roleMoved(stage: ClusterStage, { name }: Role, victim: Pod): Promise<string> {
  switch (name) {
    case 'mysql-primary':
      return await primaryMoved(stage, victim.metadata.name);
    case 'operator-leader':
      return await leaderMoved(stage, victim);
    case 'redis-master':
      return await redisMasterFollowed(stage);
    default:
      return `No failover is needed for ${victim.metadata.name}.`;
  }
}

/**
 * If the fault hit an nginx pod, tells the drill to tolerate failures on that pod's connections
 * until the pod is replaced.
 */
function brokenWith(
  victim: Pod,
  { stack, now }: ClusterStage,
  { startedMs: fromMs }: Steps,
): EdgeFault | undefined {
  if (componentOf(victim) !== 'edge') return undefined;
  return {
    fromMs,
    untilMs: now(),
    ports: null,
    addresses: stack.addressesOf(victim.spec.nodeName),
  };
}
