import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { startMembers } from '../../../../testing/harness/servers.ts';
import { rowsFingerprint } from './row-fingerprint.ts';

const { members, stop } = await startMembers({ count: 1 });
after(stop);
const root = await members[0].connectAsRoot();
await root.query(`SET ROLE ALL; SET GLOBAL read_only = OFF; CREATE DATABASE shop; USE shop;
  SET sql_mode = ''`);
const reader = { query: async (sql) => (await root.query(sql))[0] };

async function fingerprintOf(columns, rows, scope) {
  await root.query(
    `DROP TABLE IF EXISTS t; CREATE TABLE t (${columns}); INSERT INTO t VALUES ${rows}`,
  );
  return rowsFingerprint(reader, { database: 'shop', name: 't' }, scope);
}

const nested = (value) => `'${'['.repeat(99)}${value}${']'.repeat(99)}'`;

/** Values of each type that are easily mistaken for one another. */
const NEIGHBORS = {
  'BIGINT UNSIGNED': ['0', '18446744073709551615', '18446744073709551614'],
  'DECIMAL(65,30)': ['1', '1.000000000000000000000000000001'],
  FLOAT: ['1.0000001', '1.0000002'],
  'FLOAT(10,2)': ['1', '1.01'],
  DOUBLE: ['0.1e0 + 0.2e0', '0.3e0'],
  'BIT(9)': ['0', '256'],
  'VARCHAR(9)': ["''", "'a'", "'A'", "'a '", "'á'", "'NULL'"],
  'VARCHAR(9) CHARSET utf16': ["'😀'", "'😁'"],
  LONGBLOB: ["''", "x'00'", "x'0000'", "x'fe'", "x'ff'"],
  "ENUM('', 'a')": ["''", "'invalid'", "'a'"],
  "SET('a', 'b')": ["''", "'a'", "'a,b'"],
  DATE: ["'0000-00-00'", "'2026-00-00'"],
  'TIME(6)': ["'00:00:00.000001'", "'-00:00:00.000001'"],
  'TIMESTAMP(6) NULL': ["'2026-01-01 00:00:00.000001'", "'2026-01-01'"],
  JSON: ["'null'", 'JSON_ARRAY(1.5)', 'JSON_ARRAY(1.5e0)', nested(1), nested(2)],
  GEOMETRY: ['POINT(1, 2)', 'ST_SRID(POINT(1, 2), 3857)'],
  'VECTOR(2)': ["STRING_TO_VECTOR('[1, 2]')", "STRING_TO_VECTOR('[1, 2.000001]')"],
};

test('tells apart the values of every column type, and NULL', async () => {
  for (const [type, values] of Object.entries(NEIGHBORS)) {
    const found = new Set();
    for (const value of ['NULL', ...values])
      found.add(await fingerprintOf(`v ${type}`, `(${value})`, { hasJsonTypes: true }));
    assert.equal(found.size, values.length + 1, type);
  }
});

test('detects values that moved between rows or columns, and duplicate rows', async () => {
  const tables = [
    '(1, 2), (3, 4)',
    '(1, 4), (3, 2)',
    '(2, 1), (4, 3)',
    '(1, 2), (1, 2)',
    '(3, 4), (3, 4)',
  ];
  const found = new Set();
  for (const rows of tables) found.add(await fingerprintOf('a INT, b INT', rows));
  assert.equal(found.size, 5);
});

test('includes invisible and stored generated columns', async () => {
  const plain = await fingerprintOf('a INT, b INT', '(1, 2)');
  assert.equal(await fingerprintOf('a INT, b INT DEFAULT 2 INVISIBLE', '(1)'), plain);
  assert.equal(await fingerprintOf('a INT, b INT AS (a + 1) STORED', '(1, DEFAULT)'), plain);
});

test("does not depend on row order, indexes, or the session's settings", async () => {
  const rows = ["(1, '[1, 2]', 'a', '2026-01-01')", "(2, '[3]', 'b', '2026-06-01')"];
  const columns = 'id INT, tags JSON, code CHAR(5), at TIMESTAMP';
  const plain = await fingerprintOf(columns, rows.join());
  const indexes = 'PRIMARY KEY (id DESC), KEY ((CAST(tags AS UNSIGNED ARRAY)))';
  assert.equal(await fingerprintOf(`${columns}, ${indexes}`, rows.toReversed().join()), plain);
  await root.query(`SET time_zone = '-05:00', sql_mode = 'PAD_CHAR_TO_FULL_LENGTH',
    group_concat_max_len = 4, NAMES latin1`);
  assert.equal(await rowsFingerprint(reader, { database: 'shop', name: 't' }), plain);
});

test('covers the first, a middle and the last column of the widest table', async () => {
  const indexes = Array.from({ length: 1017 }, (_, index) => index);
  const columns = indexes.map((index) => `c${index} ENUM('a')`).join();
  const found = new Set();
  for (const set of [-1, 0, 500, 1016])
    found.add(
      await fingerprintOf(columns, `(${indexes.map((i) => (i === set ? 1 : 'NULL')).join()})`),
    );
  assert.equal(found.size, 4);
});
