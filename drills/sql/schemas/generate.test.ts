import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateSchema, seedOf } from './generate.ts';

test('a seed determines its schema', () => {
  assert.deepEqual(generateSchema(7), generateSchema(7));
  assert.notDeepEqual(generateSchema(7), generateSchema(8));
});

test('the name of each table, trigger and view tells its seed', () => {
  const names = generateSchema(42)
    .flat()
    .flatMap((sql) => /^CREATE \w+ `?(\S+)/.exec(sql)?.[1] ?? []);
  assert.deepEqual([...new Set(names.map(seedOf))], [42]);
});

test('200 schemas have every column type, and every kind of index and table', () => {
  const sql = Array.from({ length: 200 }, (_, seed) => generateSchema(seed))
    .flat(2)
    .join('\n');
  const expected = `TINYINT SMALLINT MEDIUMINT BIGINT ZEROFILL DECIMAL FLOAT DOUBLE BIT DATE DATETIME TIMESTAMP
    TIME YEAR CHAR VARCHAR TINYTEXT TEXT MEDIUMTEXT LONGTEXT BINARY VARBINARY TINYBLOB BLOB MEDIUMBLOB LONGBLOB
    ENUM SET JSON GEOMETRY POINT LINESTRING POLYGON MULTIPOINT MULTILINESTRING MULTIPOLYGON GEOMETRYCOLLECTION
    VECTOR STORED VIRTUAL INVISIBLE ARRAY SPATIAL FULLTEXT SUBPARTITION FOREIGN CHECK TRIGGER VIEW ALTER`;
  const words = new Set(sql.match(/\w+/g));
  assert.deepEqual(
    expected.split(/\s+/).filter((word) => !words.has(word)),
    [],
  );
});
