import assert from 'node:assert/strict';
import { test } from 'node:test';
import { incompatibleObjects } from '../../common/sql/incompatible.ts';
import { skipWithout, startPlainServer } from '../harness/stock-server.ts';

const SCHEMA = `DROP DATABASE IF EXISTS shop; CREATE DATABASE shop; USE shop;
  CREATE TABLE other (name INT);
  CREATE TABLE item (id INT, name TEXT, Größe TEXT, day DATE, made YEAR, flag BIT, doc JSON);
  INSERT INTO item (id, name) VALUES (1, 'a')`;

const ARGUMENTS =
  `id | name | item.name | Größe | day | made | flag | doc | 'a' | _latin1'a' | 1 | RAND()
  | UUID() | NOW() | id + 1 | CONCAT(id) | CONCAT(id) + 1 | LOWER(name) | SHA1(id) | SHA1(name)
  | CAST(id AS CHAR) | CAST(name AS SIGNED) | IFNULL(id, '') | IFNULL(id, 0)`.split('|');

/** Each creates an object, and uses it. */
const CASES = [
  ...ARGUMENTS.flatMap((argument) => [
    `CREATE VIEW v AS SELECT MD5(${argument}) AS hash FROM item; TABLE v`,
    `CREATE PROCEDURE p() SELECT SHA(${argument}) FROM item; CALL p()`,
  ]),
  ...['INT', 'CHAR(3)'].flatMap((type) => [
    `CREATE PROCEDURE p(a ${type}) SELECT MD5(a); CALL p(1)`,
    `CREATE PROCEDURE p() BEGIN DECLARE a, b ${type} DEFAULT 1; SELECT MD5(a); END; CALL p()`,
  ]),
  ...['id', 'name'].map(
    (
      column,
    ) => `CREATE TRIGGER t BEFORE UPDATE ON item FOR EACH ROW SET NEW.name = MD5(NEW.${column});
      UPDATE item SET id = 2`,
  ),
  ...[
    'hash CHAR(32) AS (MD5(name))',
    "hash CHAR(32) DEFAULT (MD5('a'))",
    "CHECK (SHA1(name) <> '')",
    'KEY ((MD5(name)))',
  ].map((part) => `CREATE TABLE page (name CHAR(9), ${part})`),
];

test(
  'the upgrade check reports exactly the calls of MD5() and SHA1() that fail in MySQL 9.7',
  { skip: skipWithout('8.4') || skipWithout('9.7') },
  async () => {
    await using old = await startPlainServer({ series: '8.4' });
    await using next = await startPlainServer();
    await next.sql("INSTALL COMPONENT 'file://component_classic_hashing'");
    const problemsOn = (server: typeof old): Promise<readonly string[]> =>
      incompatibleObjects(
        async (sql) => (await server.sql(sql)).flatMap((row) => Object.values(row)),
        "= 'shop'",
      );
    for (const sql of CASES) {
      await old.sql(`${SCHEMA}; ${sql}`);
      const fails = await next.sql(`${SCHEMA}; ${sql}`).then(
        () => false,
        () => true,
      );
      assert.equal((await problemsOn(old)).length, Number(fails), sql);
      if (!fails) assert.deepEqual(await problemsOn(next), [], sql);
    }
  },
);
