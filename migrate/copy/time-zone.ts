import type { MigrationSession } from '../session.ts';

/** The distinct offsets of the SYSTEM time zone in a year, such as `+01:00` and `+02:00`. */
async function offsetsOf(session: MigrationSession): Promise<readonly string[]> {
  const rows = await session.query<{ hours: string }>(`SELECT DISTINCT
      TIME_FORMAT(TIMEDIFF(CONVERT_TZ(utc, '+00:00', 'SYSTEM'), utc), '%H:%i') AS hours
    FROM (SELECT UTC_TIMESTAMP() + INTERVAL n QUARTER AS utc
      FROM JSON_TABLE('[0, 1, 2, 3]', '$[*]' COLUMNS (n INT PATH '$')) AS quarters) AS times`);
  return rows.map(({ hours }) => hours.replace(/^(?!-)/, '+'));
}

/**
 * Returns the time zone value that makes the `destination` server match the SYSTEM time zone of the
 * `origin` server: `SYSTEM` or a fixed offset. Returns undefined if neither matches.
 */
export async function systemZoneOn(
  destination: MigrationSession,
  origin: MigrationSession,
): Promise<string | undefined> {
  const offsets = await offsetsOf(origin);
  if (offsets.join() === (await offsetsOf(destination)).join()) return 'SYSTEM';
  return offsets.length === 1 ? offsets[0] : undefined;
}
