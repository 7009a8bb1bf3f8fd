import { contains } from '../../../common/gtid/set.ts';
import { everything, hasAppliedAll } from '../../decide/observation.ts';
import { needsDemotion } from '../../decide/roles.ts';
import { errnoOf } from '../../mysql/session.ts';
import { controlOf, type Context } from '../context.ts';
import type { Promotion } from '../promotion.ts';

/**
 * The minimum binary log size to rotate. Scanning a smaller log takes less time than the disk syncs
 * of a rotation.
 */
const LONG_BYTES = 8 * 2 ** 20;
const ROTATE_MS = 5000;

/**
 * Rotates the new primary's binary log if the current file is large, so that replicas start
 * replicating sooner. When a replica connects, MySQL scans a file from the beginning to find the
 * replica's position. After a rotation, the file to scan for a caught-up replica is empty.
 */
export async function rotateLongBinlog(
  context: Context,
  { name, status, followers }: Promotion,
): Promise<void> {
  // Skip the rotation if commits might be in flight, because a rotation waits for them. On a former
  // primary, a commit can wait forever for a replica's acknowledgment.
  if (needsDemotion(status) || !hasAppliedAll(status)) return;
  // Skip the rotation if a replica lags. A rotation also purges expired binary logs, which that
  // replica could still need.
  if (!followers.every((one) => contains(everything(one), status.executed))) return;
  const control = controlOf(context, name);
  const [log] = await control.run('SHOW BINARY LOG STATUS');
  if (Number(log?.['Position']) < LONG_BYTES) return;
  await control.run('FLUSH LOCAL BINARY LOGS', ROTATE_MS).catch((error: unknown) => {
    // Ignore an SQL error, because without the rotation the promotion only takes longer.
    if (errnoOf(error) === undefined) throw error;
  });
}
