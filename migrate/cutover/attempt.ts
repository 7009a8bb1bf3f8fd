import type { Store } from '../../common/deployment/store.ts';
import { Unavailable } from '../errors.ts';
import type { Server } from '../server.ts';
import type { MigrationSession } from '../session.ts';
import type { Attempt, Logins } from '../state.ts';
import { takeControl } from './control.ts';
import { unfence } from './fence.ts';

/*
 * Records in the platform's secret store whether a cutover may have sent the commit that makes the
 * cluster the writable side. If it has not, the reconciler can safely make the source writable
 * again, even while the cluster is down.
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
    // Check that the session is alive, and so still holds the cutover lock. A reconciler that takes
    // over can then write only after the read above, which makes the compare-and-set below fail.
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
