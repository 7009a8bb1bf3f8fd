import type { EpochRow, MemberObservation } from './observation.ts';

type Members = readonly MemberObservation[];

/** The newest promotion that any member has recorded; undefined before the first one. */
export function highestRow(members: Members): EpochRow | undefined {
  let top: EpochRow | undefined;
  for (const { status } of members) {
    if (status?.row !== undefined && status.row.epoch > (top?.epoch ?? -1)) top = status.row;
  }
  return top;
}

/**
 * The highest epoch that any member has promised (durably recorded ahead of a promotion); 0 when
 * none has.
 */
export const highestPromise = (members: Members): number =>
  Math.max(0, ...members.map(({ status }) => status?.promise?.epoch ?? 0));

/**
 * The epoch number of the next promotion. It is higher than that of every completed or attempted
 * failover, so that no two promotions share one.
 */
export const nextEpoch = (members: Members): number =>
  1 + Math.max(highestRow(members)?.epoch ?? 0, highestPromise(members));

/** How many epoch numbers to skip after data loss: more than the lost data can have used. */
const SKIPPED = 1000;

/**
 * The epoch of the next promotion after members have lost their data. No record of the latest
 * epochs may remain, so their numbers are skipped: cached responses and cookies from a lost epoch
 * must not look current.
 */
export const epochAfterLoss = (members: Members): number => nextEpoch(members) + SKIPPED;
