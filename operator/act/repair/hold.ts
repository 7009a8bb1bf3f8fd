import { abbreviateGtidSet, formatGtidSet, intersection } from '../../../common/gtid/set.ts';
import { writeMark, type UnloggedMark } from '../../../common/mysql/unlogged-mark.ts';
import { remedyFor } from '../../decide/findings.ts';
import { responding, type MemberStatus } from '../../decide/observation.ts';
import { compare } from '../../decide/repair/compare.ts';
import { withoutRewound } from '../../decide/repair/rewind.ts';
import { declaredOnly, isHeld, isProtected, markFor } from '../../decide/repair/unlogged.ts';
import { controlOf, type Context } from '../context.ts';
import { readPrimary } from './read-primary.ts';

/**
 * How long a member's data must disagree with its GTID set before the operator acts on the
 * mismatch, in milliseconds. A brief mismatch is normal, because a commit's rows become visible
 * slightly before the commit's GTID.
 */
const GAP_MS = 200;

interface Pair {
  readonly member: string;
  readonly primary: string;
}

/**
 * Checks whether a member may have data that is in no binary log. If so, marks the member so that a
 * re-seed does not wipe that data.
 * @returns the member's status, including the mark
 */
export async function holdIfNeeded(context: Context, member: string): Promise<MemberStatus> {
  const control = controlOf(context, member);
  await context.locks.of(member).take();
  const { serverUuid, isGivenUp } = await control.status();
  const inspection = await context.watch.inspect(member, serverUuid).catch((error: unknown) => {
    // Ignore the error on a member whose data is already being discarded: an interrupted CLONE may
    // have removed the tables that the inspection reads.
    if (isGivenUp) return undefined;
    throw error;
  });
  const status = await control.status();
  const mark = markFor(status, inspection);
  if (mark === undefined) return status;
  await hold(context, member, mark);
  if (inspection?.bypass?.variable === 'binlog_format') {
    await control.run("SET GLOBAL binlog_format = 'ROW'");
  }
  return { ...status, mark };
}

async function hold(context: Context, member: string, mark: UnloggedMark): Promise<void> {
  const control = controlOf(context, member);
  await writeMark(control, mark);
  if (mark.state === 'none') return;
  const remedy = remedyFor(member, await control.status());
  context.journal.warn(
    'UNLOGGED_DATA',
    `${member} may have data that is in no binary log: ${mark.cause}. ${remedy}`,
  );
}

const heldFor = ({ mark, serverUuid }: MemberStatus, cause: string): UnloggedMark => ({
  ...mark,
  state: 'held',
  origin: serverUuid,
  cause,
});

/**
 * Checks that a re-seed would destroy only data that the primary or a saved binary log also has.
 * @returns why the member must keep its data; undefined if the data can be replaced
 */
export async function whyHold(
  context: Context,
  { member, primary }: Pair,
): Promise<string | undefined> {
  let own = await holdIfNeeded(context, member);
  const theirs = await readPrimary(context, primary);
  const comparison = compare(own, theirs);
  const unsaved =
    comparison.kind === 'errant' &&
    withoutRewound(intersection(comparison.errant, own.purged), own.serverUuid);
  if (unsaved !== false && unsaved.size > 0 && own.mark.state === 'none' && !own.isGivenUp) {
    const mark = heldFor(
      own,
      `no binary log has its errant transactions ${abbreviateGtidSet(unsaved)}`,
    );
    await hold(context, member, mark);
    own = { ...own, mark };
  }
  return isProtected(own, theirs) ? `an administrator must decide: ${own.mark.cause}` : undefined;
}

/** Durably excludes a member from the quorum if its GTID set does not match its data. */
export async function giveUpForGap(context: Context, member: string): Promise<void> {
  await context.clock.sleep(GAP_MS);
  await context.locks.of(member).take();
  await context.watch.refresh([member]);
  const gap = responding(context.watch.known()).find(({ name }) => name === member)?.status.gap;
  if (gap === undefined) return;
  await controlOf(context, member).giveUp();
  context.journal.warn(
    'RESEED_REQUIRED',
    `${member} is excluded from the quorum and will be re-seeded: ${gap}`,
  );
}

/**
 * Copies to a replica the GTIDs that someone manually added to the primary's `gtid_purged`. Without
 * those GTIDs, the replica could never reconnect. The GTIDs may stand for data that is in no binary
 * log, so the primary is also marked, to keep a re-seed from wiping that data.
 */
export async function declareGtids(context: Context, { member, primary }: Pair): Promise<void> {
  const control = controlOf(context, member);
  await context.locks.of(member).take();
  const theirs = await holdIfNeeded(context, primary);
  const declared = declaredOnly(await control.status(), theirs);
  if (declared.size === 0) return;
  if (!isHeld(theirs))
    await hold(context, primary, heldFor(theirs, 'gtid_purged was set manually'));
  await control.run('SET GLOBAL gtid_purged = ?', undefined, [`+${formatGtidSet(declared)}`]);
}

/**
 * Clears the mark that keeps a member from being wiped while it has data that is in no binary log.
 * Called once that data has been copied to all members.
 */
export async function releaseHold(context: Context, member: string): Promise<void> {
  const { mark, serverUuid } = await holdIfNeeded(context, member);
  if (mark.state !== 'keep') return;
  await writeMark(controlOf(context, member), { ...mark, state: 'none', origin: serverUuid });
  if (mark.origin !== serverUuid) return;
  context.journal.note(
    'DATA_KEEP_COMPLETED',
    `The data of ${member} has been copied to all members. Take a full backup now`,
  );
}
