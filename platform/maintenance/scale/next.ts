import type { Counts, Tier } from '../../../common/config/sections/counts.ts';
import { quorumOf } from '../../../common/servers/redis/sentinel-group.ts';
import { wait, type Decision } from '../operation.ts';
import type { OperationRecord } from '../record.ts';
import { surplusOf, whyMisplaced } from './placement.ts';
import type { ObservedTier, Refusal, Replica } from './tiers.ts';

export interface ScaleRequest {
  readonly kind: 'scale';
  readonly counts: Partial<Counts>;
  /** Whether the request comes from changed settings rather than from a command. */
  readonly isSetting?: boolean;
}

/** The checkpointed progress of one tier. */
export interface Progress {
  readonly before: number;
  /**
   * The replica counts that this operation expects the tier to have: one count, or both the old and
   * the new count during a change. Any other count means that something else has scaled the tier.
   */
  readonly expected: readonly number[];
  /** The replica count for which the tier's clients were last updated. */
  readonly routed?: number;
  readonly refusal?: Refusal;
  readonly isFinished?: boolean;
}

export type Checkpoint = Partial<Record<Tier, Progress>>;

export interface Observed {
  readonly checkpoint: Checkpoint;
  /** The state of {@link currentTier}. */
  readonly current: ObservedTier | undefined;
}

export type ScaleAction = {
  readonly tier: Tier;
  readonly reason: string;
  /** The checkpoint to save after the action. */
  readonly progress: Progress;
} & (
  | { readonly kind: 'begin' | 'route' | 'refuse' | 'finish' }
  | { readonly kind: 'set'; readonly count: number; readonly surplus: readonly string[] }
);

/**
 * The order in which tiers are scaled. nginx (edge) precedes Koa (web), because scaling Koa makes
 * keep-alive clients reconnect, which spreads them over the new nginx replicas.
 */
const ORDER: readonly Tier[] = ['edge', 'web', 'redis', 'sentinel', 'reader'];

export const currentTier = ({ counts }: ScaleRequest, checkpoint: Checkpoint): Tier | undefined =>
  ORDER.find((tier) => counts[tier] !== undefined && checkpoint[tier]?.isFinished !== true);

/**
 * Returns the replica counts from the settings that the last scale operation rejected, so that the
 * next request can include them again. One `kubectl apply` can cause two scale operations, and
 * `holdfast status` shows only the last. The second operation would otherwise hide the rejection.
 */
export function refusedSettings(
  last?: Pick<OperationRecord, 'request' | 'checkpoint'>,
): Partial<Counts> {
  if (last?.request.kind !== 'scale') return {};
  const { counts, isSetting = false } = last.request as ScaleRequest;
  const checkpoint: Checkpoint = last.checkpoint;
  const refused = ORDER.filter((tier) => isSetting && checkpoint[tier]?.refusal !== undefined);
  return Object.fromEntries(refused.map((tier) => [tier, counts[tier]]));
}

interface Situation extends ObservedTier {
  readonly tier: Tier;
  readonly wanted: number;
  readonly isSetting: boolean;
  readonly progress: Progress;
}

/** Scales one tier at a time. A rejected tier does not block the others. */
export function next(
  desired: ScaleRequest,
  { checkpoint, current }: Observed,
): Decision<ScaleAction> {
  const tier = currentTier(desired, checkpoint);
  if (tier === undefined || current === undefined) {
    const refusals = ORDER.flatMap((one) => checkpoint[one]?.refusal ?? []);
    if (refusals[0] === undefined) return { kind: 'done', reason: 'Scaled.' };
    const reason = refusals.map((one) => one.reason).join('\n');
    return { kind: 'failed', reason, code: refusals[0].code };
  }
  const { count } = current;
  const wanted = desired.counts[tier] ?? count;
  const progress = checkpoint[tier];
  if (progress === undefined) {
    const reason = `${tier}: scaling from ${count} to ${wanted}`;
    return { kind: 'begin', tier, reason, progress: { before: count, expected: [count] } };
  }
  if (!progress.expected.includes(count)) {
    const reason =
      `Scaling ${tier} to ${wanted} was interrupted: an apply, an autoscaler or another administrator ` +
      `set it to ${count}. Run npx holdfast scale ${tier}=${wanted} to override that.`;
    return { kind: 'failed', reason, code: 'FAILED' };
  }
  const situation = { ...current, tier, wanted, progress, isSetting: desired.isSetting === true };
  if (progress.refusal !== undefined) return restore(situation);
  return refuse(situation) ?? advance(situation);
}

