import { whyNotHealthy, whyNotWarm } from '../health.ts';
import type { Observation } from '../installation.ts';
import { wait, type Decision } from '../operation.ts';
import type { Outcome } from '../record.ts';
import { pausedMember, resumeCommand, whyPaused } from './refusal.ts';

/** The operation that ends a pause's hold on Kubernetes rollouts. */
export const ROLLOUT_RELEASE = 'rollout-release';

export interface PauseRequest {
  readonly kind: 'pause';
  readonly shard: number;
  readonly member: string;
}

export interface Observed {
  readonly status: Observation;
  readonly isUpgrading: boolean;
  /** Whether an unhealthy cluster is still given time, instead of causing a refusal. */
  readonly mayWait: boolean;
  readonly isStopped?: boolean | undefined;
}

export interface PauseAction {
  readonly kind: 'switch over' | 'stop';
  readonly reason: string;
}

/** Decides the next step of taking a member out. Only a replica is stopped, and only one at a time. */
export function next({ member }: PauseRequest, observed: Observed): Decision<PauseAction> {
  const { status, isUpgrading, mayWait, isStopped } = observed;
  const { operator, processes } = status;
  const refuse = (reason: string): Outcome => ({
    kind: 'failed',
    reason: `Cannot pause ${member}: ${reason}`,
    code: 'OPERATION_REFUSED',
  });
  if (isStopped === true || pausedMember(processes) === member)
    return {
      kind: 'done',
      reason: `${member} is paused. If another member fails now, writes stop. Bring it back with ${resumeCommand(member)}`,
    };
  const other = whyPaused(processes);
  if (other !== undefined) return refuse(other);
  if (isUpgrading)
    return refuse('an upgrade of MySQL is unfinished. Finish it with npx holdfast upgrade-mysql');
  if (operator?.paused === true)
    return refuse('the operator is paused. Run npx holdfast resume first.');
  const unhealthy = whyNotHealthy(operator, member);
  if (unhealthy !== undefined)
    return mayWait
      ? wait(unhealthy)
      : refuse(`${unhealthy}. The other two members must be healthy. Check npx holdfast status.`);
  if (operator?.primary !== member)
    return { kind: 'stop', reason: `draining and stopping ${member}` };
  const cold = whyNotWarm(operator);
  if (cold !== undefined) return wait(cold);
  return { kind: 'switch over', reason: `switching the primary over from ${member}` };
}
