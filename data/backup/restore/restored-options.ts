import { whyRefused } from '../../../common/config/mysql-options.ts';
import {
  anyOf,
  BEHAVIOR,
  CAPACITIES,
  LIMITS,
  MINOR,
} from '../../../common/mysql/known-variables.ts';
import { OPERATOR_DATABASE } from '../../../common/names.ts';
import { renderOptions } from '../../../common/servers/mysql/options.ts';
import { defaultZoneStatements } from '../../../common/servers/mysql/time-zones/default-time-zone.ts';
import type { PrivateMysqld } from '../private-mysqld.ts';
import type { Changed } from '../repository/catalog.ts';
import { optionOf } from './installation-settings.ts';

/*
 * Makes a backup's MySQL options the defaults of the restored installation. They are stored in a
 * table, so that every clone and every later backup has them. common/servers/mysql/files.sh reads them
 * before each start of mysqld.
 */

/** MySQL options by their names, without the prefix `loose_`. */
export type RestoredOptions = Readonly<Record<string, string>>;

const TABLE = `${OPERATOR_DATABASE}.restored_options`;
const IS_THERE = `SELECT 1 FROM information_schema.tables
  WHERE table_schema = '${OPERATOR_DATABASE}' AND table_name = 'restored_options'`;

const VISIBLE = anyOf(
  [...BEHAVIOR, ...MINOR, ...LIMITS, 'default_time_zone', 'innodb_ft_*_stopword_table'].join(' '),
);
/** These depend on the machine's size. The case of names is a property of the data directory. */
const LEFT_OUT = anyOf(
  `${CAPACITIES.join(' ')} *_memory_limit *_mem_size *_buffer_size *_cache_limit lower_case_table_names`,
);
/** Keeps the text for files.sh within one InnoDB page, and each value on one line. */
const VALUE = /^\P{Cc}{0,2000}$/u;

/** Selects the options that change what applications see. A backup cannot set any others. */
function visibleOptions(entries: readonly (readonly [string, unknown])[]): RestoredOptions {
  const options = entries.map(([name, value]) => [name, String(value)] as const);
  return Object.fromEntries(
    options.filter(
      ([name, value]) =>
        VISIBLE.test(name) && !LEFT_OUT.test(name) && VALUE.test(value) && !whyRefused(name, value),
    ),
  );
}

/** Leaves out the options with these names. The character set and the collation count as one. */
export function notOverridden(
  options: RestoredOptions,
  names: readonly string[],
): readonly (readonly [string, string])[] {
  const keyOf = (name: string): string => name.replace('character_set_server', 'collation_server');
  return Object.entries(options).filter(([name]) => !names.map(keyOf).includes(keyOf(name)));
}

/** The lines for files.sh. A later MySQL series may lack an option, which must not stop mysqld. */
export const startupText = (options: RestoredOptions): string =>
  '\n' +
  renderOptions(options).replaceAll(/[^\n]+/g, 'holdfast-option loose_$&') +
  defaultZoneStatements(options).replaceAll(/[^\n]+/g, 'holdfast-zone $&') +
  '\n';

/**
 * Stores the options in restored data, on top of those that an earlier restore has stored there.
 * @param recorded the installation's settings at the recovery point
 */
export async function keepOptions(
  { query }: PrivateMysqld,
  recorded: Changed = {},
): Promise<RestoredOptions> {
  const [row] =
    (await query(IS_THERE)).length > 0 ? await query(`SELECT options FROM ${TABLE}`) : [];
  const own = Object.entries(recorded).map(([path, value]) => [optionOf(path), value] as const);
  const earlier = (row?.['options'] ?? {}) as RestoredOptions;
  const options = visibleOptions([
    ...notOverridden(
      earlier,
      own.map(([name]) => name),
    ),
    ...own,
  ]);
  // An updated row would leave its old text in the table's file.
  await query(`DROP TABLE IF EXISTS ${TABLE}`);
  if (Object.keys(options).length === 0) return options;
  // Other row formats split a long value after 768 bytes.
  await query(`CREATE TABLE ${TABLE}
    (id INT PRIMARY KEY, options JSON NOT NULL, startup BLOB NOT NULL) ROW_FORMAT = DYNAMIC`);
  const values = [JSON.stringify(options), Buffer.from(startupText(options))];
  await query(`INSERT INTO ${TABLE} VALUES (1, ?, ?)`, values);
  return options;
}
