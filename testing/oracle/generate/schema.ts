import type { Random } from '../../../drills/random.ts';
import { IDS } from '../script.ts';

/** Table names that challenge a SQL parser: keywords, and names that need quoting. */
const TABLE_NAMES = [
  ...'event view user role server tablespace temporary transaction handler xa'.split(' '),
  ...['procedure', 'trigger', 'select', 'a;b', "it's", 'a``b', '/*', 'größe'].map(
    (name) => `\`${name}\``,
  ),
];
const COLUMN_NAMES =
  'n value status row_count found_rows warnings autocommit get_lock `into` `@n`'.split(' ');

const KEYS = {
  unique: 'id INT AUTO_INCREMENT PRIMARY KEY, k VARCHAR(12) UNIQUE',
  serial: 'id INT AUTO_INCREMENT PRIMARY KEY, k VARCHAR(12)',
  natural: 'id INT, k VARCHAR(12) PRIMARY KEY',
  keyless: 'id INT, k VARCHAR(12)',
};

/** A timestamp column. It is INVISIBLE because its values differ between the servers. */
const TIME = ', at DATETIME(6) INVISIBLE DEFAULT CURRENT_TIMESTAMP(6)';

/**
 * A generated schema. Every table has the columns `id`, `k` and `ref`, and a numeric column whose
 * name is in `column`. Only `id` and `ref` hold row IDs.
 */
export interface Schema {
  readonly tables: readonly string[];
  /** An unused table name, for DDL statements. */
  readonly spare: string;
  /** The name of the number column. */
  readonly column: string;
  readonly objects: readonly ObjectKind[];
  readonly statements: readonly string[];
}

type Names = Pick<Schema, 'tables' | 'column'>;
type ObjectKind = keyof typeof OBJECTS;

/**
 * Generates a write for a stored program's body. The write must succeed on any data, because
 * triggers also fire while the test resets the tables' rows.
 */
function write(random: Random, { tables, column }: Names, key: string, ref: string): string {
  const table = random.pick(tables.slice(1));
  const into = `INTO ${table} (k, ${column}, ref) VALUES (COALESCE(${key}, 'z'), 1, ${ref})`;
  const increment = `${column} = ${column} + 1`;
  return random.pick([
    `INSERT IGNORE ${into}`,
    `INSERT ${into} ON DUPLICATE KEY UPDATE ${increment}`,
    `INSERT ${into} ON DUPLICATE KEY UPDATE ${increment}`,
    `REPLACE ${into}`,
    `UPDATE ${table} SET ${increment} WHERE k = ${key}`,
  ]);
}

