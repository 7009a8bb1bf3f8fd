import type { Random } from '../../random.ts';
import { check, type Column, column, generatedColumn, index, type Table } from './tables.ts';
import { collation } from './types.ts';

/* Generates what an application does to existing tables. */

const SETTINGS: readonly (readonly [chance: number, variable: string, ...values: string[]])[] = [
  [
    0.5,
    'time_zone',
    "'-05:00'",
    "'+05:45'",
    "'+14:00'",
    "'-00:07'",
    "'Europe/Berlin'",
    "'America/New_York'",
  ],
  [
    0.5,
    'sql_mode',
    "''",
    "''",
    "'ALLOW_INVALID_DATES'",
    "'NO_AUTO_VALUE_ON_ZERO'",
    "'ANSI'",
    "'TRADITIONAL'",
    "'NO_BACKSLASH_ESCAPES'",
    "'PAD_CHAR_TO_FULL_LENGTH'",
    "'TIME_TRUNCATE_FRACTIONAL'",
    "'NO_UNSIGNED_SUBTRACTION'",
    "'NO_ZERO_DATE,NO_ZERO_IN_DATE'",
  ],
  [0.15, 'div_precision_increment', '0', '20'],
  [0.15, 'lc_time_names', "'de_DE'", "'ja_JP'"],
  [0.1, 'default_week_format', '3'],
  [0.05, 'block_encryption_mode', "'aes-256-ecb'"],
  [0.1, 'character_set_client', 'latin1', 'binary'],
  [0.15, 'collation_connection', 'latin1_swedish_ci', 'utf8mb4_bin', 'utf8mb3_general_ci'],
  [0.1, 'foreign_key_checks', 'OFF'],
  [0.1, 'auto_increment_increment', '7'],
  [0.1, 'explicit_defaults_for_timestamp', 'OFF'],
  [0.05, 'innodb_ft_enable_stopword', 'OFF'],
  [0.1, 'transaction_isolation', "'READ-COMMITTED'"],
];

/** The SET statements with which a session begins. */
export const settings = (random: Random): readonly string[] =>
  SETTINGS.flatMap(([chance, variable, ...values]) =>
    random.chance(chance) ? `SET ${variable} = ${random.pick(values)}` : [],
  );

const ROWS = 24;

const valueOf = (random: Random, { type, isRequired }: Column): string =>
  !isRequired && random.chance(0.15) ? 'NULL' : random.pick(type.values);

function insert(random: Random, { name, columns, hasParent, isAppendOnly }: Table): string {
  const given = columns.filter(({ isRequired }) => isRequired || random.chance(0.9));
  const names = ['n', ...given.map((one) => one.name), ...(hasParent ? ['parent'] : [])];
  const row = (): string =>
    [
      random.whole(0, ROWS),
      ...given.map((one) => valueOf(random, one)),
      ...(hasParent ? [random.chance(0.3) ? 'NULL' : random.whole(0, ROWS)] : []),
    ].join(', ');
  const verb = random.pick([
    'INSERT',
    'INSERT',
    'INSERT IGNORE',
    'INSERT IGNORE',
    isAppendOnly ? 'INSERT' : 'REPLACE',
  ]);
  const rows = Array.from({ length: verb === 'INSERT IGNORE' ? 4 : random.whole(1, 2) }, row);
  return `${verb} INTO ${name} (${names.join(', ')}) VALUES (${rows.join('), (')})`;
}

function update(random: Random, { name, columns }: Table): string {
  const one = random.pick(columns);
  const value =
    one.type.family === 'json' && random.chance(0.5)
      ? `JSON_REPLACE(${one.name}, '$[0]', 9)`
      : valueOf(random, one);
  const assignment = random.chance(0.15) ? 'n = n + 100' : `${one.name} = ${value}`;
  return `UPDATE ${name} SET ${assignment} WHERE n % 5 = ${random.whole(0, 4)}`;
}

const remove = (random: Random, { name }: Table): string =>
  `DELETE FROM ${name} WHERE n % 9 = ${random.whole(0, 8)}`;

/** Opens the table, which fixes some settings in its expressions. */
const select = (_: Random, { name }: Table): string => `SELECT COUNT(*) FROM ${name}`;

export function write(random: Random, table: Table): string {
  const changes = table.isAppendOnly ? [] : [update, update, remove];
  return random.pick([insert, insert, insert, insert, insert, select, ...changes])(random, table);
}

export function alter(random: Random, { name, columns }: Table): string {
  const stem = `a${random.whole(0, 99)}`;
  const clause = random.pick<() => string>([
    () => `ADD ${column(random, stem).sql}${random.pick(['', ' FIRST'])}`,
    () => `ADD ${generatedColumn(random, stem, columns).join(', ADD ')}`,
    () => `ADD ${index(random, columns)}`,
    () => `ADD ${check(random, columns)}`,
    () => `ADD ${stem} INT AUTO_INCREMENT PRIMARY KEY`,
    () => `DROP ${random.pick(columns).name}`,
    () => `ALTER ${random.pick(columns).name} DROP DEFAULT`,
    () => `MODIFY n BIGINT NOT NULL`,
    () => `COLLATE ${collation(random)}`,
    () => `FORCE${random.pick(['', ', ALGORITHM = COPY'])}`,
  ]);
  return `ALTER TABLE ${name} ${clause()}`;
}
