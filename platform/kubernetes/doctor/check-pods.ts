import type { CoreV1Event, V1ContainerStatus } from '@kubernetes/client-node';
import { EXPORTER, SYNC_PROXY, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { error, orOk, sentence, warning, type Finding } from '../../doctor/finding.ts';
import {
  componentOf,
  containersOf,
  has,
  isEnding,
  isOver,
  lastExitOf,
  wasOomKilled,
  type Pod,
} from '../objects.ts';
import { resourcesSetting } from './check-capacity.ts';
import { lastEvent, listed, nameOf } from './objects.ts';

/** The events and logs that explain why pods are unhealthy. */
export interface Evidence {
  readonly events: readonly CoreV1Event[];
  /** The last log lines of failing containers, keyed by `POD/CONTAINER`. */
  readonly logs: ReadonlyMap<string, string>;
}

/**
 * A problem of one pod. Pods of the same workload with the same `kind` of problem are reported in
 * one finding.
 */
interface Trouble {
  readonly kind: string;
  readonly finding: Finding;
}

const LONGEST_LOG = 600;
const PULL_FAILURES = new Set([
  'ErrImagePull',
  'ImagePullBackOff',
  'InvalidImageName',
  'ErrImageNeverPull',
]);
/**
 * Maps a container name to its key in the `images` settings. Unlisted containers run holdfast's own
 * image.
 */
const IMAGES: Readonly<Record<string, string>> = {
  mysql: 'mysql',
  backup: 'mysql',
  restore: 'mysql',
  redis: 'redis',
  sentinel: 'redis',
  edge: 'nginx',
  'copy-restic': 'restic',
  [EXPORTER]: 'mysqlExporter',
};

const kubectlFor = ({ metadata }: Pod): string => `kubectl -n ${metadata.namespace ?? ''}`;

/** Containers that have failed, and have not been ready since. */
export const failingContainers = (pod: Pod): readonly V1ContainerStatus[] =>
  isOver(pod) || isEnding(pod)
    ? []
    : containersOf(pod).filter(
        (one) =>
          !one.ready &&
          ((lastExitOf(one)?.exitCode ?? 0) !== 0 ||
            one.state?.waiting?.reason === 'CrashLoopBackOff'),
      );

const trouble = (kind: string, cause: string, remedy: string, level = error): Trouble => ({
  kind,
  finding: level('pods', cause, remedy),
});

function unscheduled(pod: Pod): Trouble | undefined {
  const condition = pod.status.conditions?.find(({ type }) => type === 'PodScheduled');
  if (condition?.status !== 'False') return undefined;
  const message = (condition.message ?? '').replace(
    / ?(?:no new claims to deallocate, )?preemption: .*/s,
    '',
  );
  const remedies = [
    [
      /Insufficient (?:cpu|memory)/,
      `Lower ${resourcesSetting(componentOf(pod))}, or add capacity.`,
    ],
    [/unbound .*PersistentVolumeClaims|storageclass/i, 'Fix the findings about its claim.'],
    [
      /volume node affinity|PersistentVolume's node affinity/,
      'Its volume is on a node that cannot take it. Restore that node, or see "Replace a lost node" in docs/guides/kubernetes.md.',
    ],
  ] as const;
  const remedy =
    remedies.find(([pattern]) => pattern.test(message))?.[1] ??
    'Fix the findings about nodes and zones, or change the settings under scheduling.';
  return trouble('unscheduled', sentence(`Pending: ${message}`), remedy);
}

function unpulled(pod: Pod, { events }: Evidence): Trouble | undefined {
  const container = containersOf(pod).find(({ state }) =>
    PULL_FAILURES.has(state?.waiting?.reason ?? ''),
  );
  if (container === undefined) return undefined;
  const event = lastEvent(events, pod, ({ message = '' }) =>
    message.startsWith('Failed to pull image'),
  );
  const reason = event?.message ?? container.state?.waiting?.message ?? '';
  return trouble(
    `pull ${container.image}`,
    sentence(`The image ${container.image} cannot be pulled. ${reason}`),
    `Push the image or load it into the nodes, or correct images.${IMAGES[container.name] ?? 'holdfast'}. A private registry needs imagePullSecrets.`,
  );
}

function memoryRemedy(component: string, container: string): string {
  if (container === SYNC_PROXY || container === EXPORTER)
    return 'Its limit is fixed. Check whether the node ran out of memory, and otherwise report a bug.';
  const isMigration = component === WORKLOADS.operator && container !== WORKLOADS.operator;
  const setting = isMigration ? 'operator.migrationResources' : resourcesSetting(component);
  return `Raise ${setting}.memory${IMAGES[container] === 'mysql' ? ', or mysql.burstMemoryMiB for large transactions' : ''}.`;
}

function outOfMemory(pod: Pod): Trouble | undefined {
  const container = containersOf(pod).find(wasOomKilled);
  if (container === undefined) return undefined;
  const { name, ready, restartCount } = container;
  const limit = [...(pod.spec.initContainers ?? []), ...pod.spec.containers].find(
    (one) => one.name === name,
  )?.resources?.limits?.['memory'];
  return trouble(
    `oom ${name} ${ready}`,
    `The container ${name} was OOM-killed, with a memory limit of ${limit ?? 'none'}. Restarts: ${restartCount}.`,
    memoryRemedy(componentOf(pod), name),
    ready ? warning : error,
  );
}

function crashing(pod: Pod, { logs }: Evidence): Trouble | undefined {
  const [container] = failingContainers(pod);
  if (container === undefined) return undefined;
  const { name, restartCount, state } = container;
  const exit = lastExitOf(container);
  const log = (logs.get(`${nameOf(pod)}/${name}`) ?? '').trim() || (exit?.message ?? '');
  const lines = log.replaceAll(/\s*\n\s*/g, ' | ').slice(-LONGEST_LOG);
  return trouble(
    `crash ${name}`,
    `The container ${name} exited with code ${exit?.exitCode ?? 'unknown'}. Restarts: ${restartCount}.${lines === '' ? '' : ` Its log ends: ${lines}`}`,
    `Fix the error in its log: ${kubectlFor(pod)} logs ${nameOf(pod)} -c ${name}${state?.running === undefined ? '' : ' --previous'}`,
  );
}

function notReady(pod: Pod, { events }: Evidence): Trouble | undefined {
  if (has(pod, 'Ready')) return undefined;
  const describe = `${kubectlFor(pod)} describe pod ${nameOf(pod)}`;
  const waiting = containersOf(pod).find(({ state }) => state?.waiting?.message !== undefined);
  const isStarted = containersOf(pod).some(({ state }) => state?.running !== undefined);
  // A started pod has mounted its volumes, so older events about mounts no longer apply.
  const event = lastEvent(events, pod, ({ reason }) =>
    isStarted ? reason === 'Unhealthy' || reason === 'NodeNotReady' : reason !== 'FailedScheduling',
  );
  const reason = waiting?.state?.waiting?.message ?? event?.message;
  const state = isStarted ? 'Not ready' : 'Not started';
  return trouble(
    state,
    sentence(reason === undefined ? state : `${state}: ${reason}`),
    `Wait if it is new, and fix the other findings first. Otherwise run ${describe}`,
  );
}

function troubleOf(pod: Pod, evidence: Evidence): Trouble | undefined {
  if (isEnding(pod)) {
    const remedy =
      'Wait for it. If its node is lost, see "Replace a lost node" in docs/guides/kubernetes.md.';
    return trouble(
      'terminating',
      `Terminating on the node ${pod.spec.nodeName ?? '-'}.`,
      remedy,
      warning,
    );
  }
  const oom = outOfMemory(pod);
  return (
    unscheduled(pod) ??
    unpulled(pod, evidence) ??
    (oom?.finding.result === 'error' ? oom : undefined) ??
    crashing(pod, evidence) ??
    notReady(pod, evidence) ??
    oom
  );
}

/**
 * Checks all pods. Pods of one workload with the same problem share a finding, which has the first
 * pod's details.
 */
export function checkPods(all: readonly Pod[], evidence: Evidence): readonly Finding[] {
  const pods = all.filter((pod) => !isOver(pod));
  const troubled = pods.flatMap((pod) => {
    const found = troubleOf(pod, evidence);
    return found === undefined ? [] : [{ pod, ...found }];
  });
  const groups = Map.groupBy(troubled, ({ pod, kind }) => `${componentOf(pod)} ${kind}`);
  const problems = [...groups.values()].flatMap((group) =>
    group.slice(0, 1).map(({ finding }) => ({
      ...finding,
      cause: `${listed(group.map(({ pod }) => nameOf(pod)))}: ${finding.cause}`,
    })),
  );
  if (pods.length === 0)
    return [error('pods', 'There are no pods.', 'Fix the findings about the workloads.')];
  return orOk(problems, 'pods', `All ${pods.length} pods are ready.`);
}
