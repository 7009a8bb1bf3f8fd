import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { throttlesHeavyWriters } from './heavy-writers.ts';
import { outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, watchHolds } from './shared-bed.ts';
import { keepsReadersWaiting } from './waiting-readers.ts';

const OPTIONS = {
  multipleStatements: true,
  dateStrings: true,
  supportBigNumbers: true,
  decimalNumbers: false,
};
const session = async (...statements: string[]) => run(await bed.connect(OPTIONS), ...statements);
const direct = async (...statements: string[]) =>
  run(await bed.connect({ ...OPTIONS, port: (await bed.primary()).port }), ...statements);

before(async () => {
  await bed.startGateway(0);
  await session(
    'CREATE TABLE three (n INT PRIMARY KEY, m INT)',
    'INSERT INTO three VALUES (1, 0), (2, 0), (3, 0)',
    'CREATE TABLE stamp (id INT AUTO_INCREMENT PRIMARY KEY, at DATETIME(6) DEFAULT NOW(6), n INT)',
    'CREATE TABLE counted (n INT PRIMARY KEY)',
    'CREATE TRIGGER counting BEFORE INSERT ON counted FOR EACH ROW DO @count := @count + 1',
    'CREATE VIEW clock AS SELECT NOW(6) AS at',
    'CREATE PROCEDURE nothing() DO 1',
    'CREATE PROCEDURE page() SELECT SQL_CALC_FOUND_ROWS n FROM three LIMIT 1',
    'CREATE PROCEDURE saves() SAVEPOINT a',
    'CREATE PROCEDURE answer(OUT n INT) SET n = 42',
    'CREATE PROCEDURE ticks() BEGIN SET @t = NOW(6); DO SLEEP(0.001); SET @t = NOW(6) > @t; END',
    'CREATE PROCEDURE fills() CREATE TEMPORARY TABLE three SELECT 1 AS n',
    'CREATE PROCEDURE runs(q TEXT) BEGIN SET @q = q; PREPARE s FROM @q; EXECUTE s; DROP PREPARE s; END',
    "CREATE PROCEDURE prepares() PREPARE kept FROM 'DO 1'",
  );
});

/** The rows, and the type of each column. */
async function described(connection: Connection, sql: string) {
  const [result, fields] = await connection.query({ sql, rowsAsArray: true });
  return [result, fields.map((one) => [one.columnType, one.flags, one.characterSet, one.decimals])];
}

test('inside a transaction, NOW() advances from statement to statement, and within a procedure', async () => {
  const connection = await session('BEGIN');
  const insert = 'INSERT INTO stamp VALUES ()';
  await run(connection, insert, insert, `${insert}; ${insert}`, insert, 'CALL ticks()');
  assert.deepEqual(await rows(connection, 'SELECT COUNT(DISTINCT at), @t FROM stamp'), [[5, 1]]);
  for (const end of [() => connection.query('ROLLBACK'), () => connection.reset()]) {
    await run(connection, 'ROLLBACK', 'BEGIN');
    const earlier = String(await value(connection, 'SELECT NOW(6)'));
    await end();
    assert.ok(String(await value(connection, 'SELECT NOW(6)')) > earlier);
  }
  await run(connection, 'BEGIN', insert, 'SET timestamp = IF(NOW(), 1000, 0)', insert, 'ROLLBACK');
  assert.equal(await value(connection, 'SELECT UNIX_TIMESTAMP()'), 1000);
});

test("statements that the gateway adds do not change the client's FOUND_ROWS(), ROW_COUNT() or warnings", async () => {
  const connection = await session('SELECT SQL_CALC_FOUND_ROWS @n := n FROM three LIMIT 1');
  const previous = 'SELECT FOUND_ROWS(), ROW_COUNT()';
  assert.deepEqual(await rows(connection, previous), [[3, -1]]);
  await run(connection, 'BEGIN', 'UPDATE three SET m = 1', 'UPDATE three SET m = ROW_COUNT()');
  assert.equal(await value(connection, 'SELECT MAX(m) FROM three'), 3);
  await connection.query('ROLLBACK');
  assert.deepEqual(await rows(connection, 'SHOW WARNINGS'), []);
  const reader = await run(await bed.connect({ port: bed.readPort }), 'SELECT 5 INTO @n');
  assert.deepEqual(await rows(reader, previous), [[1, 1]]);
});

