import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { isClosed } from './queries.ts';
import { bed, session } from './shared-bed.ts';

// With IGNORE_SPACE, `sum (5)` would call the built-in function.
const OPTIONS = {
  flags: ['-IGNORE_SPACE'],
  multipleStatements: true,
  supportBigNumbers: true,
  rowsAsArray: true,
};
const setter = (name: string) =>
  `CREATE FUNCTION \`${name}\`(n INT) RETURNS INT NO SQL BEGIN SET @b = n; RETURN n; END`;
const WRITE = 'UPDATE counter SET n = n + 1';
const SCHEMA = [
  'CREATE TABLE three (n INT PRIMARY KEY, m INT)',
  'INSERT INTO three VALUES (1, 0), (2, 0), (3, 0)',
  'CREATE TABLE counter (id INT PRIMARY KEY, n INT) SELECT 1 AS id, 0 AS n',
  'CREATE TABLE watched (n INT PRIMARY KEY)',
  'INSERT INTO watched VALUES (1)',
  'CREATE TRIGGER watching BEFORE INSERT ON watched FOR EACH ROW SET @b = NEW.n',
  ...['stores', 'rank', 'sum'].map(setter),
  'CREATE FUNCTION selects() RETURNS INT NO SQL BEGIN SELECT 8 INTO @b; RETURN 1; END',
  `CREATE FUNCTION counts() RETURNS INT DETERMINISTIC BEGIN ${WRITE}; RETURN 1; END`,
  'CREATE VIEW setting AS SELECT stores(7) AS n',
  'CREATE VIEW selecting AS SELECT selects() AS n',
  `CREATE PROCEDURE commits() BEGIN ${WRITE}; COMMIT; SIGNAL SQLSTATE '45000'; END`,
  // This definition makes the gateway list the stored programs at once.
  'CREATE PROCEDURE assigns() SELECT 1 INTO @a',
];

const KNOWN = "SET @a = 'old', @b = 'old'";
const TEMPORARY = 'CREATE TEMPORARY TABLE own (n INT)';
const INVALID = 'CREATE TEMPORARY TABLE own (n INT, n INT)';
const FAILOVER = 'FAILOVER';
const READ = 'SELECT @a, @b, @c, COLLATION(@a), COLLATION(@b), LAST_INSERT_ID()';

/**
 * Each case ends with {@link READ}. The failover precedes that query, unless the case marks another
 * place. A statement with a `?` uses the binary protocol.
 */
