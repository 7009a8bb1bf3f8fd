import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { USERS } from '../../common/names.ts';
import { LIST_DEPENDENT_TABLES, LIST_PROGRAMS, LIST_ROUTINES } from '../procedures/lists.ts';
import { rows, run } from './queries.ts';
import { bed, onEachMember, session } from './shared-bed.ts';

/* Tests updates of keyless tables, in which an applier can change one row twice. */

before(() => bed.startGateway(0));

const DEFINITIONS = [
  'n INT, v TEXT',
  'n INT, v JSON, KEY (n)',
  'n INT, v VARCHAR(9), copy BLOB AS (v) STORED',
  'n INT, v TEXT, next INT AS (v + 1)',
  'n INT, v VARCHAR(9), FULLTEXT (v)',
  'n INT, v TEXT, u INT DEFAULT (NULL), UNIQUE (u)',
];

const repeating = (write: string): string[] => [
  `CREATE FUNCTION $_f(x TEXT) RETURNS INT DETERMINISTIC BEGIN ${write}; RETURN 1; END`,
  'SELECT $_f(new) FROM steps',
];

/** Most of these make a row equal to the next one. `$` is the table. */
const SCRIPTS = [
  ['UPDATE $ SET v = CAST(v + 1 AS CHAR)'],
  ['UPDATE $ AS t SET t.`v` = IF(n = 1, CAST(V + 1 AS CHAR), NULL) WHERE n > 0'],
  ['UPDATE $ SET n = n + 1'],
  ['UPDATE $ SET n = v', 'UPDATE $ SET n = n + 1, v = CAST(n AS CHAR)'],
  ['UPDATE $ SET v = next'],
  ['UPDATE $ JOIN steps ON old = v + 0 SET v = new'],
  ['UPDATE $ SET v = (SELECT new FROM steps WHERE old = v + 0)'],
  ['SET @i = 1', 'UPDATE $ SET v = CAST(@i := @i + 1 AS CHAR)'],
  ['SET @i = 1', 'UPDATE $ SET v = counter()'],
  ['DO LAST_INSERT_ID(1)', 'UPDATE $ SET v = CAST(LAST_INSERT_ID(LAST_INSERT_ID() + 1) AS CHAR)'],
  ['CREATE VIEW $_v AS SELECT v AS w FROM $', 'UPDATE $_v SET w = CAST(w + 1 AS CHAR)'],
  ['CREATE VIEW $_v AS SELECT v, CAST(v + 1 AS CHAR) AS w FROM $', 'UPDATE $_v SET v = w'],
  ['CREATE VIEW $_v AS SELECT v, new FROM $ JOIN steps ON old = v + 0', 'UPDATE $_v SET v = new'],
  ['UPDATE steps JOIN $ AS t ON old = v + 0 SET t.v = new'],
  ["UPDATE $ a, $ b SET a.v = '2', b.v = '3' WHERE a.v + 0 = 1 AND b.v + 0 = 2"],
  repeating('UPDATE $ SET v = x LIMIT 1'),
  repeating('REPLACE $ (u, v) VALUES (1, x)'),
  ['CREATE PROCEDURE $_p(x TEXT) UPDATE $ SET v = x LIMIT 1', ...repeating('CALL $_p(x)')],
  [
    'CREATE TABLE $_o (id INT PRIMARY KEY) SELECT old AS id FROM steps',
    'CREATE TRIGGER $_t AFTER UPDATE ON $_o FOR EACH ROW UPDATE $ SET v = CAST(NEW.id + 1 AS CHAR) LIMIT 1',
    'UPDATE $_o SET id = id',
  ],
  ['CREATE PROCEDURE $_p() UPDATE $ SET v = CAST(v + 1 AS CHAR)', 'CALL $_p()'],
  ["PREPARE s FROM 'UPDATE $ SET v = CAST(v + 1 AS CHAR)'", 'EXECUTE s'],
  ['DO 0; UPDATE $ SET v = CAST(v + 1 AS CHAR)'],
  [
    'CREATE TRIGGER $_t BEFORE UPDATE ON $ FOR EACH ROW SET NEW.v = CAST(OLD.v + 1 AS CHAR)',
    'UPDATE $ SET n = 1',
  ],
  ["REPLACE $ (u, v) VALUES (1, '1'), (1, '2'), (1, '3')"],
  ['INSERT $ (u, v) SELECT 1, new FROM steps ON DUPLICATE KEY UPDATE v = new'],
];

const ER_BAD_FIELD = 1054;
const ER_NOT_SUPPORTED_YET = 1235;

