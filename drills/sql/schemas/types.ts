import { literal } from '../../../common/sql/quote.ts';
import type { Random } from '../../random.ts';

/* Every column type of MySQL, with ordinary values and those at its limits. */

export type Family =
  | 'number'
  | 'bits'
  | 'date'
  | 'time'
  | 'text'
  | 'bytes'
  | 'label'
  | 'json'
  | 'geometry'
  | 'vector';

export interface ColumnType {
  readonly sql: string;
  readonly family: Family;
  /** SQL expressions. Some are valid only under a lenient `sql_mode`. */
  readonly values: readonly string[];
  /** Whether an index needs a prefix length, and a default must be an expression. */
  readonly isLong?: boolean;
}

const strings = (...texts: readonly string[]): readonly string[] =>
  texts.map((text) => `'${text}'`);

function integer(random: Random): ColumnType {
  const [name, bits] = random.pick([
    ['TINYINT', 8n],
    ['SMALLINT', 16n],
    ['MEDIUMINT', 24n],
    ['INT', 32n],
    ['BIGINT', 64n],
  ] as const);
  const sign = random.pick(['', '', ' UNSIGNED', ' ZEROFILL']);
  const least = sign === '' ? -(2n ** (bits - 1n)) : 0n;
  const values = [least, least + 2n ** bits - 1n, 0, 1, 2, 7, 100].map(String);
  return { sql: name + sign, family: 'number', values };
}

function decimal(random: Random): ColumnType {
  const [digits, scale] = random.pick([
    [5, 0],
    [10, 2],
    [30, 20],
    [65, 30],
  ] as const);
  const most = `${'9'.repeat(digits - scale)}.${'9'.repeat(scale)}0`;
  const values = [most, `-${most}`, '0', '1', '0.5', '-12.345', '10'];
  return { sql: `DECIMAL(${digits},${scale})`, family: 'number', values };
}

const FLOATS = ['0', '-0e0', '0.1', '1', '16777215', '1.2345678', '-3.4e38', '1e-40'];

const float = (random: Random): ColumnType =>
  random.pick<ColumnType>([
    { sql: 'FLOAT', family: 'number', values: FLOATS },
    { sql: 'FLOAT(12,4)', family: 'number', values: ['0.1', '1234.5678', '-16777215'] },
    {
      sql: 'DOUBLE',
      family: 'number',
      values: [...FLOATS, '1.7976931348623157e308', '5e-324', '0.30000000000000004e0'],
    },
  ]);

function bit(random: Random): ColumnType {
  const width = random.pick([1n, 7n, 9n, 64n]);
  return { sql: `BIT(${width})`, family: 'bits', values: ['0', '1', String(2n ** width - 1n)] };
}

/** Among them are times that a daylight saving change skips or repeats in Europe and America. */
const TIMES = strings(
  '2026-01-01 21:30:00',
  '2025-12-31 23:59:59.999999',
  '2024-02-29 00:15:00.5',
  '2026-07-04 12:00:00',
  '2026-03-29 02:30:00',
  '2026-10-25 02:30:00',
  '2026-11-01 01:30:00',
  '2026-06-01 03:00:00+09:00',
  '1970-01-02 00:00:01',
  '2038-01-18 03:14:07',
  '0000-00-00 00:00:00',
);
const DATES = strings('1000-01-01', '9999-12-31', '2026-02-31', '2026-00-00');
const precision = (random: Random): string => random.pick(['', '', '(3)', '(6)']);

const timestamp = (random: Random): ColumnType => ({
  sql: `TIMESTAMP${precision(random)}`,
  family: 'date',
  values: TIMES,
});

const date = (random: Random): ColumnType => ({
  sql: random.pick(['DATE', `DATETIME${precision(random)}`]),
  family: 'date',
  values: [...TIMES, ...DATES],
});

const time = (random: Random): ColumnType =>
  random.pick<ColumnType>([
    {
      sql: `TIME${precision(random)}`,
      family: 'time',
      values: strings('-838:59:59', '838:59:59', '00:00:00', '-00:00:00.5', '12:34:56.789012'),
    },
    { sql: 'YEAR', family: 'bits', values: ['0', '1901', '2000', '2155'] },
  ]);

const COLLATIONS = [
  'utf8mb4_0900_ai_ci',
  'utf8mb4_0900_ai_ci',
  'utf8mb4_bin',
  'utf8mb4_unicode_ci',
  'utf8mb3_general_ci',
  'latin1_swedish_ci',
  'latin1_german2_ci',
  'ascii_bin',
  'utf16_general_ci',
  'utf32_bin',
  'ucs2_general_ci',
  'sjis_japanese_ci',
  'gbk_chinese_ci',
  'gb18030_chinese_ci',
  'cp1251_general_ci',
];
export const collation = (random: Random): string => random.pick(COLLATIONS);

