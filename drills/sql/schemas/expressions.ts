import type { Random } from '../../random.ts';
import type { Family } from './types.ts';

/** An expression over one column, and a type that can hold its result. */
export interface Expression {
  readonly sql: string;
  readonly type: string;
}

/** `#` stands for the column. */
const FORMS: Readonly<Record<Family, readonly (readonly [sql: string, type: string])[]>> = {
  number: [
    ['# + 1', 'DOUBLE'],
    ['# - 5', 'DECIMAL(65,10)'],
    ['# / 3', 'DECIMAL(60,20)'],
    ['# % 7', 'INT'],
    ['SIGN(#)', 'TINYINT'],
    ['CONCAT(#)', 'VARCHAR(80)'],
    ['FROM_UNIXTIME(ABS(# % 100) * 3600)', 'DATETIME'],
  ],
  bits: [
    ['BIT_COUNT(#)', 'INT'],
    ['# + 0', 'BIGINT UNSIGNED'],
  ],
  date: [
    ['DATE(#)', 'DATE'],
    ['HOUR(#)', 'INT'],
    ['YEAR(#)', 'INT'],
    ['WEEK(#)', 'INT'],
    ['EXTRACT(WEEK FROM #)', 'INT'],
    ['TO_SECONDS(#)', 'BIGINT'],
    ['CAST(# AS DATETIME)', 'DATETIME'],
    ['# + INTERVAL 1 MONTH', 'DATETIME(6)'],
    ["DATE_FORMAT(#, '%W %e %M')", 'VARCHAR(64)'],
    ['MONTHNAME(#)', 'VARCHAR(32)'],
  ],
  time: [
    ['TIME_TO_SEC(#)', 'INT'],
    ['CAST(# AS TIME)', 'TIME'],
  ],
  text: [
    ['CHAR_LENGTH(#)', 'INT'],
    ['UPPER(LEFT(#, 8))', 'VARCHAR(16)'],
    ["CONCAT(LEFT(#, 30), '|')", 'VARCHAR(32)'],
    ["CONCAT(LEFT(#, 4), 'é')", 'VARCHAR(8)'],
    ["CONCAT(CHAR_LENGTH(#), '😀')", 'VARCHAR(8)'],
    ["REPLACE(LEFT(#, 20), '''', '\\\\')", 'VARCHAR(40)'],
    ['CRC32(#)', 'INT UNSIGNED'],
    ["IF(# LIKE '2%', CAST(# AS DATETIME), NULL)", 'DATETIME'],
  ],
  bytes: [
    ['HEX(LEFT(#, 8))', 'VARCHAR(16)'],
    ['UNHEX(SHA2(#, 256))', 'BINARY(32)'],
    ["LEFT(AES_ENCRYPT(#, 'key'), 16)", 'VARBINARY(16)'],
  ],
  label: [
    ['# + 0', 'BIGINT'],
    ['CONCAT(#)', 'VARCHAR(40)'],
  ],
  json: [
    ['JSON_LENGTH(#)', 'INT'],
    ['JSON_TYPE(#)', 'VARCHAR(20)'],
    ["LEFT(# ->> '$.a', 30)", 'VARCHAR(30)'],
    ["JSON_VALUE(#, '$[0]' RETURNING DECIMAL(30,2))", 'DECIMAL(30,2)'],
    ["JSON_EXTRACT(#, '$[0]')", 'JSON'],
  ],
  geometry: [
    ['ST_GeometryType(#)', 'VARCHAR(24)'],
    ['ST_SRID(#)', 'INT'],
  ],
  vector: [['VECTOR_DIM(#)', 'INT']],
};

/** @param column the quoted name of a column of that family */
export function expressionOver(random: Random, column: string, family: Family): Expression {
  const [form, type] = random.pick(FORMS[family]);
  return { sql: form.split('#').join(column), type };
}

/** A condition that most rows meet. */
export function conditionOver(random: Random, column: string, family: Family): string {
  const { sql } = expressionOver(random, column, family);
  return `CRC32(${sql}) % 5 <> ${random.whole(0, 4)}`;
}