test('an update of a keyless table is refused, or has the same result on every member', async () => {
  const connection = await session(
    'CREATE TABLE steps (old INT PRIMARY KEY, new CHAR(1))',
    "INSERT steps VALUES (1, '2'), (2, '3'), (3, '4')",
    'CREATE FUNCTION counter() RETURNS CHAR(1) NO SQL RETURN @i := @i + 1',
  );
  const cases = DEFINITIONS.flatMap((columns) => SCRIPTS.map((script) => ({ columns, script })));
  for (const [index, { columns, script }] of cases.entries()) {
    const table = `keyless_${index}`;
    await run(
      connection,
      `CREATE TABLE ${table} (${columns})`,
      `INSERT ${table} (n, v) VALUES (1, '1'), (1, '2'), (1, '3')`,
    );
    await run(connection, ...script.map((sql) => sql.replaceAll('$', table))).catch((error) => {
      if (error.errno !== ER_BAD_FIELD && error.errno !== ER_NOT_SUPPORTED_YET) throw error;
    });
    const read = `SELECT n, v + 0 FROM ${table} ORDER BY 1, 2`;
    const expected = await rows(connection, read);
    for (const stored of await onEachMember(read))
      assert.deepEqual(stored, expected, `${columns}: ${script.join('; ')}`);
    await run(connection, `DROP VIEW IF EXISTS ${table}_v`, `DROP TABLE ${table}`);
  }
});

test('only the writes that could change a TEXT column twice need a key', async () => {
  const connection = await session(
    'CREATE TABLE page (name VARCHAR(9) UNIQUE, hits INT, body TEXT)',
    "INSERT page VALUES ('a', 0, ''), ('b', 1, '')",
    'CREATE PROCEDURE edit(new_body TEXT) UPDATE page SET body = new_body',
    "CALL edit('edited')",
    "UPDATE page SET hits = hits + 1, body = CONCAT('page ', name) WHERE body <> ''",
    "PREPARE s FROM 'UPDATE page SET body = ? WHERE hits = 2'",
    "SET @body = 'second'",
    'EXECUTE s USING @body',
    "INSERT page VALUES ('a', 0, '') ON DUPLICATE KEY UPDATE body = CONCAT(body, '.')",
    "REPLACE page VALUES ('c', 0, 'third')",
    'CREATE TABLE published (name VARCHAR(9) PRIMARY KEY, body TEXT)',
    'UPDATE published p JOIN page ON page.name = p.name SET p.body = page.body',
  );
  const append = "UPDATE page SET body = CONCAT(body, '!')";
  await assert.rejects(connection.query(append), { errno: 1235, message: /Add a primary key/ });
  await run(connection, 'ALTER TABLE page ADD PRIMARY KEY (name)', append);
  for (const stored of await onEachMember('SELECT body FROM page ORDER BY name'))
    assert.deepEqual(stored, [['page a.!'], ['second!'], ['third!']]);
  await run(connection, 'ALTER TABLE page DROP PRIMARY KEY, DROP KEY name');
  await assert.rejects(connection.query(append), { errno: 1235 });
});

/** Delays one of the gateway's listings, as thousands of tables or a busy primary would. */
async function slowDown(listing: string, seconds: number) {
  using operator = await (await bed.primary()).connect('operator');
  await operator.query(`DROP PROCEDURE ${listing}`);
  await operator.query(LIST_ROUTINES[listing].replace(/END$/, `DO SLEEP(${seconds}); END`));
  await operator.query(`GRANT EXECUTE ON PROCEDURE ${listing} TO ${USERS.service}`);
}

test('every gateway refuses a write to a new table or by a new program although listing is slow', async () => {
  await bed.startGateway(1);
  const sessions = [await bed.connectTo(0), await bed.connectTo(1)];
  const assertRefused = (sql: string) =>
    Promise.all(sessions.map((one) => assert.rejects(one.query(sql), { errno: 1235 })));
  const append = "UPDATE slow_2 SET v = CONCAT(v, '!')";
  await slowDown(LIST_DEPENDENT_TABLES, 0.6);
  await run(sessions[0], 'CREATE TABLE slow_1 (v TEXT)', 'CREATE TABLE slow_2 (v TEXT)');
  await assertRefused(append);
  await slowDown(LIST_PROGRAMS, 1.5);
  const direct = await bed.connect({ port: (await bed.primary()).port });
  await run(direct, `CREATE PROCEDURE slow_append() ${append}`);
  await assertRefused('CALL slow_append()');
});
