import { closeSide, openSide } from '../access/access.ts';
import { CURSOR } from '../cursor.ts';
import { Unavailable } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import { rolesIn, type Migration } from '../state.ts';
import { beginPeriod, endPeriod } from './audit.ts';
import { accessOf, record, seizeApplyLock, type Control, type Row } from './control.ts';
import { fence, unfence, writableOf } from './fence.ts';

/** The side that the next stage of a cutover changes. */
export const sideToSettle = ({ phase, cutover }: Migration): Server['kind'] =>
  rolesIn(phase)[cutover?.stage === 'retiring' ? 'destination' : 'origin'];

/** Aborts an undecided cutover, or advances a decided one to its next stage. */
export async function settle(control: Control, last: Row): Promise<Row> {
  const { cutover, phase, source } = last.value;
  if (cutover === undefined) return last;
  const session = control[sideToSettle(last.value)];
  if (session === undefined)
    throw new Unavailable(
      `The source ${source} is unreachable, rejects the login, or is stuck in a statement`,
    );
  // The decision may be a commit that is still waiting for an acknowledgment, which reads do not
  // show. This write either fails or prevents that commit from taking effect.
  let row = await record(control.cluster, last, {});
  if (cutover.stage === 'fencing') {
    await unfence(session, cutover.writable);
    await openSide(accessOf(control, row.value), session.server.kind, control.signal);
    return await record(control.cluster, row, { cutover: undefined });
  }
  const old = control[rolesIn(phase).destination];
  if (old !== undefined) row = await keepFenced(control, old, row);
  const next = cutover.stage === 'opening' ? openNewSide : retireOldSide;
  return await next(control, session, row, cutover.equalAt);
}

/**
 * Fences the old side again if necessary. A failover there can lose the fence even after the
 * decision.
 */
export async function keepFenced(
  { cluster }: Control,
  old: MigrationSession,
  row: Row,
): Promise<Row> {
  const writable = await writableOf(old, row.value.databases);
  // If the old side has a cursor, its accounts are locked and it was unfenced on purpose.
  if (writable.length === 0 || (row.value.wayBack && (await CURSOR.read(old)))) return row;
  const broken =
    `The ${old.server.kind} lost its fence after the cutover, and was fenced again. Check its ` +
    'binary log for writes in between, which were not migrated.';
  const marked = await record(cluster, row, { broken });
  await fence(old, writable);
  return marked;
}

export async function openNewSide(
  control: Control,
  session: MigrationSession,
  row: Row,
  equalAt: MigrationPosition,
): Promise<Row> {
  // This stops every follower, even a frozen one that resumes much later, since each change needs
  // the lock and the cursor.
  await seizeApplyLock(session);
  await CURSOR.clear(session);
  await openSide(accessOf(control, row.value), session.server.kind, control.signal);
  return await record(control.cluster, row, { cutover: { stage: 'retiring', equalAt } });
}

async function retireOldSide(
  control: Control,
  session: MigrationSession,
  row: Row,
  equalAt: MigrationPosition,
): Promise<Row> {
  const { phase, wayBack, broken, databases } = row.value;
  await endPeriod(control.cluster, rolesIn(phase).origin, equalAt);
  if (wayBack && broken === undefined) {
    // The fence would also stop the follower, so locked accounts take its place.
    await closeSide(accessOf(control, row.value), session.server.kind, control.signal);
    await beginPeriod(control.cluster, session);
    await CURSOR.reset(session, { position: equalAt });
    await unfence(session, databases);
  }
  return await record(control.cluster, row, { cutover: undefined });
}
