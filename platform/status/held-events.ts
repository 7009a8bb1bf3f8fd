import type { OperatorView } from '../../operator/view.ts';
import type { ShardView } from './view.ts';

const WARNING = {
  reason: 'Scheduled events do not run, because a restore has held them.',
  remedy: 'Disable those that must not run, then run npx holdfast resume --events.',
} as const;

/** Returns a warning if any shard's scheduled events are held. */
export const heldEventsWarnings = (
  operator: OperatorView | null,
  shards: readonly ShardView[] = [],
): readonly (typeof WARNING)[] =>
  [operator, ...shards].some((one) => one?.eventsHeld === true) ? [WARNING] : [];