const OBJECTS = {
  trigger(random: Random, names: Names): string {
    const time = random.pick(['BEFORE', 'AFTER']);
    const event = random.pick(['INSERT', 'INSERT', 'INSERT', 'UPDATE', 'DELETE']);
    const row = event === 'DELETE' ? 'OLD' : 'NEW';
    const body = write(random, names, `${row}.k`, time === 'AFTER' ? `${row}.id` : 'NULL');
    const extra = random.pick([
      // Cast explicitly, because a trigger keeps the types that its user variables had in the first
      // session that ran it.
      'SET @c = CAST(COALESCE(@c, 0) AS SIGNED) + 1; SET @a = CAST(@c AS SIGNED)',
      `SELECT ${row}.${names.column} INTO @b`,
      `IF ${row}.k = 'e' AND ${row === 'NEW'} THEN SIGNAL SQLSTATE '45000'; END IF`,
    ]);
    const action = random.chance(0.3) ? `BEGIN ${body}; ${extra}; END` : body;
    return `CREATE TRIGGER tr ${time} ${event} ON ${names.tables[0]} FOR EACH ROW ${action}`;
  },
  function(random: Random, names: Names): string {
    const body = random.chance(0.75)
      ? write(random, names, "CONCAT('f', arg)", random.pick(['NULL', 'NULL', 'LAST_INSERT_ID()']))
      : random.pick([
          'SET @a = arg',
          'DO @b := arg',
          'DO GET_LOCK(DATABASE(), 0)',
          'SET div_precision_increment = @@div_precision_increment + 1',
        ]);
    // With its binary log on, a stock server accepts only functions that claim to be deterministic.
    return `CREATE FUNCTION f(arg INT) RETURNS INT DETERMINISTIC BEGIN ${body}; RETURN arg + 1; END`;
  },
  procedure(random: Random, names: Names): string {
    const others = [
      `SELECT COUNT(*) FROM ${names.tables[0]}`,
      'SELECT ROW_COUNT(), LAST_INSERT_ID()',
      'START TRANSACTION',
      'COMMIT',
      'SET @a = arg',
      'SELECT arg INTO @b',
      'SET div_precision_increment = 7',
      'SET NAMES latin1',
      'DO GET_LOCK(DATABASE(), 0)',
      'DO RELEASE_ALL_LOCKS()',
      `SELECT SQL_CALC_FOUND_ROWS 1 FROM ${names.tables[0]} LIMIT 1`,
      `DROP TEMPORARY TABLE IF EXISTS ${names.tables[0]}`,
      `CREATE TEMPORARY TABLE IF NOT EXISTS ${names.tables[0]} SELECT * FROM ${names.tables[1]}`,
    ];
    const body = Array.from({ length: random.whole(1, 3) }, () =>
      random.chance(0.55) ? write(random, names, "CONCAT('p', arg)", 'NULL') : random.pick(others),
    );
    return `CREATE PROCEDURE p(arg INT) BEGIN ${body.join('; ')}; END`;
  },
  view(random: Random, { tables, column }: Names): string {
    const filter = random.pick(['', ` WHERE ${column} < 8 WITH CHECK OPTION`]);
    return `CREATE VIEW v AS SELECT * FROM ${tables[0]}${filter}`;
  },
};

export function generateSchema(random: Random, withPrograms: boolean): Schema {
  const count = random.pick([2, 2, 3]);
  const chosen = new Set<string>();
  while (chosen.size <= count) chosen.add(random.pick(TABLE_NAMES));
  const [spare = '', ...tables] = chosen;
  const column = random.pick(COLUMN_NAMES);
  const time = random.pick(['', TIME, `${TIME} ON UPDATE CURRENT_TIMESTAMP(6)`]);
  const definitions = tables.map((name, index) => {
    const keys = [
      KEYS.unique,
      KEYS.serial,
      ...(index > 0 ? [KEYS.unique, KEYS.natural, KEYS.keyless] : []),
    ];
    const action = random.pick(['CASCADE', 'CASCADE', 'SET NULL', 'RESTRICT']);
    const parent = `, FOREIGN KEY (ref) REFERENCES ${tables[0]} (id) ON DELETE ${action} ON UPDATE CASCADE`;
    const constraint = index > 0 && random.chance(0.3) ? parent : '';
    return `CREATE TABLE ${name} (${random.pick(keys)}, ${column} INT DEFAULT 0, ref INT${time}${constraint})`;
  });
  const kinds = withPrograms ? (Object.keys(OBJECTS) as ObjectKind[]) : [];
  const objects = kinds.filter((kind) => random.chance(kind === 'trigger' ? 0.65 : 0.45));
  const programs = objects.map((kind) => OBJECTS[kind](random, { tables, column }));
  return { tables, spare, column, objects, statements: [...definitions, ...programs] };
}

/**
 * Returns the SQL that resets each table to its initial rows. As in real schemas, IDs overlap
 * across tables: the next ID that the first table will generate already exists in the other tables.
 */
export function seedRows({ tables }: Schema, idBase: number): readonly string[] {
  const parent = idBase + IDS.lastSeeded;
  return tables.map((table, index) => {
    const last = parent + index * IDS.perTable;
    const first = index === 0 ? last - 2 : parent + 1;
    const rows = `(${first}, 'a', 1, NULL), (${last - 1}, 'b', 2, ${parent - 1}), (${last}, 'c', 3, ${parent})`;
    return `DELETE FROM ${table}; INSERT INTO ${table} VALUES ${rows}`;
  });
}
