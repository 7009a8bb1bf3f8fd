import type { Store } from '../../common/deployment/store.ts';
import { Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Attempt, Logins } from '../state.ts';
import { takeControl } from './control.ts';
import { unfence } from './fence.ts';

/*
 * The platform's store tells whether a promotion may have been sent. If none has, a reconciler that
 * knows nothing else can reopen the source while the cluster is down.
 */

export const isUndecided = (attempt: Attempt | undefined): attempt is Attempt =>
  attempt?.stage === 'fencing' || attempt?.stage === 'reopening';

/** @param source holds the control lock */
export async function noteAttempt(
  logins: Store<Logins>,
  source: MigrationSession,
  attempt: Attempt,
): Promise<void> {
  for (;;) {
    const { value, version } = await logins.read();
    // The lock is still held, so any write of a successor comes later and fails this one.
    await source.query('DO 0');
    const { attempt: last } = value;
    const isOwn = last?.id === attempt.id && last.stage !== 'deciding';
    const isAllowed = {
      fencing: true,
      deciding: isOwn && last.stage === 'fencing',
      reopening: isOwn,
      reopened: isOwn,
    }[attempt.stage];
    if (!isAllowed) throw new Unavailable('Another reconciler has taken over the cutover');
    if (await logins.write({ ...value, attempt }, version)) return;
  }
}

/** Needs no cluster. */
export async function reopenUndecided(
  logins: Store<Logins>,
  server: Server,
  signal: AbortSignal,
): Promise<void> {
  using source = await takeControl(server, signal);
  const { attempt } = (await logins.read()).value;
  if (!isUndecided(attempt)) return;
  await noteAttempt(logins, source, { ...attempt, stage: 'reopening' });
  await unfence(source, attempt.writable);
  await noteAttempt(logins, source, { ...attempt, stage: 'reopened' });
}
