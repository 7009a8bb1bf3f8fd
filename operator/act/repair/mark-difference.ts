import { writeMark } from '../../../common/mysql/unlogged-mark.ts';
import { isEquivalent } from '../../decide/repair/unlogged.ts';
import { printable } from '../../diagnose/text.ts';
import { controlOf, type Context } from '../context.ts';
import { holdIfNeeded } from './hold.ts';

export interface Difference {
  readonly member: string;
  readonly primary: string;
  /** The quoted and qualified name of the table. */
  readonly table: string;
  /** Whether both members still have the roles in which they were compared. */
  readonly isCurrent: () => boolean;
}

/**
 * Takes a replica whose rows differ from the primary's out of service, and marks it durably, so that
 * the control loop re-seeds it. It acknowledges commits and counts toward the quorum until then.
 * @returns false if unlogged data explains the difference. An administrator then decides
 */
export async function markDifference(context: Context, difference: Difference): Promise<boolean> {
  const { member, primary, table, isCurrent } = difference;
  const own = await holdIfNeeded(context, member);
  const theirs = await holdIfNeeded(context, primary);
  if (!isEquivalent(own, theirs)) return false;
  const guard = (): void => {
    if (!isCurrent()) throw new Error('the cluster has changed');
  };
  const control = controlOf(context, member).guardedBy(guard);
  const cause = `its rows of ${table.replaceAll('`', '')} differ from those of ${primary}`;
  await writeMark(control, { ...own.mark, state: 'differs', origin: own.serverUuid, cause });
  context.tally.difference();
  context.journal.warn(
    'DATA_DIFFERS',
    `${member} differs from the primary ${primary} in the rows of ${printable(table)}. ` +
      'It serves no reads until it is re-seeded',
  );
  await control.run('SET GLOBAL offline_mode = ON');
  const differedAt = new Date().toISOString();
  const noted = { ...theirs.mark, origin: theirs.serverUuid, differedAt };
  await writeMark(controlOf(context, primary).guardedBy(guard), noted);
  await context.watch.refresh([member]);
  return true;
}
