import { quoted } from '../../../common/sql/quote.ts';
import type { Random } from '../../random.ts';
import { conditionOver, expressionOver } from './expressions.ts';
import { collation, type ColumnType, columnType } from './types.ts';

/*
 * Generates table definitions. Each table has the column `n`, by which writers address rows, so that
 * the result of a statement does not depend on the order in which a server finds them.
 */

export interface Column {
  /** The quoted name. */
  readonly name: string;
  readonly type: ColumnType;
  readonly isRequired: boolean;
  /** Whether an index may hold a value that is computed from it. See {@link table}. */
  readonly allowsComputedIndex: boolean;
}

export interface Table {
  /** The quoted name. */
  readonly name: string;
  readonly sql: string;
  /** The columns that writers set, besides `n` and `parent`. */
  readonly columns: readonly Column[];
  readonly hasParent: boolean;
  readonly isAppendOnly: boolean;
  /** Whether a foreign key can refer to `n`. */
  readonly canBeParent: boolean;
}

const ODD_ENDINGS = [
  ' x',
  '.x',
  '-é',
  '`',
  "'",
  '"',
  '\\',
  '表',
  '%',
  ';',
  '/*',
  '#',
  '?',
  'X',
  ',(',
  '$$',
];

export const oddName = (random: Random, stem: string): string =>
  quoted(random.chance(0.25) ? stem + random.pick(ODD_ENDINGS) : stem);

/** The families whose expressions have the same result in every session. */
const STABLE = new Set(['bits', 'label', 'json', 'geometry', 'vector']);

export function column(random: Random, stem: string): Column & { readonly sql: string } {
  const name = oddName(random, stem);
  const type = columnType(random);
  const isRequired = random.chance(type.family === 'geometry' ? 0.7 : 0.2);
  const value = random.pick(type.values);
  const clauses = [
    isRequired ? 'NOT NULL' : 'NULL',
    random.chance(0.2) && `DEFAULT ${type.isLong === true ? `(${value})` : value}`,
    random.chance(0.1) && 'INVISIBLE',
    random.chance(0.1) && "COMMENT 'it''s; é'",
  ];
  const sql = [name, type.sql, ...clauses.filter(Boolean)].join(' ');
  return { name, type, isRequired, allowsComputedIndex: STABLE.has(type.family), sql };
}

/** @returns the definition of a generated column, and that of an index on it if it gets one */
export function generatedColumn(
  random: Random,
  stem: string,
  columns: readonly Column[],
): readonly string[] {
  const name = oddName(random, stem);
  const base = random.pick(columns);
  // MySQL computes no column from a VECTOR.
  if (base.type.family === 'vector') return [`${name} INT AS (n * 2) STORED`];
  const { sql, type } = expressionOver(random, base.name, base.type.family);
  const storage = random.pick(['STORED', 'STORED', 'VIRTUAL']);
  const definition = `${name} ${type} AS (${sql}) ${storage}${random.chance(0.1) ? ' INVISIBLE' : ''}`;
  const canIndex = type !== 'JSON' && (storage === 'STORED' || base.allowsComputedIndex);
  if (!canIndex || random.chance(0.5)) return [definition];
  return [definition, `${random.pick(['KEY', 'KEY', 'UNIQUE KEY'])} (${name})`];
}

export function index(random: Random, columns: readonly Column[]): string {
  const { name, type, isRequired, allowsComputedIndex } = random.pick(columns);
  const { family, isLong } = type;
  if (family === 'json' && random.chance(0.7))
    return `KEY ((CAST(${random.pick([name, `${name} -> '$.b'`])} AS ${random.pick(['UNSIGNED', 'DECIMAL(30,2)'])} ARRAY)))`;
  if (family === 'geometry' && isRequired) return `SPATIAL KEY (${name})`;
  if (family === 'text' && random.chance(0.35))
    return `FULLTEXT KEY (${name})${random.pick(['', '', ' WITH PARSER ngram'])}`;
  const kind = random.pick(['KEY', 'KEY', 'KEY', 'UNIQUE KEY']);
  if (
    ['json', 'geometry', 'vector'].includes(family) ||
    (allowsComputedIndex && random.chance(0.4))
  )
    return `${kind} ((${expressionOver(random, name, family).sql}))`;
  const hasPrefix = isLong === true || (['text', 'bytes'].includes(family) && random.chance(0.5));
  const part = `${name}${hasPrefix ? '(5)' : ''}${random.pick(['', '', ' DESC'])}`;
  return `${kind} (${part}${random.pick(['', ', n'])})${random.chance(0.1) ? ' INVISIBLE' : ''}`;
}

