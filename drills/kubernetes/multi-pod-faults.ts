import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../common/async/wait.ts';
import { APP, LABELS, WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { has, isOver, podsOf, startsOf } from '../../platform/kubernetes/objects.ts';
import { delayedKillScript, killScript } from '../../platform/kubernetes/status/processes.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { switchoverCommand } from '../../platform/maintenance/switchover.ts';
import { purgeBinlogs, reseeded, serverUuid } from '../faults/damaged-data.ts';
import { inSteps } from '../faults/steps.ts';
import { afterComparison } from '../faults/switchover.ts';
import { primaryOf } from '../stack/members.ts';
import type { ClusterFault, ClusterStage } from './cluster.ts';
import { requireCommands, runCommand } from './commands.ts';
import { allRestarted, leaderMoved, primaryMoved } from './expected-effects.ts';
import { DELETION } from './pods.ts';
import { leaderOf, pidsOf, role } from './roles.ts';

/* Faults and maintenance that concern more than one pod. */

/** Timeout for a drain, a rollout or a scaling step, and for the stack to be healthy afterward. */
const STEP_MS = 300_000;

export const drainEachNode: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  for (const name of (await stack.nodes(signal)).map(({ metadata }) => metadata.name)) {
    const hit = (await stack.pods(signal)).filter(
      (pod) => pod.spec.nodeName === name && !isOver(pod),
    );
    if (hit.length === 0)
      throw new Error(`No pod runs on ${name}, so draining it would test nothing.`);
    const options = [
      '--ignore-daemonsets',
      '--delete-emptydir-data',
      `--timeout=${STEP_MS / 1000}s`,
    ];
    try {
      steps.did(`kubectl drain ${name}: ${hit.map((pod) => pod.metadata.name).join(', ')}`);
      await stack.kubectl.run(['drain', name, ...options], { signal, timeoutMs: STEP_MS });
    } finally {
      await stack.kubectl.run(['uncordon', name], { signal: AbortSignal.timeout(STEP_MS) });
    }
    steps.did(`kubectl uncordon ${name}`);
    steps.saw(await allRestarted(stage, hit));
    await stack.waitForHealth(STEP_MS, signal);
    steps.saw('The stack is healthy.');
  }
});

const ROLLED_OUT = [
  'statefulset/mysql',
  'statefulset/redis',
  'statefulset/sentinel',
  'deployment/web',
  'deployment/edge',
  'deployment/operator',
] as const;

export const rolloutEachWorkload: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  for (const workload of ROLLED_OUT) {
    const hit = podsOf(await stack.pods(signal), workload.split('/')[1] ?? '');
    steps.did(`kubectl rollout restart ${workload}`);
    await stack.kubectl.run(['rollout', 'restart', workload], { signal });
    const status = ['rollout', 'status', workload, `--timeout=${STEP_MS / 1000}s`];
    await stack.kubectl.run(status, { signal, timeoutMs: STEP_MS });
    steps.saw(await allRestarted(stage, hit));
    await stack.waitForHealth(STEP_MS, signal);
    steps.saw('The stack is healthy.');
  }
});

/** Scales the web Deployment to six pods, then to two, then back to the original count. */
export const scaleWeb: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const before = podsOf(await stack.pods(signal), WORKLOADS.web).length;
  const command = (to: number): readonly string[] => [
    'scale',
    'deployment/web',
    `--replicas=${to}`,
  ];
  try {
    for (const to of [6, 2, before]) {
      steps.did(`kubectl ${command(to).join(' ')}`);
      await stack.kubectl.run(command(to), { signal });
      const wait = { what: `Scaling to ${to} web pods`, timeoutMs: STEP_MS, everyMs: 250, signal };
      await until(wait, async () => {
        const webPods = await stack.pods(signal, WORKLOADS.web);
        return webPods.length === to && webPods.every((pod) => has(pod, 'Ready')) ? true : null;
      });
      steps.saw(`${to} web pods are ready.`);
    }
  } finally {
    await stack.kubectl.run(command(before), { signal: AbortSignal.timeout(STEP_MS) });
  }
});

export const allPods: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const hit = (await stack.pods(signal)).filter((pod) => !isOver(pod));
  steps.did(`All ${hit.length} pods are deleted.`);
  await stack.kubectl.run(
    ['delete', 'pods', '--selector', `${LABELS.name}=${APP}`, '--wait=false'],
    { signal },
  );
  steps.saw(await allRestarted(stage, hit));
});

