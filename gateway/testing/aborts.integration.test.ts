import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { outcomeOf, rows, run } from './queries.ts';
import { bed, session } from './shared-bed.ts';

/**
 * Statements whose errors a framework may ignore, each with its outcome (`ok` or an error number)
 * after a failover has rolled back the transaction.
 */
const HARMLESS = {
  'RELEASE SAVEPOINT nested': 1213,
  'SAVEPOINT another': 'ok',
  'SELECT 1': 'ok',
  'SELECT 1 FROM DUAL': 'ok',
  'SELECT 1 FROM wallet LIMIT 0': 1213,
  'SELECT LAST_INSERT_ID()': 1213,
  'SET sql_select_limit = 100': 'ok',
  'SET @user = 1': 'ok',
  'SET autocommit = 0': 'ok',
  'SELECT 1 AS share': 'ok',
  'SELECT 1 AS credit': 'ok',
  'SELECT PI()': 'ok',
  'SHOW COLUMNS FROM wallet': 'ok',
  'DROP TEMPORARY TABLE IF EXISTS scratch': 1213,
};

/**
 * Each test case lists statements with their expected outcomes. A client with autocommit off sends
 * the statements in order after a failover has rolled back the client's transaction. The client
 * continues after every error.
 */
const SEQUELS: readonly Readonly<Record<string, number | string>>[] = [
  { 'SELECT LAST_INSERT_ID()': 1213, 'TABLE wallet': 1213, COMMIT: 1213 },
  { 'DROP TEMPORARY TABLE IF EXISTS scratch': 1213, 'TABLE wallet': 1213, COMMIT: 1213 },
  { 'SELECT side AS share FROM wallet': 1213, COMMIT: 1213 },
  { 'SELECT tidy(1)': 1213, COMMIT: 1213 },
  { 'XA RECOVER': 1213, COMMIT: 1213 },
  { 'SELECT side AS credit FROM wallet': 1213, COMMIT: 1213 },
  { 'TABLE wallet': 1213, 'SET autocommit = 1': 'closed' },
  { 'TABLE wallet': 1213, 'CREATE TABLE copy AS TABLE wallet': 1213 },
  { 'TABLE wallet': 1213, 'CREATE VIEW one AS SELECT 1': 1213 },
  { 'SET autocommit = @@autocommit': 1213, COMMIT: 1213 },
  { 'SET autocommit = 1': 1213, ROLLBACK: 'ok', 'SET autocommit = ON': 'ok' },
  { 'ROLLBACK AND CHAIN': 1213, COMMIT: 1213 },
  { 'RELEASE SAVEPOINT nested': 1213, 'RELEASE SAVEPOINT unknown': 1305, COMMIT: 1213 },
];

async function outcomes(connection: Connection, statements: readonly string[]) {
  const seen = [];
  for (const sql of statements) seen.push(await outcomeOf(connection.query(sql)));
  return seen;
}

await bed.startGateway(0);

