import { Problem } from '../../../common/errors/problem.ts';
import type { Observation, Unit } from '../installation.ts';
import { wait, type Decision } from '../operation.ts';
import { nextRestart } from '../rolling-restart.ts';
import type { ObservedShard, ObservedShards } from './adapter.ts';

/**
 * Adding a shard fails once the shard's first backup has kept failing for this long. A running
 * backup attempt is allowed to finish.
 */
const BACKUP_PROBLEM_MS = 30_000;

export interface ShardsRequest {
  readonly kind: 'shards';
  readonly count: number;
}

export interface Observed extends ObservedShards {
  /**
   * The installation's health. It is observed only while some processes must still be restarted to
   * learn of the new shards.
   */
  readonly health?: Observation | undefined;
}

export type ShardsAction = { readonly reason: string } & (
  | { readonly kind: 'start' | 'prepare'; readonly shard: number }
  | { readonly kind: 'restart'; readonly unit: Unit }
  | { readonly kind: 'publish' | 'join' }
);

/**
 * Checks that the requested number of shards is at least the installed number.
 * @throws Problem when the count would remove a shard
 */
export function checkGrowth(count: number, installed: number): void {
  if (count >= installed) return;
  throw new Problem(
    `shards=${count} is refused: this installation has ${installed} shards. Rows are never moved between shards, so none can be removed.`,
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * Decides the next step of adding shards. A shard receives rows only after it has a verified backup
 * and every client is configured for it.
 */
export function next({ count }: ShardsRequest, observed: Observed): Decision<ShardsAction> {
  const { isJoined, shards, isPublished, outdated, rollout, health } = observed;
  if (isJoined) return { kind: 'done', reason: `All ${count} shards are in use.` };
  const step = provision(shards) ?? firstBackup(shards);
  if (step !== undefined) return step;
  if (!isPublished) return { kind: 'publish', reason: `giving the clients ${count} shards` };
  const restart = nextRestart(outdated, health ?? { operator: null, processes: [] });
  if (restart !== undefined) return restart.kind === 'switch over' ? wait(restart.reason) : restart;
  if (rollout !== undefined) return wait(rollout);
  return { kind: 'join', reason: `announcing ${count} shards` };
}

function provision(shards: readonly ObservedShard[]): Decision<ShardsAction> | undefined {
  const shard = shards.findIndex(
    ({ state, pending }) => state !== 'prepared' || pending !== undefined,
  );
  if (shard < 0) return undefined;
  const absent = shards.findIndex(({ state }) => state === 'absent');
  // Start new shards only after the schema migration of shard 0 has succeeded. A failure of that
  // migration then leaves no half-installed shard behind.
  if (shard > 0 && absent > 0)
    return { kind: 'start', shard: absent, reason: `starting shard ${absent}` };
  const pending = shards[shard]?.pending;
  if (pending !== undefined) return wait(pending);
  return { kind: 'prepare', shard, reason: `migrating the schema of shard ${shard}` };
}

function firstBackup(shards: readonly ObservedShard[]): Decision<never> | undefined {
  const shard = shards.findIndex(({ backup }) => backup !== undefined);
  if (shard < 0) return undefined;
  const { problem = null, failingMs = 0, isRunning } = shards[shard]?.backup ?? {};
  const why = problem === null ? '' : ` (${problem})`;
  if (isRunning || failingMs <= BACKUP_PROBLEM_MS)
    return wait(`waiting for the first verified backup of shard ${shard}${why}`);
  const reason =
    `Adding shard ${shard} is incomplete, because its first backup fails${why}. ` +
    `See npx holdfast --shard ${shard} logs backup, then run npx holdfast scale shards=${shards.length}.`;
  return { kind: 'failed', reason, code: 'BACKUP_FAILED' };
}