/** Force-deletes the pods of the primary and the active operator with one command. */
export const operatorAndPrimary: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const primary = await role('mysql-primary').choose(stage);
  const leader = await role('operator-leader').choose(stage);
  const names = [leader.metadata.name, primary.metadata.name];
  const command = ['delete', 'pod', ...names, ...DELETION['by force']];
  steps.did(`kubectl ${command.join(' ')}`);
  await stack.kubectl.run(command, { signal });
  steps.saw(await primaryMoved(stage, primary.metadata.name));
  steps.saw(await leaderMoved(stage, leader));
  steps.saw(await allRestarted(stage, [primary, leader]));
});

/**
 * The primary is killed `BEFORE_KILL_S` seconds after the API server stops. The API server restarts
 * `AFTER_KILL_S` seconds after the kill.
 */
const BEFORE_KILL_S = 5;
const AFTER_KILL_S = 10;

/** Kills the primary's mysqld while the Kubernetes API server is down. */
export const apiAway: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  requireCommands(stack.commands, 'api-stop', 'api-start');
  const primary = role('mysql-primary');
  const victim = await primary.choose(stage);
  const leader = await leaderOf(stage);
  const before = await pidsOf(stage, victim, primary);
  const where = { pod: victim.metadata.name, container: primary.container };
  steps.did(
    `The API server was stopped. ${BEFORE_KILL_S} s later mysqld in ${where.pod} gets SIGKILL.`,
  );
  await stack.kubectl.exec(where, delayedKillScript(primary.process, BEFORE_KILL_S), { signal });
  try {
    await runCommand(stack.commands, 'api-stop');
    const limit = AbortSignal.any([signal, AbortSignal.timeout(2000)]);
    const isResponding = await stack.pods(limit).then(
      () => true,
      () => false,
    );
    if (isResponding)
      throw new Error('The API server still responds. Check the command in HOLDFAST_API_STOP.');
    steps.saw('The API server is not responding.');
    await sleep((BEFORE_KILL_S + AFTER_KILL_S) * 1000, undefined, { signal });
  } finally {
    await runCommand(stack.commands, 'api-start');
  }
  steps.did('The API server was restarted.');
  steps.saw(await primaryMoved(stage, where.pod));
  steps.saw(
    `mysqld of ${where.pod} was restarted with pid ` +
      `${await pidsOf(stage, victim, primary, before)}.`,
  );
  const now = await stack.pod(leader.pod.metadata.name, signal);
  if (startsOf(now) !== startsOf(leader.pod)) {
    throw new Error(`${now.metadata.name} restarted during the drill, so this run is invalid.`);
  }
});

const DATA = '/var/lib/mysql/data';

/**
 * Both replicas lose their data at once. The primary's oldest binary logs are purged, so the
 * replicas can only recover by cloning it.
 */
export const replicasWiped: ClusterFault = inSteps(async (stage, steps) => {
  const { stack, signal } = stage;
  const source = await primaryOf(stack, signal);
  const victims = stack.memberNames.filter((name) => name !== source);
  const before = await Promise.all(victims.map((name) => serverUuid(stage, name)));
  steps.saw(await purgeBinlogs(stage, source));
  steps.did(`The data of ${victims.join(' and ')} was moved away, and both received SIGKILL.`);
  const script = `mv ${DATA} ${DATA}-lost\n${killScript(role('mysql-replica').process)}`;
  const exec = (pod: string, text: string): Promise<string> =>
    stack.kubectl.exec({ pod, container: 'mysql' }, text, { signal });
  await Promise.all(victims.map((pod) => exec(pod, script)));
  for (const [index, name] of victims.entries()) {
    steps.saw(await reseeded(stage, name, before[index] ?? ''));
    await exec(name, `rm -rf ${DATA}-lost`);
  }
});

/**
 * Requests a switchover from the active operator.
 * @param to the new primary; by default the operator chooses the best candidate
 * @returns the operator's response
 */
export async function requestSwitchover(
  stage: ClusterStage,
  to?: string,
  force = false,
): Promise<string> {
  const request = switchoverCommand(to, force);
  const stack = kubernetesStack(stage.stack.kubectl.namespace);
  return (await afterComparison(stage, () => stack.sendToOperator(request))).text;
}

export const forcedSwitchover: ClusterFault = inSteps(async (stage, steps) => {
  const old = await primaryOf(stage.stack, stage.signal);
  steps.did(`Requesting a forced switchover; the current primary is ${old}.`);
  steps.saw(`Operator response: ${await requestSwitchover(stage, undefined, true)}`);
  steps.saw(await primaryMoved(stage, old));
});
