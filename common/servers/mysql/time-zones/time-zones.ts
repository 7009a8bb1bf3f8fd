import { unlessAborted } from '../../../mysql-client/async.ts';
import { Session, type Target } from '../../../mysql-client/connections/connections.ts';
import type { DriverError } from '../../../mysql-client/errors.ts';
import { timeZoneRows } from './time-zone-rows.ts';

const TIMEOUT_MS = 60_000;
const ER_DUP_ENTRY = 1062;

const IS_LOADED = `SELECT EXISTS (SELECT 1 FROM mysql.time_zone)
  OR EXISTS (SELECT 1 FROM mysql.time_zone_name) AS loaded`;

/**
 * Loads the time zone tables. The rows have explicit IDs, so that the second of two concurrent
 * loads fails with a duplicate key and adds nothing.
 */
const LOAD = `START TRANSACTION;
  INSERT INTO mysql.time_zone (Time_zone_id, Use_leap_seconds) VALUES ?;
  INSERT INTO mysql.time_zone_name (Name, Time_zone_id) VALUES ?;
  INSERT INTO mysql.time_zone_transition (Time_zone_id, Transition_time, Transition_type_id) VALUES ?;
  INSERT INTO mysql.time_zone_transition_type
    (Time_zone_id, Transition_type_id, \`Offset\`, Abbreviation) VALUES ?;
  COMMIT`;

/**
 * Fills the time zone tables if they are empty. This is one ordinary transaction on the primary, so
 * all members and backups get the same rows. It is safe to repeat after any failure.
 * @returns the number of names that were added
 * @throws the driver's error, or a timeout
 */
export async function loadTimeZones(primary: Target): Promise<number> {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const session = await Session.open(primary, signal, () => undefined);
  try {
    const { sets } = await unlessAborted(session.send(IS_LOADED), signal);
    if (sets[0]?.[0]?.['loaded'] === 1) return 0;
    const { zones, names, transitions, types } = timeZoneRows();
    await unlessAborted(session.send(LOAD, [zones, names, transitions, types]), signal);
    return names.length;
  } catch (error) {
    // Another operator pod loaded the tables first.
    if ((error as DriverError).errno === ER_DUP_ENTRY) return 0;
    throw error;
  } finally {
    session.destroy();
  }
}
