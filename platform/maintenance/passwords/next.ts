import { whyNotHealthy, whyNotWithOtherSite } from '../health.ts';
import type { Observation, Unit } from '../installation.ts';
import { wait, type Decision } from '../operation.ts';
import type { Request } from '../record.ts';
import { nextRestart, type RestartAction } from '../rolling-restart.ts';
import type { SwitchoverCheckpoint } from '../switchover.ts';
import type { Rotation } from './secrets.ts';

export interface Checkpoint extends SwitchoverCheckpoint {
  /** The shard whose passwords are being rotated. Shards are processed in order. */
  readonly shard: number;
  /**
   * The progress on the current shard: the `kind` of each completed action, and the name of each
   * restarted client.
   */
  readonly completed: readonly string[];
}

export interface Observed extends Checkpoint {
  readonly shardCount: number;
  /** Whether any shard is in the middle of a MySQL upgrade. */
  readonly isUpgrading: boolean;
  readonly rotation: Rotation;
  readonly clients: readonly Unit[];
  readonly status: Observation;
}

const REASONS = {
  generate: 'generating new passwords',
  resume: 'resuming an interrupted password rotation',
  add: 'adding the new passwords to MySQL and Redis; the old ones remain valid',
  publish: 'restarting the processes that use a password, one at a time, and updating the gateways',
  'switch over': 'switching over to another primary',
  revoke: 'revoking the old passwords',
  'clean up': 'ending the rotation',
  'next shard': 'continuing with the next shard',
} as const;

export type PasswordAction =
  | RestartAction
  | { readonly kind: keyof typeof REASONS; readonly reason: string };

const action = (kind: keyof typeof REASONS): PasswordAction => ({ kind, reason: REASONS[kind] });

/**
 * Decides the next step of a password rotation. The servers start to accept the new passwords
 * before clients receive them, and accept the old passwords until every client has switched. The
 * stored passwords therefore work even if the rotation stops midway.
 */
export function next(_: Request, observed: Observed): Decision<PasswordAction> {
  const { shard, isUpgrading } = observed;
  if (isUpgrading) {
    const reason =
      'Cannot change the passwords during an upgrade of MySQL: the switchover could pass its ' +
      'point of no return. Finish it with npx holdfast upgrade-mysql, or add --rollback to undo it.';
    return { kind: 'failed', reason, code: 'OPERATION_REFUSED' };
  }
  const decision = nextOnShard(observed);
  if (shard === 0 || decision.kind === 'done') return decision;
  return { ...decision, reason: `shard ${shard}: ${decision.reason}` };
}

function nextOnShard(observed: Observed): Decision<PasswordAction> {
  const { shard, shardCount, rotation, completed, clients, status } = observed;
  if (completed.includes('revoke')) {
    if (rotation !== 'none') return action('clean up');
    if (shard + 1 < shardCount) return action('next shard');
    return { kind: 'done', reason: 'All passwords were changed.' };
  }
  if (rotation === 'none') {
    const refused = whyNotWithOtherSite(status.operator);
    if (refused !== undefined)
      return { kind: 'failed', reason: refused, code: 'OPERATION_REFUSED' };
    if (completed.length === 0) return action('generate');
    const reason =
      'Another process has replaced the stored passwords during the rotation. Check npx holdfast status, then run the command again.';
    return { kind: 'failed', reason, code: 'PASSWORD_ROTATION_FAILED' };
  }
  if (completed.length === 0) return action('resume');
  const pending = clients.filter(({ name }) => !completed.includes(name));
  const restart = rotation === 'published' ? nextRestart(pending, status) : undefined;
  if (restart !== undefined) return restart;
  const unhealthy = whyNotHealthy(status.operator);
  if (unhealthy !== undefined) return wait(unhealthy);
  if (rotation === 'generated') return action(completed.includes('add') ? 'publish' : 'add');
  // Switch over before revoking the old passwords, because a replica gets the new replication
  // password only when it is pointed at a new primary.
  return action(completed.includes('switch over') ? 'revoke' : 'switch over');
}