const TEXTS = [
  ...strings(
    '',
    'a',
    'A',
    'a ',
    ' ',
    'NULL',
    '12.5',
    'the red lamp',
    "it''s a book",
    'Zoë',
    '2026-02-31',
    '2026-01-01 21:30+02:00',
  ),
  ...['\\', '\0\r\n\x1a', '";--', '表', 'ß', '😀'].map(literal),
];

function text(random: Random): ColumnType {
  const sql = random.pick([
    'CHAR(24)',
    'VARCHAR(24)',
    'VARCHAR(300)',
    'TINYTEXT',
    'TEXT',
    'MEDIUMTEXT',
    'LONGTEXT',
  ]);
  const long = /^(?:MEDIUM|LONG)/.test(sql) ? ["REPEAT('long text ', 7000)"] : [];
  return {
    sql: random.chance(0.5) ? `${sql} COLLATE ${collation(random)}` : sql,
    family: 'text',
    values: [...TEXTS, ...long],
    isLong: sql.endsWith('TEXT'),
  };
}

function bytes(random: Random): ColumnType {
  const sql = random.pick([
    'BINARY(8)',
    'VARBINARY(24)',
    'TINYBLOB',
    'BLOB',
    'MEDIUMBLOB',
    'LONGBLOB',
  ]);
  const long = /^(?:MEDIUM|LONG)/.test(sql) ? ["REPEAT(x'005c27ff', 20000)"] : [];
  const values = ['', '00', '6100', '6120', '5c', '27', 'ff00fe', 'c328', 'f09f9880'].map(
    (hex) => `x'${hex}'`,
  );
  return { sql, family: 'bytes', values: [...values, ...long], isLong: sql.endsWith('BLOB') };
}

function label(random: Random): ColumnType {
  const labels = strings('a', '', '1', '0', "it''s", 'é', 'B b', '?', '😀').filter(
    (_, at) => at === 0 || random.chance(0.35),
  );
  const kind = random.pick(['ENUM', 'SET']);
  const others = kind === 'SET' ? ['0', String(2 ** labels.length - 1)] : ["'unlisted'"];
  return { sql: `${kind}(${labels.join(', ')})`, family: 'label', values: [...labels, ...others] };
}

/** What a multi-valued index accepts. */
const LISTS = strings('[]', '[1, 2, 3]', '[7]', '[2, 2]', '[18446744073709551615]');
const DOCUMENTS = [
  ...LISTS,
  ...strings(
    'null',
    '{"a": 1, "b": [4, 5]}',
    '{"a": "2026-01-01 21:30:00", "": {}}',
    '"é"',
    '[0.1, 1e300, -0.0]',
  ),
  'JSON_ARRAY(1.50, CAST(1 AS UNSIGNED))',
  "JSON_ARRAY(DATE '2026-01-01', TIME '01:02:03', TIMESTAMP '2026-01-01 21:30:00')",
  "JSON_OBJECT('a', x'00ff', 'b', b'101')",
];
const json = (random: Random): ColumnType => ({
  sql: 'JSON',
  family: 'json',
  values: random.pick([LISTS, DOCUMENTS]),
  isLong: true,
});

const SHAPES = {
  POINT: ['POINT(0 0)', 'POINT(1.5 -0.1)'],
  LINESTRING: ['LINESTRING(0 0,1 1,2 0.3)'],
  POLYGON: ['POLYGON((0 0,4 0,4 4,0 0))'],
  MULTIPOINT: ['MULTIPOINT(1 1,2 2)'],
  MULTILINESTRING: ['MULTILINESTRING((0 0,1 1),(2 2,3 3))'],
  MULTIPOLYGON: ['MULTIPOLYGON(((0 0,4 0,4 4,0 0)))'],
  GEOMETRYCOLLECTION: ['GEOMETRYCOLLECTION(POINT(1 1))', 'GEOMETRYCOLLECTION EMPTY'],
};

function geometry(random: Random): ColumnType {
  const [name, shapes] = random.pick([
    ...Object.entries(SHAPES),
    ['GEOMETRY', Object.values(SHAPES).flat()] as const,
  ]);
  const srid = random.pick([0, 4326]);
  const values = shapes.map((shape) => `ST_GeomFromText('${shape}', ${srid})`);
  return { sql: `${name} SRID ${srid}`, family: 'geometry', values, isLong: true };
}

const vector = (): ColumnType => ({
  sql: 'VECTOR(3)',
  family: 'vector',
  values: ['[1,2,3]', '[0.1,-1e30,16777215]'].map((numbers) => `STRING_TO_VECTOR('${numbers}')`),
  isLong: true,
});

const TYPES = [
  integer,
  integer,
  decimal,
  float,
  bit,
  timestamp,
  timestamp,
  date,
  time,
  text,
  text,
  text,
  bytes,
  label,
  json,
  json,
  geometry,
];

/** VECTOR is rare, because MySQL 8.4 rejects a table that has it. */
export const columnType = (random: Random): ColumnType =>
  random.chance(0.02) ? vector() : random.pick(TYPES)(random);
