import { EVENT_HOLD_TABLE } from '../../../common/names.ts';
import type { PrivateMysqld } from '../private-mysqld.ts';

export type EventsMode = 'hold' | 'run';

export const heldEventsNote = (isStaging: boolean): string =>
  isStaging
    ? 'Scheduled events are held. To run them on this copy: npx holdfast resume --events'
    : 'Scheduled events are held, because one could repeat what this restore has undone. Disable any ' +
      'such event, then release them with: npx holdfast resume --events';

/**
 * Keeps the operator from starting the event scheduler on restored data, or lets it.
 * @param mode undefined leaves them as they were in the backup
 * @returns whether events are held
 */
export async function holdEvents(
  { query }: PrivateMysqld,
  mode: EventsMode | undefined,
): Promise<boolean> {
  const hasEvents = (await query('SELECT 1 FROM information_schema.EVENTS LIMIT 1')).length > 0;
  if (mode === 'run') await query(`DROP TABLE IF EXISTS ${EVENT_HOLD_TABLE}`);
  const isHeld = hasEvents && mode === 'hold';
  if (isHeld)
    await query(`CREATE TABLE IF NOT EXISTS ${EVENT_HOLD_TABLE} (id INT PRIMARY KEY);
      REPLACE INTO ${EVENT_HOLD_TABLE} VALUES (1)`);
  return isHeld;
}