test("through the gateway, ROW_COUNT() is correct in a read-only transaction, and the optimizer trace shows the client's last statement", async () => {
  const reader = await session(
    'START TRANSACTION READ ONLY',
    'SELECT SQL_CALC_FOUND_ROWS n INTO @a FROM three LIMIT 1',
  );
  assert.equal(await value(reader, 'SELECT ROW_COUNT()'), 1);
  const update = 'UPDATE three SET m = 0';
  const tracer = await session("SET optimizer_trace = 'enabled=on'", 'BEGIN', update);
  assert.equal(await value(tracer, 'SELECT query FROM information_schema.optimizer_trace'), update);
  await Promise.all([reader.end(), tracer.end()]);
});

const VALUES = [
  '-5',
  '-9223372036854775808',
  'CAST(5 AS UNSIGNED)',
  '18446744073709551615',
  '1 / 3',
  'CAST(7 AS DECIMAL)',
  '0.1e0 + 0.2e0',
  '-1.2345678901234567e-300',
  '1e300',
  "'Zoë\\\\'''",
  "''",
  "_latin1 X'E9' COLLATE latin1_bin",
  "CONVERT('a' USING utf16)",
  "X'00FF'",
  "JSON_OBJECT('a', 1)",
  'POINT(1, 2)',
  'NULL',
  'CAST(NULL AS DOUBLE)',
];

/**
 * Setup statements, followed by a query that must return the same result after a failover as on a
 * direct connection.
 */
const CONTINUED: readonly (readonly string[])[] = [
  ...VALUES.map((one) => [
    `SET @\`My v\` = ${one}`,
    'SELECT @`my V`, HEX(@`my v`), COLLATION(@`my v`), CAST(JSON_ARRAY(@`my v` + 0) AS CHAR)',
  ]),
  ["SET @a = 'é'", "SET NAMES latin1, sql_mode = 'ANSI'", 'SELECT HEX(@a), COLLATION(@a)'],
  ['SELECT 6 * 7, 1 INTO @a, @b', 'SELECT @a, @b, @c'],
  ['CALL answer(@a)', 'SELECT @a'],
  ['CALL nothing()', 'SELECT 1'],
  ["CALL runs('SELECT 2 INTO @hidden')", 'SELECT @hidden'],
  ["PREPARE s FROM 'DO LAST_INSERT_ID(9)'; EXECUTE s; DEALLOCATE PREPARE s", 'SELECT @@identity'],
  ["DO GET_LOCK('a', 0), GET_LOCK('a', 0)", 'DO RELEASE_ALL_LOCKS()', 'SELECT 1'],
  ['CALL fills()', 'DROP TABLE three', 'SELECT COUNT(*) FROM three'],
  ['SET autocommit = 0', 'CALL fills()', 'DROP TEMPORARY TABLE three', 'COMMIT', 'SELECT 1'],
  ['LOCK TABLES three READ', 'DO @a := 3', 'UNLOCK TABLES', 'SELECT @a'],
  ['SELECT /*+ SET_VAR(div_precision_increment = 2) */ 1', 'SELECT 1 / 3'],
  ["SET NAMES latin1 COLLATE latin1_bin; SET time_zone = '+02:00'", "SELECT 'a', @@time_zone"],
  ['BEGIN', 'TABLE three', 'SET sql_select_limit = 1', 'TABLE three', 'TABLE three'],
  ['SET @a = 1', 'BEGIN', 'SELECT @a', 'SET @a = @a + 1', 'SELECT @a := @a * 5', 'SELECT @a'],
];

