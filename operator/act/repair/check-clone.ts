import { whyCloneFails } from '../../mysql/clone.ts';
import { readFreeBytes, readTablespaces, readVolume } from '../../mysql/status/disk-space.ts';
import { controlOf, type Context } from '../context.ts';
import { shedBinlogs } from './shed-binlogs.ts';

const MIB = 2 ** 20;
/** Extra disk space for the cloned redo log and the first relay and binary logs. */
const SPARE_BYTES = 128 * MIB;

/** Explains why cloning the donor onto the member would fail; undefined if all checks pass. */
export const whyNotClone = async (
  context: Context,
  member: string,
  donor: string,
): Promise<string | undefined> =>
  (await whyNoRoom(context, member, donor)) ??
  (await whyCloneFails(controlOf(context, member), controlOf(context, donor).address));

/**
 * Explains why the donor's data would not fit on the member's disk; undefined if it fits. CLONE
 * itself checks this only after it has dropped the member's data.
 */
async function whyNoRoom(
  context: Context,
  member: string,
  donor: string,
): Promise<string | undefined> {
  const recipient = controlOf(context, member);
  const free = await makeRoom(context, member);
  const { total } = await controlOf(context, donor).inOwnSession(readTablespaces);
  if (free >= total + SPARE_BYTES) return undefined;
  const { user } = await recipient.inOwnSession(readTablespaces);
  const missing = Math.max(0, total - user) + SPARE_BYTES - free;
  if (missing <= 0) return undefined;
  return (
    `its disk lacks ${Math.ceil(missing / MIB)} MiB for a clone of ${donor}. ` +
    'Free space on its volume, or enlarge it'
  );
}

/** Purges the binary logs that a short volume cannot keep. @returns the free space afterward */
async function makeRoom(context: Context, member: string): Promise<number> {
  const { platform } = context;
  const recipient = controlOf(context, member);
  const { free, space } = await recipient.inOwnSession((session) => readVolume(session, platform));
  if (space === undefined || !(await shedBinlogs(context, member, space))) return free;
  return recipient.inOwnSession((session) => readFreeBytes(session, platform));
}
