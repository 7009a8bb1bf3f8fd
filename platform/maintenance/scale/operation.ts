import type { Operation } from '../operation.ts';
import {
  currentTier,
  next,
  refusedSettings,
  type Checkpoint,
  type Observed,
  type ScaleAction,
  type ScaleRequest,
} from './next.ts';

/**
 * Changes the number of Koa, nginx, Redis, Sentinel and reader processes. It needs no MySQL primary,
 * except to create the account of a local stack's readers.
 */
export const scale: Operation<ScaleRequest, Observed, ScaleAction, Checkpoint> = {
  timeoutMs: 300_000,
  next,

  async observe({ installation: { tiers }, desired, checkpoint }) {
    if (Object.keys(checkpoint).length === 0) await tiers.check(desired.counts);
    const tier = currentTier(desired, checkpoint);
    return { checkpoint, current: tier && (await tiers.observe(tier)) };
  },

  async act(action, { installation: { tiers }, desired, checkpoint, save, report }) {
    const { tier, progress } = action;
    if (action.kind === 'begin' && desired.isSetting === true) {
      // A changed replica count in the settings started this operation. Mark that change as
      // handled, now that the operation is stored. Otherwise, if the count is rejected, the same
      // change would start new operations forever.
      await tiers.settings?.acknowledge(tier, desired.counts[tier] ?? progress.before);
    } else if (action.kind === 'route') {
      await tiers.route?.(tier, report);
    } else if (action.kind === 'set') {
      const expected = [...new Set(checkpoint[tier]?.expected).add(action.count)];
      await save({ [tier]: { ...progress, expected } });
      await tiers.setCount(action, report);
    }
    await save({ [tier]: progress });
  },

  async discover({ tiers }, last) {
    const changed = (await tiers.settings?.changed()) ?? {};
    if (Object.keys(changed).length === 0) return undefined;
    return { kind: 'scale', counts: { ...refusedSettings(last), ...changed }, isSetting: true };
  },
};
