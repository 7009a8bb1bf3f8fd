import { isNamedZone } from '../../../config/time-zones.ts';
import type { UserOptions } from '../options.ts';
import { rowsOfZone, type TimeZoneRows } from './time-zone-rows.ts';

/*
 * Makes a named time zone the default. It cannot be set in my.cnf, because mysqld would not start
 * with empty time zone tables, as a new or wiped member has. Those tables must also stay empty until
 * replication fills them (time-zones.ts). So the `init_file` adds the zone's rows if they are
 * missing, selects the zone, and deletes the rows again. MySQL keeps a used zone in memory.
 */

/** The ID of the temporary rows. Neither time-zones.ts nor `mysql_tzinfo_to_sql` assigns it. */
const ID = 0;

const TABLES: readonly (readonly [rows: keyof TimeZoneRows, table: string, columns: string])[] = [
  ['zones', 'time_zone', 'Time_zone_id, Use_leap_seconds'],
  ['names', 'time_zone_name', 'Name, Time_zone_id'],
  ['transitions', 'time_zone_transition', 'Time_zone_id, Transition_time, Transition_type_id'],
  ['types', 'time_zone_transition_type', 'Time_zone_id, Transition_type_id, Offset, Abbreviation'],
];

/** Deletes the temporary rows. It runs at every start, since an interrupted one may have left them. */
export const DELETE_TEMPORARY_ZONE = TABLES.map(
  ([, table]) => `DELETE FROM mysql.${table} WHERE Time_zone_id = ${ID};`,
).join('\n');

/**
 * Builds the statements for `init_file` that apply a named `default_time_zone`, or '' if there is
 * none. Binary logging must be off, and {@link DELETE_TEMPORARY_ZONE} must precede and follow them.
 */
export function defaultZoneStatements(options: UserOptions = {}): string {
  const zone = String(options['default_time_zone'] ?? 'SYSTEM');
  if (!isNamedZone(zone)) return '';
  // This throws for a name that IANA does not define. IANA's names and values contain no quotes.
  const rows = rowsOfZone(zone, ID);
  // With IGNORE, a name that the tables already have keeps its rules.
  const inserts = TABLES.filter(([kind]) => rows[kind].length > 0).map(([kind, table, columns]) => {
    const values = rows[kind].map((row) => `('${row.join("','")}')`);
    return `INSERT IGNORE INTO mysql.${table} (${columns}) VALUES ${values.join()};`;
  });
  return [
    "SET sql_mode = 'NO_AUTO_VALUE_ON_ZERO';",
    ...inserts,
    // An interrupted reload of the tables can leave a name without its zone. MySQL cannot read one
    // system table and write another in the same statement.
    `SELECT COUNT(*) INTO @zones FROM mysql.time_zone_name NATURAL JOIN mysql.time_zone WHERE Name = '${zone}';`,
    `UPDATE mysql.time_zone_name SET Time_zone_id = ${ID} WHERE Name = '${zone}' AND @zones = 0;`,
    `SET GLOBAL time_zone = '${zone}';`,
  ].join('\n');
}
