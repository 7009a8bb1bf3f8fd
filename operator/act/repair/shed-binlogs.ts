import { hasOtherCopies, marginOf, type Space } from '../../decide/purge.ts';
import { bytesOf, listBinaryLogs, purgeOldest, readOldest } from '../../mysql/binary-logs.ts';
import { errnoOf, type AdminSession } from '../../mysql/session.ts';
import { PURGE_NEEDS_BYTES } from '../../volumes/purger.ts';
import { controlOf, type Context } from '../context.ts';

/** How long the member takes to delete the purged files' links in `binlogs-kept`, ms. */
const UNLINK_MS = 4000;

/**
 * Purges the binary logs of a member that is about to be re-seeded, if they take much of its volume.
 * The member would otherwise keep them for a week beside its new ones. Files with errant
 * transactions stay.
 * @returns whether any file was purged
 */
export async function shedBinlogs(
  context: Context,
  member: string,
  space: Space,
): Promise<boolean> {
  if (space.free >= space.size / 2 || space.free < PURGE_NEEDS_BYTES) return false;
  const hasPurged = await controlOf(context, member)
    .inOwnSession((session) => purgeCopied(context, session, { member, ...space }))
    .catch((error: unknown) => {
      // The re-seed has its own check for space.
      if (errnoOf(error) === undefined) throw error;
      return false;
    });
  if (hasPurged) await context.clock.sleep(UNLINK_MS);
  return hasPurged;
}

async function purgeCopied(
  { watch }: Context,
  session: AdminSession,
  { member, size, free }: Space & { readonly member: string },
): Promise<boolean> {
  let logs = await listBinaryLogs(session);
  if (free >= 2 * marginOf(size, bytesOf(logs))) return false;
  const listed = logs.length;
  for (let before = Infinity; logs.length < before;) {
    before = logs.length;
    const oldest = await readOldest(session, logs, Infinity);
    const count =
      oldest.findLastIndex(({ through }) => hasOtherCopies(watch.known(), member, through)) + 1;
    if (count > 0) logs = await purgeOldest(session, logs, count);
  }
  return logs.length < listed;
}
