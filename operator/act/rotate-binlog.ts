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
 * A source finds a new replica's position by reading a binary log from its beginning, and the epoch
 * row waits for that. After a rotation, a follower with every transaction begins in an empty log.
 */
export async function rotateLongBinlog(
  context: Context,
  { name, status, followers }: Promotion,
): Promise<void> {
  // A rotation waits for all commits in flight, and those of an old primary may hang.
  if (needsDemotion(status) || !hasAppliedAll(status)) return;
  // A rotation also purges expired logs, which a lagging replica could still need.
  if (!followers.every((one) => contains(everything(one), status.executed))) return;
  const control = controlOf(context, name);
  const [log] = await control.run('SHOW BINARY LOG STATUS');
  if (Number(log?.['Position']) < LONG_BYTES) return;
  await control.run('FLUSH LOCAL BINARY LOGS', ROTATE_MS).catch((error: unknown) => {
    // If MySQL refuses, the promotion only takes longer.
    if (errnoOf(error) === undefined) throw error;
  });
}
