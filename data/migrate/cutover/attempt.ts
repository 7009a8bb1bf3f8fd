import type { Store } from '../../../common/deployment/store.ts';
import { Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Attempt, Logins } from '../state.ts';
import { takeControl } from './control-lock.ts';
import { unfence } from './fence.ts';

/*
 * A migration's cutover takes effect with one commit on the cluster, which makes the cluster
 * writable in place of the source. This module records, in the platform's secret store, whether
 * that commit might have been sent. If it was certainly not sent, the maintenance reconciler can
 * safely make the source writable again, even while the cluster is down.
 */

export const isUndecided = (attempt: Attempt | undefined): attempt is Attempt =>
  attempt?.stage === 'fencing' || attempt?.stage === 'reopening';

/**
 * Records the stage of a cutover attempt.
 * @param source a session from takeControl(), which holds the lock that excludes other cutovers
 */
export async function noteAttempt(
  logins: Store<Logins>,
  source: MigrationSession,
  attempt: Attempt,
): Promise<void> {
  for (;;) {
    const { value, version } = await logins.read();
    // Ping the session. If it is alive, it still holds the cutover lock, so no other maintenance
    // reconciler took over before `logins.read()`. If one takes over later and updates the store,
    // the version check in `logins.write()` fails.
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

/**
 * Makes the source writable again after a cutover that was interrupted before it tried to promote
 * the cluster. Works even if the cluster is down.
 */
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
