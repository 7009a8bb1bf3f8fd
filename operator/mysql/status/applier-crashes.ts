import { count, type GtidSet } from '../../../common/gtid/set.ts';
import type { Applier, MemberStatus } from '../../decide/observation.ts';
import type { RawStatus } from './raw-status.ts';

/*
 * Detects a transaction that crashes mysqld whenever it is applied. A crash leaves no applier error,
 * so the operator counts its starts of a restarted member's applier at one position. The count is
 * stored in SOURCE_SSL_CIPHER of the `epoch` channel, and is void once the member applies anything.
 */

/** After this many starts that ended with the exit of mysqld, the applier is left stopped. */
export const MAX_CRASHES = 2;
/**
 * The limit in a failover. A kill looks like a crash, and the relay log may now hold the last copy
 * of a write, so the applier gets more attempts.
 */
export const MAX_CRASHES_IN_FAILOVER = 4;

const APPLIER_CRASHES = 'mysqld exited each time that it tried to apply the next transaction';

/** Includes the server UUID, because CLONE copies the donor's record. */
const positionOf = (serverUuid: string, executed: GtidSet): string =>
  `${serverUuid}/${count(executed)}`;

/** Adds the count to a stopped applier's status, and reports too many crashes as its error. */
export function withCrashes(
  applier: Applier,
  { promise, serverUuid }: RawStatus,
  { executed, wroteSinceStart }: Pick<MemberStatus, 'executed' | 'wroteSinceStart'>,
): Applier {
  if (applier.running) return applier;
  const [recorded, position] = (promise?.starts ?? '').split('@');
  if (position !== positionOf(serverUuid, executed)) return applier;
  const starts = Number(recorded);
  // The applier has run since mysqld started, so its last start did not end in a crash.
  if (wroteSinceStart || applier.error !== '' || starts < MAX_CRASHES)
    return { ...applier, starts };
  return { ...applier, starts, error: APPLIER_CRASHES, isCrashing: true };
}

interface Control {
  readonly recordWrites: () => Promise<void>;
  readonly writePromise: (setting: string) => Promise<void>;
}

/** Counts a start of the applier. Call it before the first start since mysqld's own. */
export async function countStart(control: Control, status: MemberStatus): Promise<void> {
  const { applier, serverUuid, executed } = status;
  // In this order, no poll takes the start for a crash.
  await control.recordWrites();
  const starts = (applier.starts ?? 0) + 1;
  await control.writePromise(`SOURCE_SSL_CIPHER = '${starts}@${positionOf(serverUuid, executed)}'`);
}

/** Clears the count, because the last start did not end in a crash. */
export const clearStarts = (control: Control): Promise<void> =>
  control.writePromise("SOURCE_SSL_CIPHER = ''");

/** Precedes a start of the applier. Only the first one after a restart of mysqld counts. */
export async function prepareStart(control: Control, status: MemberStatus): Promise<void> {
  if (!status.wroteSinceStart) return countStart(control, status);
  await control.recordWrites();
  if (status.applier.starts !== undefined) await clearStarts(control);
}
