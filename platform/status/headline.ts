import type { OperatorView } from '../../operator/view.ts';
import { healthProblems, plannedRestart } from './health.ts';
import type { Level, ShardView, StatusView } from './view.ts';

/** The state of an installation in brief. The terminal and the dashboard both show it. */
export interface Headline {
  readonly level: Level;
  /** Keywords only, such as `healthy` or `operator paused, no-primary`. */
  readonly state: string;
  /** Such as `epoch 3, primary mysql-1`. */
  readonly cluster: string;
  /** When the state began, in ISO 8601 format. */
  readonly since?: string;
  /** The cause and the remedy. It can contain names that users chose. */
  readonly detail?: string;
}

/** The operator's situations in which a primary still commits writes. */
const WRITABLE = ['healthy', 'degraded', 'suspected', 'switchover', 'leaving', 'failing'];

function clusterText(operator: OperatorView | null): string {
  if (operator === null) return 'the operator is not responding';
  const { epoch, primary } = operator;
  const without = operator.site?.role === 'standby' ? 'standby site' : 'no primary';
  const who = primary === null ? without : `primary ${primary}`;
  return epoch === null ? who : `epoch ${epoch}, ${who}`;
}

/** The level of a shard, by its summary in the installation's status. */
export function shardLevel({ situation, primary, paused, problems }: ShardView): Level {
  if (situation === null) return 'unknown';
  if (primary === null || !WRITABLE.includes(situation)) return 'critical';
  return situation === 'healthy' && !paused && problems.length === 0 ? 'healthy' : 'degraded';
}

function levelOf(status: StatusView): Level {
  const { operator, shards = [] } = status;
  const problems = healthProblems(status);
  if (problems.some(({ isCritical }) => isCritical)) return 'critical';
  if (shards.some((shard) => shardLevel(shard) === 'critical')) return 'critical';
  if (operator === null) return 'unknown';
  const { situation = operator.situation ?? '', kind } = operator.decision ?? {};
  const lacksPrimary = operator.primary === null && kind !== 'standby';
  if (kind === 'refuse' || lacksPrimary || !WRITABLE.includes(situation)) return 'critical';
  return problems.length === 0 ? 'healthy' : 'degraded';
}

/** The operator's last decision. It is `healthy` only if the other layers are healthy too. */
function stateOf(status: StatusView): Pick<Headline, 'state' | 'since' | 'detail'> {
  const { operator, stopping, shards } = status;
  if (stopping === true) return { state: 'stopping', detail: 'holdfast is shutting down' };
  const updating = plannedRestart(status);
  if (updating !== undefined) {
    const effects = healthProblems(status).map(({ text }) =>
      text.replace(/^MySQL is degraded: /, ''),
    );
    return {
      state: 'updating',
      detail: [`applying new settings to ${updating}`, ...effects].join('; '),
    };
  }
  const subjects = [...new Set(healthProblems(status).map(({ subject }) => subject))].join(', ');
  if (operator === null)
    return {
      state: 'unknown',
      detail: 'without the operator, the roles are unknown, and no failover is possible',
    };
  const { decision, paused } = operator;
  const situation = decision?.situation ?? operator.situation ?? 'starting';
  if (situation === 'healthy' && subjects !== '' && !paused) {
    const mysql = shards === undefined ? 'MySQL' : 'Shard 0';
    return { state: 'degraded', detail: `check ${subjects}. ${mysql} replicates normally` };
  }
  if (decision === undefined || decision === null) return { state: situation };
  const { kind, reason = '', remedy, at } = decision;
  const words = [
    ...(paused ? ['operator paused'] : []),
    situation,
    ...(kind === 'refuse' ? ['refused'] : kind === 'wait' ? ['waiting'] : []),
  ];
  return {
    state: words.join(', '),
    ...(at !== undefined && { since: at }),
    detail: remedy === undefined ? reason : `${reason}. ${remedy}`,
  };
}

export const headlineOf = (status: StatusView): Headline => ({
  level: levelOf(status),
  cluster: clusterText(status.operator),
  ...stateOf(status),
});
