import type { Operation } from '../operation.ts';
import { next, type Observed, type ShardsAction, type ShardsRequest } from './next.ts';

/** The timeout is long because a shard's first start may pull images and provision volumes. */
const TIMEOUT_MS = 600_000;

/**
 * The operation that adds shards. It derives each step from the observed state alone, so it can
 * also finish an addition that was interrupted.
 */
export const addShards: Operation<ShardsRequest, Observed, ShardsAction> = {
  timeoutMs: TIMEOUT_MS,
  next,

  async observe({ installation, desired }) {
    const observed = await installation.shards.observe(desired.count);
    const health = observed.outdated.length > 0 ? await installation.observe() : undefined;
    return { ...observed, health };
  },

  async act(action, { installation, id, desired: { count }, report }) {
    const { shards } = installation;
    if ('shard' in action) await shards.provision?.[action.kind](action.shard, report);
    else if (action.kind === 'restart') await installation.restart(action.unit, id);
    else if (action.kind === 'publish') shards.provision?.publish(count);
    else await shards.join(count, report);
  },

  /**
   * Requests this operation when the manifests declare additional shards. The request is made only
   * once those shards are ready for use, so that a shard that cannot start does not block other
   * maintenance.
   */
  async discover({ shards }, last, keepPolling) {
    const request = { kind: 'shards', count: shards.declared ?? 1 } as const;
    if (request.count === 1) return undefined;
    // Do not retry a failed attempt until 2 × TIMEOUT_MS after that attempt began, so that other
    // maintenance operations get time to run.
    const hasFailed =
      last?.request.kind === 'shards' && last.outcome?.kind === 'failed' && last.step !== null;
    const isDelayed = hasFailed && Date.now() - Date.parse(last.requestedAt) < 2 * TIMEOUT_MS;
    const kind = isDelayed ? 'wait' : next(request, await shards.observe(request.count)).kind;
    if (kind !== 'done') keepPolling();
    return kind === 'join' ? request : undefined;
  },
};