const CLOSED: readonly (readonly string[])[] = [
  ["DO GET_LOCK('twice', 0), GET_LOCK('twice', 0)", "DO RELEASE_LOCK('twice')"],
  ['CALL runs("DO GET_LOCK(\'dynamic\', 0)")'],
  ['CALL runs("SET session_track_system_variables = \'\'")'],
  ['CALL fills()', 'ALTER TABLE three RENAME other', 'DROP TEMPORARY TABLE IF EXISTS three'],
  ['CALL prepares()'],
  ["SET @large = REPEAT('x', 300000)"],
];

test('a failover closes a session only if it still holds state that cannot be restored', async (t) => {
  const continued = [];
  for (const statements of CONTINUED) {
    const setup = statements.slice(0, -1);
    const sql = statements.at(-1) ?? '';
    const expected = await described(await direct(...setup), sql);
    continued.push({ setup, sql, expected, connection: await session(...setup) });
  }
  const closed = await Promise.all(CLOSED.map((statements) => session(...statements)));
  const timed = await session('BEGIN', 'INSERT INTO stamp (n) VALUES (1)', 'SELECT * FROM clock');
  await timed.execute('INSERT INTO stamp (n) VALUES (?)', [1]);
  const stamps = 'SELECT id, at FROM stamp WHERE n = 1 ORDER BY id';
  const seen = await rows(timed, stamps);
  const aborted = await session('BEGIN', 'SELECT UUID()', "SET @a = 7, time_zone = '+05:00'");
  const readers = [
    await session('BEGIN', 'SELECT UUID()'),
    await session('BEGIN', 'SELECT UUID()'),
  ];
  const paging = await session();
  const counting = await session('SELECT SQL_CALC_FOUND_ROWS n FROM three LIMIT 1');
  const saving = await session('SET autocommit = 0', 'CALL saves()', 'TABLE three');
  const guarded = await session('BEGIN', "DO GET_LOCK('b', 0)", "DO RELEASE_LOCK('b')");
  const warned = await session('BEGIN', 'CALL fills()', 'DROP TEMPORARY TABLE three');
  const prepared = await session();
  await prepared.execute('SET @who = ?', ['a']);
  const committing = await session('SET @count = 0');
  const waiting = await session('SET @count = 0');

  let sent: Promise<unknown> | undefined;
  await bed.killDuringCommit(() => {
    sent = Promise.all([
      committing.query('INSERT INTO counted VALUES (1)'),
      waiting.query('INSERT INTO counted VALUES (2)'),
    ]);
  });

  for (const { setup, sql, expected, connection } of continued)
    await t.test(`a session survives a failover after ${setup.join('; ')}`, async () => {
      assert.deepEqual(await described(connection, sql), expected);
      await connection.end();
    });
  for (const [index, connection] of closed.entries())
    await t.test(
      `a failover closes a session that has run ${CLOSED[index]?.join('; ')}`,
      async () => {
        assert.equal(await outcomeOf(connection.query('DO 1')), 'closed');
      },
    );
  await t.test(
    'a replayed transaction commits the timestamps that it saw before the failover',
    async () => {
      await timed.query('COMMIT');
      assert.deepEqual(await rows(timed, stamps), seen);
      assert.equal(await value(timed, 'SELECT NOW(6) > MAX(at) FROM stamp'), 1);
    },
  );
  await t.test(
    'variables set in a transaction keep their values when a failover aborts the transaction',
    async () => {
      assert.equal(await outcomeOf(aborted.query('COMMIT')), 1213);
      assert.deepEqual(await rows(aborted, 'SELECT @a, @@time_zone'), [[7, '+05:00']]);
    },
  );
  await t.test(
    "if a read-only transaction's results differ on the new primary, COMMIT succeeds but a further read gets error 1213",
    async () => {
      const next = readers.map((one, index) => one.query(index === 0 ? 'COMMIT' : 'TABLE three'));
      assert.deepEqual(await Promise.all(next.map(outcomeOf)), ['ok', 1213]);
    },
  );
  await t.test('stored procedures can set and read FOUND_ROWS() after a failover', async () => {
    assert.equal(await value(await run(paging, 'CALL page()'), 'SELECT FOUND_ROWS()'), 3);
    await counting.query("CALL runs('SET @found = FOUND_ROWS()')");
    assert.equal(await value(counting, 'SELECT @found'), 3);
  });
  await t.test(
    'a failover aborts a transaction if a savepoint set by a procedure would be lost',
    async () => {
      assert.equal(await outcomeOf(saving.query('ROLLBACK TO a')), 1213);
    },
  );
  await t.test('a failover aborts a transaction that used a named lock', async () => {
    assert.equal(await outcomeOf(guarded.query('COMMIT')), 1213);
  });
  await t.test(
    'if a failover aborts a transaction that created or dropped a temporary table, ROLLBACK gets error 1213',
    async () => {
      assert.equal(await outcomeOf(warned.query('ROLLBACK')), 1213);
    },
  );
  await t.test(
    'a prepared statement that assigns a user variable works after the failover',
    async () => {
      await prepared.execute('SET @who = ?', ['b']);
      assert.equal(await value(prepared, 'SELECT @who'), 'b');
    },
  );
  await t.test(
    'a write that increments a user variable does so exactly once when a failover interrupts the write',
    async () => {
      await sent;
      for (const one of [committing, waiting]) assert.equal(await value(one, 'SELECT @count'), 1);
    },
  );
});

