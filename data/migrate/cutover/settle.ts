import { closeSide, openSide } from '../access/access.ts';
import { CURSOR } from '../cursor.ts';
import { Unavailable } from '../errors.ts';
import type { MigrationPosition } from '../position.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import { rolesIn, type Migration } from '../state.ts';
import { beginPeriod, endPeriod } from './audit.ts';
import { accessOf, record, seizeApplyLock, type Control, type Row } from './control-lock.ts';
import { fence, unfence, writableOf } from './fence.ts';

/**
 * Returns the server (`source` or `cluster`) that must be reachable to run the next stage of an
 * unfinished cutover.
 */
export const sideToSettle = ({ phase, cutover }: Migration): Server['kind'] =>
  rolesIn(phase)[cutover?.stage === 'retiring' ? 'destination' : 'origin'];

/**
 * Aborts an unfinished cutover that was not committed, or advances a committed one to its next
 * stage.
 */
export async function settle(control: Control, last: Row): Promise<Row> {
  const { cutover, phase, source } = last.value;
  if (cutover === undefined) return last;
  const session = control[sideToSettle(last.value)];
  if (session === undefined)
    throw new Unavailable(
      `The source ${source} is unreachable, rejects the login, or is stuck in a statement`,
    );
  // The migration's state row, just read, may be stale: an earlier update may still await a
  // semisync acknowledgment, and reads do not see such an update. So write the row back unchanged,
  // with a compare-and-set. Either this write fails, or the earlier update can no longer take
  // effect.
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
 * After a cutover, makes the databases on the old server READ ONLY again if they have become
 * writable. That can happen if the old server fails over to a replica that never received the READ
 * ONLY setting.
 */
export async function keepFenced(
  { cluster }: Control,
  old: MigrationSession,
  row: Row,
): Promise<Row> {
  const writable = await writableOf(old, row.value.databases);
  // Leave the old server writable if it is receiving the new server's changes (`--way-back`), which
  // a stored replication position (CURSOR) indicates. In that case, account locks keep applications
  // from writing to the old server.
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
  // Stop replication into this server before letting applications in. To apply a change here, a
  // migration process needs a lock (the apply lock) and the stored replication position (CURSOR).
  // Seizing the lock and clearing the position stops even a frozen process that resumes much later.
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
    // To allow a return to the old server (`--way-back`), the new server's changes must replicate
    // to the old one. READ ONLY would block those changes, so lift it. First lock the application
    // accounts on the old server, to keep applications from writing there.
    await closeSide(accessOf(control, row.value), session.server.kind, control.signal);
    await beginPeriod(control.cluster, session);
    await CURSOR.reset(session, { position: equalAt });
    await unfence(session, databases);
  }
  return await record(control.cluster, row, { cutover: undefined });
}
