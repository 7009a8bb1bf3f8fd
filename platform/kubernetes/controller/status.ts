import { isDeepStrictEqual } from 'node:util';
import { COUNTS, LABELS, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { forPlugin } from '../../../common/errors/hints.ts';
import { quorum } from '../../../common/mysql/members.ts';
import { SAME_SITE_NOTE } from '../../status/health.ts';
import type { Primaries } from './events.ts';
import type { Health, ShardHealth } from './health.ts';
import { hasBuiltInBackups, podsIn, readyPods, statefulSetIn, type Live } from './live.ts';
import type { Condition, Obstacle, Resource, Status } from './resource.ts';
import { podProblem } from './rollout.ts';

/* Derives a resource's status. Pure. docs/guides/helm.md lists the conditions. */

/** A condition's status, reason and message. */
type Verdict = readonly [holds: boolean, reason: string, message?: string];

const MESSAGE_LENGTH = 2000;

/** A primary serves without an operator too, and its label then tells which member it is. */
function primaryOf({ namespace, operator }: ShardHealth, live: Live): string | undefined {
  if (operator !== null) return operator.primary ?? undefined;
  return readyPods(live, WORKLOADS.mysql, namespace).find(
    ({ metadata }) => metadata.labels?.[LABELS.role] === 'primary',
  )?.metadata.name;
}

function available(live: Live, { shards }: Health): Verdict {
  const isStandby = shards[0]?.operator?.decision?.kind === 'standby';
  if (isStandby && readyPods(live, WORKLOADS.mysql).length < quorum(COUNTS.mysql))
    return [false, 'NoStandby', 'Too few members follow the other site'];
  const down = shards.find((shard) => !isStandby && primaryOf(shard, live) === undefined);
  if (down !== undefined) return [false, 'NoPrimary', `There is no primary in ${down.namespace}`];
  const gateways = statefulSetIn(live, live.namespace, WORKLOADS.gateway)?.spec.replicas;
  return gateways === 0 || readyPods(live, WORKLOADS.gateway).length > 0
    ? [true, isStandby ? 'Standby' : 'Serving']
    : [false, 'NoGateway', 'No gateway is ready'];
}

function operatorProblem({ operator }: ShardHealth): string | undefined {
  if (operator === null) return 'the operator does not respond';
  if (operator.paused) return 'the operator is paused';
  const { situation = 'starting', reason, remedy } = operator.decision ?? {};
  if (situation !== 'healthy')
    return [`MySQL is ${situation}`, reason, remedy].filter(Boolean).join(': ');
  const [impaired] = operator.impairedPods ?? [];
  return impaired && `${impaired.name} fails its self-test`;
}

function backupProblem({ backup }: ShardHealth): string | undefined {
  if (backup === null || backup === undefined) return 'the backup pod does not respond';
  if (!backup.reachesMysql) return 'the backup pod reaches no MySQL member';
  if (backup.problem !== null) return backup.problem;
  if (backup.provenAt === null) return 'no full backup has been verified yet';
  const isInGap = backup.gaps.some(({ to }) => to === null);
  return isInGap
    ? 'the latest writes cannot be restored until a full backup is verified'
    : undefined;
}

const problemsOf = (
  { shards }: Health,
  problemOf: (shard: ShardHealth) => string | undefined,
): string =>
  shards
    .flatMap((shard) => {
      const problem = problemOf(shard);
      return problem === undefined
        ? []
        : [`In ${shard.namespace}, ${forPlugin(problem, shard.namespace)}`];
    })
    .join('\n');

function degraded(health: Health): Verdict {
  const problems = problemsOf(health, operatorProblem);
  return problems === '' ? [false, 'Healthy'] : [true, 'Unhealthy', problems];
}

function backupsCurrent(live: Live, health: Health): Verdict {
  if (health.shards.every(({ backup }) => backup === undefined))
    return [false, 'NotConfigured', 'backup.enabled is false'];
  const problems = problemsOf(health, backupProblem);
  if (problems === '') return [true, 'Current', hasBuiltInBackups(live) ? SAME_SITE_NOTE : ''];
  const causes = podsIn(live, WORKLOADS.backup).flatMap((pod) => podProblem(pod) ?? []);
  return [false, 'NotCurrent', [problems, ...causes].join('\n')];
}

function lastBackup({ shards }: Health): Pick<Status, 'lastBackup'> {
  const [oldest = ''] = shards.map(({ backup }) => backup?.copiedAt ?? '').toSorted();
  return oldest === '' ? {} : { lastBackup: oldest };
}

function restorable({ shards }: Health): Pick<Status, 'restorable'> {
  const starts = shards.map(({ backup }) => backup?.restorableFrom ?? '').toSorted();
  const [until = ''] = shards.map(({ backup }) => backup?.restorableUntil ?? '').toSorted();
  const from = starts.at(-1) ?? '';
  return from === '' || starts.includes('') || until < from ? {} : { restorable: { from, until } };
}

/** Whether the only difference is a later end of the restorable range, so that `last` is still true. */
export function onlyExtendsRange(last: Partial<Status>, next: Status): boolean {
  if (last.restorable === undefined || next.restorable === undefined) return false;
  const { until } = last.restorable;
  return (
    until < next.restorable.until &&
    isDeepStrictEqual(last, { ...next, restorable: { ...next.restorable, until } })
  );
}

export interface Findings {
  readonly live: Live;
  readonly health: Health;
  /** Undefined if the spec is in effect, and rolled out. */
  readonly obstacle: Obstacle | undefined;
}

export const primariesOf = ({ live, health }: Findings): Primaries =>
  new Map(
    health.shards.flatMap((shard) => {
      const primary = primaryOf(shard, live);
      return primary === undefined ? [] : [[shard.namespace, primary] as const];
    }),
  );

/** @param now the time of the conditions that change, in RFC 3339 */
export function statusOf(
  resource: Resource,
  { live, health, obstacle }: Findings,
  now: string,
): Status {
  const observedGeneration = resource.metadata.generation;
  const serving = available(live, health);
  const isHindered = (kind: Obstacle['kind']): Verdict =>
    obstacle?.kind === kind ? [true, obstacle.reason, obstacle.message] : [false, 'None'];
  const verdicts: Readonly<Record<string, Verdict>> = {
    Ready: obstacle === undefined ? serving : [false, obstacle.reason, obstacle.message],
    Available: serving,
    Reconciling: isHindered('waiting'),
    Stalled: isHindered('refused'),
    Degraded: degraded(health),
    BackupsCurrent: backupsCurrent(live, health),
  };
  const conditions = Object.entries(verdicts).map(
    ([type, [holds, reason, text = '']]): Condition => {
      const status = holds ? 'True' : 'False';
      const last = resource.status?.conditions?.find(
        (one) => one.type === type && one.status === status,
      );
      const lastTransitionTime = last?.lastTransitionTime ?? now;
      const message = text.slice(0, MESSAGE_LENGTH);
      return { type, status, reason, message, observedGeneration, lastTransitionTime };
    },
  );
  const primary = health.shards[0] && primaryOf(health.shards[0], live);
  return {
    observedGeneration,
    conditions,
    ...(primary !== undefined && { primary }),
    members: `${readyPods(live, WORKLOADS.mysql).length}/${health.shards.length * COUNTS.mysql}`,
    ...lastBackup(health),
    ...restorable(health),
  };
}
