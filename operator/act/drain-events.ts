import { readEvents, WORKERS_STATEMENT } from '../scheduler/statements.ts';
import { controlOf, type Context } from './context.ts';
import { tryReadOnly } from './demote.ts';

/**
 * Prepares a primary for the end of its sessions. If MySQL is running an event that it drops
 * afterward, it does so even when the run is killed, and first commits the run's open transaction.
 * Half a transaction would be replicated, and an event that has done nothing would be lost. Both
 * fail on a read-only member.
 * @returns false if such an event is running, and a long statement keeps the member writable
 */
export async function makeEventsHarmless(context: Context, name: string): Promise<boolean> {
  const control = controlOf(context, name);
  await control.run('SET GLOBAL event_scheduler = OFF');
  if ((await control.run(WORKERS_STATEMENT)).length === 0) return true;
  const events = await control.inOwnSession((session) => readEvents(session));
  const isAtRisk = events.some(({ hasBegun, isPreserved }) => hasBegun && !isPreserved);
  return !isAtRisk || tryReadOnly(control);
}
