import { createRequire } from 'node:module';
import { isDeepStrictEqual } from 'node:util';
import { literal } from '../../../common/sql/quote.ts';
import type { MigrationSession } from '../session.ts';

/* Compares time zones by their rules, because SYSTEM has no name that another server knows. */

/** From a Unix time on, a zone has a UTC offset. Both are in seconds. */
type Period = readonly [from: number, offset: number];
export type Rules = readonly Period[];

const DAY = 86_400;
/** The range of TIMESTAMP, which the members' time zone tables cover. */
const FIRST = DAY;
const LAST = Date.UTC(2038, 0) / 1000;
/** No zone has kept an offset for a shorter time. */
const STEP = 6 * DAY;

async function offsetsAt(
  session: MigrationSession,
  zone: string,
  times: readonly number[],
): Promise<readonly number[]> {
  const rows = await session.query<{ seconds: string }>(`SELECT
    TIMESTAMPDIFF(SECOND, utc, CONVERT_TZ(utc, '+00:00', ${literal(zone)})) AS seconds
    FROM (SELECT n, TIMESTAMP '1970-01-01 00:00:00' + INTERVAL unix SECOND AS utc
      FROM JSON_TABLE('[${times.join()}]', '$[*]' COLUMNS (n FOR ORDINALITY, unix BIGINT PATH '$')) AS times
    ) AS samples ORDER BY n`);
  return rows.map(({ seconds }) => Number(seconds));
}

/** Measures a zone's rules on a server. They are empty if the server does not know the zone. */
export async function rulesOf(session: MigrationSession, zone: string): Promise<Rules> {
  if (!(await session.value(`SELECT CONVERT_TZ(NOW(), '+00:00', ${literal(zone)})`))) return [];
  const times = Array.from({ length: (LAST - FIRST) / STEP + 1 }, (_, at) => FIRST + at * STEP);
  const offsets = await offsetsAt(session, zone, times);
  let periods = times
    .map((time, at): Period => [time, offsets[at] ?? 0])
    .filter(([, offset], at) => at > 0 && offset !== offsets[at - 1]);
  // A binary search for the first second of each period.
  for (let step = 2 ** Math.floor(Math.log2(STEP)); step >= 1 && periods.length > 0; step /= 2) {
    const earlier = await offsetsAt(
      session,
      zone,
      periods.map(([from]) => from - step),
    );
    periods = periods.map(([from, offset], at) => [
      earlier[at] === offset ? from - step : from,
      offset,
    ]);
  }
  return [[FIRST, offsets[0] ?? 0], ...periods];
}

/** The part of the rules that applies from a Unix time on. */
const since = (rules: Rules, time: number): Rules =>
  rules
    .filter(([from], at) => from < LAST && (rules[at + 1]?.[0] ?? Infinity) > time)
    .map(([from, offset]) => [Math.max(from, time), offset]);

const agree = (one: Rules, other: Rules, time: number): boolean =>
  isDeepStrictEqual(since(one, time), since(other, time));

/** The offset, or else the most populous IANA zone, that has the rules from a Unix time on. */
async function nameOf(rules: Rules, time: number): Promise<string | undefined> {
  const [[, fixed] = [0, 0], ...changes] = since(rules, time);
  if (changes.length === 0)
    return `${fixed < 0 ? '-' : '+'}${new Date(Math.abs(fixed) * 1000).toISOString().slice(11, 16)}`;
  // Loaded on demand, because of its size. Unlike tz.names(), the packed list has no aliases.
  const { tz } = (await import('moment-timezone')).default;
  const { zones } = createRequire(import.meta.url)('moment-timezone/data/packed/latest.json') as {
    zones: readonly string[];
  };
  return zones
    .flatMap((packed) => tz.zone(packed.slice(0, packed.indexOf('|'))) ?? [])
    .filter(({ offsets, untils }) => {
      const periods = offsets
        .map((west, at): Period => [
          (untils[at - 1] ?? -Infinity) / 1000,
          0 - Math.round(west * 60),
        ])
        .filter((_, at) => offsets[at] !== offsets[at - 1]);
      return agree(rules, periods, time);
    })
    .toSorted((a, b) => b.population - a.population)[0]?.name;
}

/**
 * Finds a time zone of a server that has the given rules since 1970. Failing that, as after a
 * correction of history in the time zone database, it finds one that has them from now on.
 * @param preferred zones to try first
 */
export async function zoneWith(
  session: MigrationSession,
  rules: Rules,
  preferred: readonly string[],
): Promise<string | undefined> {
  for (const time of [FIRST, Date.now() / 1000]) {
    const fits = async (zone: string): Promise<boolean> =>
      agree(rules, await rulesOf(session, zone), time);
    for (const zone of preferred) if (await fits(zone)) return zone;
    const name = await nameOf(rules, time);
    if (name !== undefined && (await fits(name))) return name;
  }
  return undefined;
}

/**
 * Returns the time zone value that makes the `destination` server match the SYSTEM time zone of the
 * `origin` server: `SYSTEM`, a fixed offset or a named zone. Returns undefined if none matches. Past
 * times can still differ: see {@link zoneWith}.
 */
export const systemZoneOn = async (
  destination: MigrationSession,
  origin: MigrationSession,
): Promise<string | undefined> =>
  zoneWith(destination, await rulesOf(origin, 'SYSTEM'), ['SYSTEM']);
