import type moment from 'moment-timezone';
import { timeZones } from '../../../config/time-zones.ts';

/**
 * The period for which time zone transitions are generated, in Unix seconds. MySQL does not convert
 * times before `FIRST`, and zoneinfo files end at `LAST`.
 */
const FIRST = 0;
const LAST = 2 ** 31;

type Row = readonly (string | number)[];

/** The rows of MySQL's time zone tables. */
export interface TimeZoneRows {
  /** `time_zone`: zone ID, whether it uses leap seconds. */
  readonly zones: Row[];
  /** `time_zone_name`: name, zone ID. */
  readonly names: Row[];
  /** `time_zone_transition`: zone ID, Unix time in seconds, type ID. */
  readonly transitions: Row[];
  /** `time_zone_transition_type`: zone ID, type ID, UTC offset in seconds, abbreviation. */
  readonly types: Row[];
}

/** The IANA time zone database. Aliases share the rows of their zone. */
export function timeZoneRows(): TimeZoneRows {
  const rows: TimeZoneRows = { zones: [], names: [], transitions: [], types: [] };
  const all = timeZones()
    .names()
    .flatMap((name) => timeZones().zone(name) ?? []);
  for (const aliases of Map.groupBy(all, ({ untils }) => untils).values()) {
    const id = rows.zones.length + 1;
    rows.zones.push([id, 'N']);
    rows.names.push(...aliases.map(({ name }) => [name, id]));
    if (aliases[0] !== undefined) addPeriods(rows, id, aliases[0]);
  }
  return rows;
}

/**
 * The rows of one zone.
 * @throws Error if IANA does not define the name
 */
export function rowsOfZone(name: string, id: number): TimeZoneRows {
  const zone = timeZones().zone(name);
  if (zone === null) throw new Error(`Unknown time zone: ${name}`);
  const rows: TimeZoneRows = {
    zones: [[id, 'N']],
    names: [[name, id]],
    transitions: [],
    types: [],
  };
  addPeriods(rows, id, zone);
  return rows;
}

/** Adds a zone's transitions and their types. MySQL uses type 0 before the first transition. */
function addPeriods(rows: TimeZoneRows, id: number, zone: moment.MomentZone): void {
  const types: string[] = [];
  for (const [index, untilMs] of zone.untils.entries()) {
    const from = (zone.untils[index - 1] ?? -Infinity) / 1000;
    if (untilMs / 1000 <= FIRST || from >= LAST) continue;
    const offset = Math.round(-60 * (zone.offsets[index] ?? 0));
    const abbreviation = zone.abbrs[index] ?? '';
    const key = `${offset} ${abbreviation}`;
    if (!types.includes(key)) rows.types.push([id, types.push(key) - 1, offset, abbreviation]);
    if (from > FIRST) rows.transitions.push([id, from, types.indexOf(key)]);
  }
}