export function check(random: Random, columns: readonly Column[]): string {
  const { name, type } = random.pick(columns);
  return `CHECK (${conditionOver(random, name, type.family)})${random.chance(0.15) ? ' NOT ENFORCED' : ''}`;
}

const KEYS = {
  primary: ['PRIMARY KEY (n)'],
  descending: ['PRIMARY KEY (n DESC)'],
  unique: ['UNIQUE KEY (n)'],
  counter: ['id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY'],
  keyless: [],
} as const;

const PARTITIONS = [
  'PARTITION BY HASH (n) PARTITIONS 3',
  'PARTITION BY KEY (n) PARTITIONS 2',
  'PARTITION BY RANGE (n) (PARTITION low VALUES LESS THAN (5), PARTITION `hi gh` VALUES LESS THAN MAXVALUE)',
  'PARTITION BY LIST (n % 2) SUBPARTITION BY HASH (n) SUBPARTITIONS 2 (PARTITION even VALUES IN (0), PARTITION odd VALUES IN (1))',
];
const UNPARTITIONABLE = /FULLTEXT|SRID|FOREIGN|AUTO_INCREMENT|UNIQUE KEY \((?!n\))/;

const several = <T>(count: number, make: (at: number) => T): readonly T[] =>
  Array.from({ length: count }, (_, at) => make(at));

interface Context {
  /** The tables that a foreign key may refer to. */
  readonly parents: readonly Table[];
  /** Whether all sessions have the same settings. */
  readonly isUniform: boolean;
}

/**
 * If sessions compute different values for an indexed virtual column, an update or a delete corrupts
 * the index or crashes a stock server, which leaves nothing to compare with. So only uniform schemas
 * and append-only tables have such indexes.
 */
export function table(random: Random, stem: string, { parents, isUniform }: Context): Table {
  const isAppendOnly = !isUniform && random.chance(0.3);
  const name = oddName(random, stem);
  const columns = several(random.whole(2, 6), (at) => ({
    ...column(random, `c${at}`),
    ...((isUniform || isAppendOnly) && { allowsComputedIndex: true }),
  }));
  const key = random.pick([
    'primary',
    'primary',
    'descending',
    'unique',
    'counter',
    'keyless',
    'keyless',
  ] as const);
  const parent = parents.length > 0 && random.chance(0.6) ? random.pick(parents) : undefined;
  const action = (): string =>
    isAppendOnly ? 'RESTRICT' : random.pick(['CASCADE', 'SET NULL', 'RESTRICT']);
  const items = [
    'n INT NOT NULL',
    ...columns.map(({ sql }) => sql),
    ...several(random.whole(0, 2), (at) => generatedColumn(random, `g${at}`, columns)).flat(),
    ...KEYS[key],
    ...several(random.whole(0, 2), () => index(random, columns)),
    ...(random.chance(0.25) ? [check(random, columns)] : []),
    ...(parent === undefined
      ? []
      : [
          'parent INT',
          `FOREIGN KEY (parent) REFERENCES ${parent.name} (n) ON DELETE ${action()} ON UPDATE ${action()}`,
        ]),
  ].join(', ');
  const isPartitioned = !UNPARTITIONABLE.test(items) && random.chance(0.3);
  const options = [
    random.chance(0.2) && `COLLATE ${collation(random)}`,
    random.chance(0.2) && `ROW_FORMAT = ${random.pick(['COMPACT', 'REDUNDANT', 'COMPRESSED'])}`,
    isPartitioned && random.pick(PARTITIONS),
  ];
  return {
    name,
    sql: [`CREATE TABLE ${name} (${items})`, ...options.filter(Boolean)].join(' '),
    columns,
    hasParent: parent !== undefined,
    isAppendOnly,
    canBeParent: !isPartitioned && key !== 'counter' && key !== 'keyless',
  };
}
