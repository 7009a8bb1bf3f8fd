import type { Case } from '../rounds.ts';
import { SLOW_SYNC_MS } from '../servers/slow-disk.ts';

/** Shortens the runs of a case that has few clients and so reaches its steady state immediately. */
export const shortened = (full: Case): Case => ({
  ...full,
  says: `${full.says}; runs last 2/3 of --seconds`,
  run: (context) => full.run({ ...context, seconds: Math.ceil((context.seconds * 2) / 3) }),
});

/** Derives the case `NAME-slow-disk`, in which every server's syncs are delayed. */
export const onSlowDisk = (local: Case): Case => ({
  ...local,
  name: `${local.name}-slow-disk`,
  says: `${local.says}; ${SLOW_SYNC_MS} ms added to each sync`,
  notInProduction: 'it sets its own disk latency',
  hasSlowDisk: true,
});