function advance(situation: Situation): Decision<ScaleAction> {
  const { tier, count, wanted, replicas, pending, progress } = situation;
  const ready = replicas.filter(({ state }) => state === 'ready').length;
  const isFirstStep = count === progress.before && count !== wanted;
  if (!isFirstStep && ready < count) return wait(`${tier}: ${ready} of ${count} are ready`);
  if (count < wanted) return set(situation, nextCount(situation));
  const draining = isFirstStep ? undefined : drain(situation);
  if (draining !== undefined) return draining;
  // Before every scale-down step, wait for any unfinished work that the platform reports in
  // `pending`. Even the first step must wait, because the Redis Sentinels may not yet have
  // forgotten the peers that an earlier scale-down removed.
  if (pending !== undefined && ready >= count) return wait(`${tier}: ${pending}`);
  if (count === wanted) return finish(situation);
  const down = remaining(situation).find(({ state }) => state !== 'ready');
  if (down !== undefined) return wait(`${tier}: ${down.name} remains, and is not ready`);
  return set(situation, nextCount(situation));
}

function nextCount({ tier, count, wanted, isSetting, maxSurge = Infinity }: Situation): number {
  // Keep a majority of the Sentinels in each scale-down step. Until a SENTINEL RESET, the remaining
  // Sentinels still count the removed ones as voters, so removing more would make a majority vote
  // impossible.
  if (tier === 'sentinel') return Math.max(wanted, quorumOf(count));
  // If a changed setting caused the request, scale to the final count in one step. Gradual scaling
  // could time out halfway, and a changed setting triggers no second request.
  if (tier !== 'web' || isSetting) return wanted;
  // Scale up gradually, because many starting processes would take CPU from the few that are
  // serving.
  return Math.min(wanted, count + maxSurge, count + Math.max(1, Math.floor(count / 2)));
}

/** The replicas that are known to stay when the tier shrinks. */
const remaining = ({ isOrdered, replicas, wanted }: Situation): readonly Replica[] =>
  isOrdered ? replicas.slice(0, wanted) : [];

function refuse(situation: Situation): ScaleAction | undefined {
  const { tier, count, wanted, replicas, progress } = situation;
  const { before } = progress;
  const misplaced = whyMisplaced(tier, { before, wanted }, situation);
  const added = count > before ? replicas.slice(situation.isOrdered ? before : 0) : [];
  const needed = wanted > before ? added : remaining(situation);
  const cause: Refusal | undefined =
    misplaced === undefined
      ? needed.find(({ failure }) => failure !== undefined)?.failure
      : { reason: misplaced, code: 'OPERATION_REFUSED' };
  if (cause === undefined) return undefined;
  const reason = `${cause.reason} The count stays ${Math.min(before, count)}; npx holdfast scale ${tier}=${wanted} tries again.`;
  const refused = { ...progress, refusal: { ...cause, reason }, isFinished: count === before };
  return { kind: 'refuse', tier, reason: `${tier}: ${wanted} is refused`, progress: refused };
}

function restore(situation: Situation): Decision<ScaleAction> {
  const { tier, count, wanted, replicas, pending, progress } = situation;
  if (count <= progress.before) return drain(situation) ?? finish(situation);
  const step = set(situation, nextCount({ ...situation, wanted: progress.before }));
  // Between scale-down steps, wait for the Sentinels to forget the removed peers. If any Sentinel
  // is not ready, that wait would never end, so take the next step immediately.
  const isReady = replicas.slice(0, count).every(({ state }) => state === 'ready');
  if (tier !== 'sentinel' || count === wanted || !isReady) return step;
  return drain(situation) ?? (pending === undefined ? step : wait(`${tier}: ${pending}`));
}

function set(
  { tier, isOrdered, replicas, progress, ...now }: Situation,
  count: number,
): ScaleAction {
  const surplus = isOrdered || count > now.count ? [] : surplusOf(replicas, count);
  const reason = `${tier}: setting the count to ${count}`;
  return {
    kind: 'set',
    tier,
    count,
    surplus,
    reason,
    progress: { ...progress, expected: [count] },
  };
}

function drain({ tier, count, replicas, progress }: Situation): Decision<ScaleAction> | undefined {
  if (progress.routed !== count) {
    const reason = `${tier}: updating its clients`;
    return { kind: 'route', tier, reason, progress: { ...progress, routed: count } };
  }
  return replicas.length > count ? wait(`${tier}: draining ${replicas.length - count}`) : undefined;
}

const finish = ({ tier, count, progress }: Situation): ScaleAction => ({
  kind: 'finish',
  tier,
  reason: `${tier}: the count is ${count}`,
  progress: { ...progress, isFinished: true },
});