const CASES: readonly (readonly string[])[] = [
  [KNOWN, 'SELECT 1, 2.50 INTO @A, @`b`', 'SELECT ROW_COUNT(), FOUND_ROWS()'],
  [KNOWN, 'SELECT n, m, 3 FROM three LIMIT 1 INTO @a, @b, @c'],
  [KNOWN, 'SELECT n, m INTO @a, @b FROM three WHERE n = 0', 'SHOW WARNINGS'],
  [KNOWN, 'SELECT n, m INTO @a, @b FROM three', 'SHOW WARNINGS'],
  [KNOWN, 'SELECT @a := n, @c := n FROM three WHERE n = 0'],
  [KNOWN, 'SELECT SQL_CALC_FOUND_ROWS n INTO @a FROM three LIMIT 1', 'SELECT FOUND_ROWS()'],
  [KNOWN, 'SET @a := @b := 1e0, @c = IF(0, @a := 1, LAST_INSERT_ID(4))'],
  [KNOWN, "SET @a = CAST('1x' AS UNSIGNED), @b = NULL", 'SHOW WARNINGS'],
  [KNOWN, "SET @'\\A' = 1", 'SET @"B" = 2, /*!80000 @c = 3, */ @`b` = 4'],
  [KNOWN, 'SET @`á` = 1', 'SET @b = 2'],
  [KNOWN, "SET NAMES latin1 COLLATE latin1_bin, @a = 'x'", "SET @b = 'y'"],
  [KNOWN, 'SET @a = 1, @b = (@c := 2) + (SELECT 1 UNION SELECT 2)'],
  [KNOWN, 'SET @a = 1; SELECT 2 INTO @b; DO @c := 3'],
  [KNOWN, 'VALUES ROW(1, 2) INTO @a, @b', 'UPDATE three SET m = 0 * (@a := n)'],
  [KNOWN, "SHOW TABLES WHERE (@a := 'x') = 'y'", 'EXPLAIN FORMAT = JSON INTO @b SELECT 1'],
  [KNOWN, 'SET @a = ?', 'SELECT ? INTO @b', FAILOVER, READ, 'SELECT ? INTO @b'],
  [KNOWN, 'SET @a = stores(5)'],
  [KNOWN, 'SET @a = `rank`(5)'],
  [KNOWN, 'SET @a = sum (5)'],
  [KNOWN, 'SELECT `rank`(5) INTO @a'],
  [KNOWN, 'SELECT n INTO @a FROM setting'],
  [KNOWN, 'SELECT n INTO @a FROM selecting'],
  [KNOWN, 'SET @a = (TABLE setting)'],
  [KNOWN, 'SELECT stores(5)', 'SET @a = 1'],
  [KNOWN, 'SELECT stores(n), EXP(n * 500) FROM three', 'SET @a = 1'],
  [KNOWN, 'INSERT INTO watched VALUES (1)', 'SET @a = 1'],
  [KNOWN, 'BEGIN', 'INSERT INTO watched VALUES (1)', 'SET @a = 1', 'ROLLBACK'],
  [KNOWN, 'INSERT IGNORE INTO watched VALUES (@a := 1)'],
  [KNOWN, "SET @a = REPEAT('x', 300000)", 'SET @b = 1', 'SELECT 2 INTO @a'],
  [KNOWN, TEMPORARY, 'SET @a = 1', 'SELECT 2 INTO @c', 'DROP TEMPORARY TABLE own'],
  ["DO GET_LOCK('a', 0)", 'SET @a = 1', "SET @b = RELEASE_LOCK('a')"],
  ['SET @a = 1', 'BEGIN', 'SELECT @a + n INTO @a FROM three LIMIT 1', 'SET @b = @a * 2'],
  ['SET autocommit = 0', 'SAVEPOINT s', 'SET @a = 1', 'TABLE three', FAILOVER, 'ROLLBACK TO s'],
  ['SET TRANSACTION READ ONLY', 'SET @a = 1', 'DELETE FROM three WHERE n = 0', 'COMMIT'],
  ['SET TRANSACTION READ ONLY', 'SET @a = 1', FAILOVER, 'DELETE FROM three WHERE n = 0'],
  // Restoring ROW_COUNT() uses a temporary table, about which ROLLBACK must not warn.
  ['BEGIN', WRITE, INVALID, 'ROLLBACK', 'SHOW WARNINGS'],
  ['BEGIN', WRITE, `${TEMPORARY}; DROP TEMPORARY TABLE own; ${INVALID}`, 'ROLLBACK'],
  // A commit that the gateway failed to count would pin the session at its next commit.
  ...[
    [TEMPORARY, TEMPORARY, 'DROP TEMPORARY TABLE own, missing', 'DROP TEMPORARY TABLE own'],
    ['CREATE TEMPORARY TABLE own LIKE three', 'DROP TEMPORARY TABLE IF EXISTS own, three'],
    [`${TEMPORARY} START TRANSACTION`],
    ['CALL commits()'],
    ['SET character_set_connection = utf16', 'CALL commits()'],
    [TEMPORARY, 'CALL commits()', 'DROP TEMPORARY TABLE own'],
    ['LOCK TABLES missing READ', 'LOCK TABLES three READ', 'UNLOCK TABLES'],
    ["PREPARE s FROM 'CREATE TABLE other (n INT)'", 'DEALLOCATE PREPARE s', 'DROP PREPARE s'],
    ["PREPARE s FROM 'SELECT REPEAT(1, counts()), ROUND(1.5, counts())'", 'DROP PREPARE s'],
  ].flatMap((statements) => [
    [...statements, 'COMMIT', WRITE],
    ['BEGIN', WRITE, ...statements, 'COMMIT', WRITE],
  ]),
];

async function resultsOf(connection: Connection, statements: readonly string[]) {
  const results = [];
  for (const sql of statements) {
    const sent = sql.includes('?')
      ? connection.execute<ResultSetHeader>(sql, [1.5])
      : connection.query<ResultSetHeader>(sql);
    results.push(
      await sent.then(
        ([result]) =>
          [result]
            .flat()
            .map((one) => (Array.isArray(one) ? one : [one.affectedRows, one.warningStatus])),
        (error: Error & { errno?: number }) => (isClosed(error) ? 'closed' : error.errno),
      ),
    );
  }
  return results;
}

const direct = async () => bed.connect({ ...OPTIONS, port: (await bed.primary()).port });

test('user variables and results are the same across a failover as on a direct connection', async (t) => {
  await bed.startGateway(0);
  await session(...SCHEMA);
  const runs = [];
  for (const statements of CASES) {
    const [before = [], after = []] = statements
      .join('\n')
      .split(`\n${FAILOVER}\n`)
      .map((part) => part.split('\n'));
    after.push(READ);
    const reference = await direct();
    const expected = await resultsOf(reference, [...before, ...after, 'DO RELEASE_ALL_LOCKS()']);
    await reference.end();
    const connection = await bed.connect(OPTIONS);
    runs.push({
      statements,
      after,
      expected,
      connection,
      seen: await resultsOf(connection, before),
    });
  }
  await bed.fail('SIGKILL');
  for (const { statements, after, expected, connection, seen } of runs)
    await t.test(statements.join('; '), async () => {
      assert.deepEqual([...seen, ...(await resultsOf(connection, after))], expected.slice(0, -1));
      await connection.end();
    });
});
