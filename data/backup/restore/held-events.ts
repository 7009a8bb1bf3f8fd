import { EVENT_HOLD_TABLE } from '../../../common/names.ts';
import type { PrivateMysqld } from '../private-mysqld.ts';
import type { Target } from '../repository/catalog.ts';

export type EventsMode = 'hold' | 'run';

export const HELD_EVENTS_NOTE =
  'Scheduled events are held, because one could repeat what this restore has undone. Disable any ' +
  'such event, then release them with: npx holdfast resume --events';

/**
 * Keeps the operator from starting the event scheduler on restored data, or lets it.
 * @param mode by default, events are held after a point-in-time recovery
 * @returns whether events are held
 */
export async function holdEvents(
  { query }: PrivateMysqld,
  target: Target,
  mode: EventsMode | undefined,
): Promise<boolean> {
  const hasEvents = (await query('SELECT 1 FROM information_schema.EVENTS LIMIT 1')).length > 0;
  if (mode === 'run') await query(`DROP TABLE IF EXISTS ${EVENT_HOLD_TABLE}`);
  const isHeld = hasEvents && (mode === undefined ? target !== 'newest' : mode === 'hold');
  if (isHeld)
    await query(`CREATE TABLE IF NOT EXISTS ${EVENT_HOLD_TABLE} (id INT PRIMARY KEY);
      REPLACE INTO ${EVENT_HOLD_TABLE} VALUES (1)`);
  return isHeld;
}