test('writes that a read-only primary refuses take effect once on its successor', async () => {
  const reader = await session(
    'CREATE TABLE refused (n INT)',
    'INSERT INTO refused VALUES (0)',
    'CREATE TABLE released (n INT PRIMARY KEY)',
  );
  const insert = (n: number): string => `INSERT INTO refused VALUES (${n})`;
  const [single, open, committing, altering, late] = await Promise.all([
    session(),
    session('BEGIN', insert(2)),
    session('BEGIN', 'INSERT INTO released VALUES (1)'),
    session(),
    session(),
  ]);
  using operator = await (await bed.primary()).connect('operator');
  const count = 'SELECT COUNT(*) FROM released FOR SHARE';
  const seen = value(reader, count);
  await untilRunning(single, count);
  // This write is refused only when it commits.
  const slow = outcomeOf(late.query('INSERT INTO refused VALUES (5 + SLEEP(0.1))'));
  await operator.query('SET GLOBAL super_read_only = ON');
  const outcomes = Promise.all([
    slow,
    outcomeOf(single.query(insert(1))),
    outcomeOf(run(open, insert(3), 'COMMIT')),
    outcomeOf(altering.query('CREATE TABLE refused_too (n INT)')),
  ]);
  const commit = outcomeOf(committing.query('COMMIT'));
  await sleep(200);
  await bed.fail('SIGKILL');
  assert.deepEqual(new Set(await outcomes), new Set(['ok']));
  // A refused commit lets the reader pass, so its transaction must not be replayed.
  assert.equal(await commit, (await seen) === 0 ? 1213 : 'ok');
  assert.equal(await value(reader, 'SELECT GROUP_CONCAT(n ORDER BY n) FROM refused'), '0,1,2,3,5');
});

test(
  'statements keep waiting for an open transaction during a forced switchover',
  keepsReadersWaiting,
);

test('a switchover waits for the release of a named lock', async () => {
  const { port } = await bed.primary();
  const other = await session();
  const holder = await session("DO GET_LOCK('job', 0)");
  const untilHeld = await watchHolds();
  const switchover = bed.switchover();
  const moved = waitFor('the move', async () => (await value(other, 'SELECT @@port')) !== port);
  await untilHeld();
  assert.equal(await value(holder, "SELECT RELEASE_LOCK('job')"), 1);
  await Promise.all([switchover, moved]);
  assert.notEqual(await value(holder, 'SELECT @@port'), port);
});

test(
  'flow control delays a session that writes heavily only after the session has released its locks',
  throttlesHeavyWriters,
);
