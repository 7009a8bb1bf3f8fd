import { contains } from '../../common/gtid/set.ts';
import { everything, hasAppliedAll } from '../decide/observation.ts';
import { needsDemotion } from '../decide/roles.ts';
import { errnoOf } from '../mysql/session.ts';
import { controlOf, type Context } from './context.ts';
import type { Promotion } from './promotion.ts';

/** The minimum log size to rotate. Scanning a smaller log is faster than a rotation's syncs. */
const LONG_BYTES = 8 * 2 ** 20;
const ROTATE_MS = 5000;

/**
 * Rotates the new primary's binary log if it is long, to speed up the promotion. MySQL finds a
 * connecting replica's position by scanning a log from its beginning. After a rotation, a caught-up
 * replica starts in an empty log.
 */
export async function rotateLongBinlog(
  context: Context,
  { name, status, followers }: Promotion,
): Promise<void> {
  // Skip the rotation if commits may be in flight: it would wait for them, and those of an old
  // primary may hang.
  if (needsDemotion(status) || !hasAppliedAll(status)) return;
  // Skip the rotation if a replica lags: it also purges expired logs, which that replica could
  // still need.
  if (!followers.every((one) => contains(everything(one), status.executed))) return;
  const control = controlOf(context, name);
  const [log] = await control.run('SHOW BINARY LOG STATUS');
  if (Number(log?.['Position']) < LONG_BYTES) return;
  await control.run('FLUSH LOCAL BINARY LOGS', ROTATE_MS).catch((error: unknown) => {
    // Ignore an SQL error, because without the rotation the promotion only takes longer.
    if (errnoOf(error) === undefined) throw error;
  });
}
