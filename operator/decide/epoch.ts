import { SKIPPED_EPOCHS } from '../../common/names.ts';
import { responding, type EpochRow, type MemberObservation } from './observation.ts';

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
 * Whether an epoch row still waits for its acknowledgment on the member that wrote it. A replica can
 * apply the row before that, but no client can have written in its epoch.
 */
export const isRowPending = ({ epoch, serverUuid }: EpochRow, members: Members): boolean =>
  responding(members).some(
    ({ status }) =>
      status.serverUuid === serverUuid &&
      status.awaitsAcknowledgment &&
      (status.row?.epoch ?? 0) < epoch,
  );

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

/**
 * The epoch of the next promotion after members have lost their data. The records of the latest
 * epochs may be lost too, so many numbers are skipped. Reusing a number would make cached responses
 * and cookies from a lost epoch look current.
 */
export const epochAfterLoss = (members: Members): number => nextEpoch(members) + SKIPPED_EPOCHS;