test('a transaction that a failover has rolled back is never partially committed', async (t) => {
  const observer = await session(
    'CREATE TABLE wallet (id INT, side INT, PRIMARY KEY (id, side))',
    "CREATE FUNCTION tidy(s TEXT) RETURNS TEXT RETURN REPLACE(s, ' ', '')",
    'CREATE FUNCTION credit(n INT) RETURNS INT BEGIN INSERT INTO wallet VALUES (n, 2); RETURN 1; END',
  );
  let lastId = 0;
  const start = async (begin: string) => {
    const id = (lastId += 1);
    const first = [
      begin,
      'SELECT UUID(), COUNT(*) FROM wallet',
      'SAVEPOINT nested',
      `INSERT INTO wallet VALUES (${id}, 1)`,
    ];
    const sides = async () =>
      (await rows(observer, `SELECT side FROM wallet WHERE id = ${id}`)).flat();
    const second = `INSERT INTO wallet VALUES (${id}, 2)`;
    return { id, first, second, sides, connection: await session(...first) };
  };
  const cases = [];
  for (const begin of ['BEGIN', 'SET autocommit = 0'])
    for (const [sql, outcome] of Object.entries(HARMLESS))
      cases.push({
        begin,
        sql,
        outcome,
        ignoring: await start(begin),
        retrying: await start(begin),
      });
  const sequels = [];
  for (const sequel of SEQUELS) sequels.push({ sequel, ...(await start('SET autocommit = 0')) });
  const chaining = await start('BEGIN');
  const reading = await session('BEGIN', 'SELECT UUID(), COUNT(*) FROM wallet');
  const calling = await start('BEGIN');
  const resetting = await bed.connect({ multipleStatements: true });
  await resetting.query('SET autocommit = 0; INSERT INTO wallet VALUES (0, 1)');
  const twice = [await start('BEGIN'), await start('SET autocommit = 0')] as const;

  await bed.fail('SIGKILL');

  for (const { begin, sql, outcome, ignoring, retrying } of cases) {
    await t.test(
      `if a failover aborts a transaction opened by ${begin}, nothing commits even if the client ignores the error of ${sql}`,
      async () => {
        const { connection, second, sides } = ignoring;
        const seen = await outcomes(connection, [sql, 'SELECT 1 FROM wallet', second, 'COMMIT']);
        assert.deepEqual([seen[0], seen[2]], [outcome, 1213]);
        assert.deepEqual(await sides(), []);
      },
    );
    await t.test(
      `after a failover aborts a transaction (opened by ${begin}, containing ${sql}), the client can retry it without a ROLLBACK, and all rows commit`,
      async () => {
        const { connection, first, second, sides } = retrying;
        const rest = [sql, second, 'COMMIT'];
        let last = await outcomeOf(run(connection, ...rest));
        for (let retries = 0; last === 1213 && retries < 3; retries += 1)
          last = await outcomeOf(run(connection, ...first, ...rest));
        assert.deepEqual([last, await sides()], ['ok', [1, 2]]);
      },
    );
  }
  for (const { sequel, connection, sides } of sequels)
    await t.test(Object.keys(sequel).join('; '), async () => {
      assert.deepEqual(await outcomes(connection, Object.keys(sequel)), Object.values(sequel));
      assert.deepEqual(await sides(), []);
    });
  await t.test(
    "with completion_type = CHAIN, reporting a failover's rollback as error 1213 does not start a new transaction",
    async () => {
      const { connection, second, sides } = chaining;
      const seen = await outcomes(connection, ["SET completion_type = 'CHAIN'", second, second]);
      assert.deepEqual([seen, await sides()], [['ok', 1213, 'ok'], [2]]);
    },
  );
  await t.test(
    'COMMIT gets error 1213 if a client continues reading after a failover has invalidated its transaction snapshot',
    async () => {
      const seen = await outcomes(reading, ['TABLE wallet', 'TABLE wallet', 'COMMIT']);
      assert.deepEqual(seen, [1213, 'ok', 1213]);
    },
  );
  await t.test(
    'after a failover aborts a transaction, a SELECT that calls a writing function gets error 1213',
    async () => {
      const { connection, id, sides } = calling;
      const seen = await outcomes(connection, ['TABLE wallet', `SELECT credit(${id})`]);
      assert.deepEqual([seen, await sides()], [[1213, 1213], []]);
    },
  );
  await t.test(
    'after a failover aborts a transaction, a multi-statement query that begins with ROLLBACK lets the session write again',
    async () => {
      await outcomes(resetting, [
        'ROLLBACK; SET autocommit = 1',
        'INSERT INTO wallet VALUES (0, 2)',
      ]);
      assert.deepEqual(await rows(observer, 'SELECT side FROM wallet WHERE id = 0'), [[2]]);
    },
  );
  await t.test(
    'the COMMIT of a transaction that one failover aborted still gets error 1213 after a second failover',
    async () => {
      await run(twice[0].connection, 'SELECT UUID()');
      await outcomes(twice[1].connection, ['TABLE wallet', 'SELECT UUID() FROM wallet']);
      await bed.fail('SIGKILL');
      for (const { connection } of twice)
        assert.equal(await outcomeOf(connection.query('COMMIT')), 1213);
    },
  );
});

test('if a write gets a table-full error and the primary then fails, the gateway retries the write on the new primary', async () => {
  const [{ uuid }] = (await bed.asRoot('SELECT @@server_uuid AS uuid')) as [{ uuid: string }];
  const alone = await session(
    'CREATE TABLE crate (id INT PRIMARY KEY)',
    `CREATE TRIGGER no_room BEFORE INSERT ON crate FOR EACH ROW
      IF NEW.id > 1 AND @@server_uuid = '${uuid}' THEN SIGNAL SQLSTATE 'HY000' SET MYSQL_ERRNO = 1114; END IF`,
  );
  const inTransaction = await session('BEGIN', 'INSERT INTO crate VALUES (1)');
  const impatient = await session();
  const writes = Promise.all([
    outcomes(alone, ['INSERT INTO crate VALUES (2)']),
    outcomes(inTransaction, ['INSERT INTO crate VALUES (3)', 'COMMIT']),
    // This session waits for longer than it may be idle.
    outcomes(impatient, ['SET wait_timeout = 2', 'INSERT INTO crate VALUES (4)']),
  ]);
  await sleep(3000);
  await bed.fail('SIGKILL');
  assert.deepEqual(await writes, [['ok'], ['ok', 'ok'], ['ok', 'ok']]);
  assert.equal((await rows(alone, 'TABLE crate')).length, 4);
});
