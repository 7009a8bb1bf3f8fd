import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { sameEverywhere } from '../../operator/testing/load.ts';
import { TEST_PASSWORDS } from '../../testing/harness/servers.ts';
import { isClosed, outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, session, watchHolds } from './shared-bed.ts';

before(async () => {
  await Promise.all([bed.startGateway(0), bed.startGateway(1)]);
  await session(
    'CREATE TABLE item (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20) UNIQUE, data LONGBLOB)',
    'CREATE TABLE line (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20))',
    'CREATE TABLE audit (id INT PRIMARY KEY AUTO_INCREMENT)',
    'CREATE TABLE note (id INT PRIMARY KEY AUTO_INCREMENT, name VARCHAR(20))',
  );
  await sameEverywhere(bed.cluster.members);
});

test('statements have the same results as on a direct connection', async () => {
  const statements = [
    'CREATE TABLE same (id INT PRIMARY KEY AUTO_INCREMENT, n TINYINT UNIQUE)',
    'INSERT INTO same (n) VALUES (1), (2)',
    'SELECT ROW_COUNT()',
    'INSERT INTO same VALUES (50, 3)',
    'SELECT LAST_INSERT_ID()',
    'INSERT IGNORE INTO same (n) VALUES (1000)',
    'SHOW WARNINGS',
    'INSERT INTO same (n) VALUES (1)',
    'SHOW WARNINGS',
    'SELECT SQL_CALC_FOUND_ROWS n FROM same ORDER BY id LIMIT 1',
    'UPDATE same SET n = n + 10 WHERE id < 3',
    'SELECT ROW_COUNT() AS changed',
    'DELETE FROM same WHERE id = 50; SELECT ROW_COUNT(), NULL',
    'SELECT nonsense',
    'SHOW WARNINGS',
    'BEGIN',
    'INSERT INTO same (n) VALUES (11)',
    'SHOW WARNINGS',
    'CREATE TABLE same (id INT)',
    'SHOW WARNINGS',
    'INSERT INTO same VALUES (60, 60)',
    'SHOW WARNINGS',
    'SELECT ROW_COUNT()',
    'SET TRANSACTION READ ONLY',
    'DELETE FROM same',
    'BEGIN',
    'DELETE FROM same',
    'COMMIT',
    'CREATE PROCEDURE two() BEGIN SELECT 1; INSERT INTO same (n) VALUES (7); SELECT 2; END',
    'CALL two()',
    'DROP PROCEDURE two',
    'DROP TABLE same',
  ];
  const through = async (port: number) => {
    const connection = await bed.connect({ port, multipleStatements: true });
    const results = [];
    for (const sql of statements) {
      const result = await connection.query(sql).then(
        ([first]) => first,
        ({ errno, message }) => ({ errno, message }),
      );
      const shown = JSON.stringify(result, (name, one) => {
        // Without session tracking, mysql2 misreads the length prefix of `info` as its first
        // character.
        if (name === 'info') return /R.*/.exec(one)?.[0];
        return name === 'serverStatus' ? one & 0b1011 : name === 'stateChanges' ? undefined : one;
      });
      results.push([sql, shown]);
    }
    return results;
  };
  assert.deepEqual(await through(bed.port), await through((await bed.primary()).port));
});

test('ROW_COUNT() is 0 after a ping', async () => {
  const connection = await session(
    "INSERT INTO item (id, name) VALUES (1, 'ping')",
    'DELETE FROM item',
  );
  await connection.ping();
  assert.equal(await value(connection, 'SELECT ROW_COUNT()'), 0);
});

test('packets over 16 MiB pass in both directions', async () => {
  const connection = await bed.connect();
  for (const length of [0xff_ff_ff - 4, 0xff_ff_ff + 5]) {
    const data = Buffer.alloc(length, 0xfe);
    const [result] = await connection.execute(
      { sql: 'SELECT CAST(? AS BINARY)', rowsAsArray: true },
      [data],
    );
    assert.ok(data.equals((result as Buffer[][])[0]?.[0] ?? Buffer.of()));
  }
});

test('COM_RESET_CONNECTION and COM_CHANGE_USER clear the session', async () => {
  await bed.asRoot("CREATE USER other IDENTIFIED BY 'other-password'");
  const connection = await session(
    'SET @a = 1',
    'BEGIN',
    "INSERT INTO item (name) VALUES ('reset')",
  );
  await connection.reset();
  assert.deepEqual(
    await rows(connection, "SELECT @a, DATABASE(), COUNT(*) FROM item WHERE name = 'reset'"),
    [[null, 'shop', 0]],
  );
  await connection.changeUser({
    user: 'other',
    password: 'other-password',
    database: 'information_schema',
  });
  assert.equal(await value(connection, 'SELECT CURRENT_USER()'), 'other@%');
  await assert.rejects(connection.changeUser({ user: 'shop', password: 'wrong' }), { errno: 1045 });
});

test("KILL accepts the connection ID from the gateway's handshake, and the killed session is not reconnected", async () => {
  const victim = await bed.connect();
  const killer = await bed.connect();
  const sleeping = value(victim, 'SELECT SLEEP(100)');
  await untilRunning(killer, 'SELECT SLEEP(100)');
  await killer.query(`KILL QUERY ${victim.threadId}`);
  assert.equal(await sleeping, 1);
  await killer.query(`KILL ${victim.threadId}`);
  await assert.rejects(victim.query('SELECT 1'), isClosed);
});

test('logins are refused for wrong passwords, internal accounts and host restrictions', async () => {
  await bed.asRoot(`CREATE USER near@'127.0.0.1' IDENTIFIED BY 'p', twice IDENTIFIED BY 'p',
    twice@'10.0.0.1' IDENTIFIED BY 'q', revoked IDENTIFIED BY 'p'`);
  const logIn = (user: string, password: string) => bed.connect({ user, password, database: '' });
  for (let count = 0; count < 6; count += 1) await logIn('revoked', 'p');
  await bed.asRoot("ALTER USER revoked IDENTIFIED BY 'new'");
  for (const [user, password] of [
    ['shop', 'wrong'],
    ['shop', ''],
    ['revoked', 'p'],
    ['near', 'p'],
    ['twice', 'p'],
    ['holdfast_operator', TEST_PASSWORDS.operator],
    ["'holdfast_operator'", TEST_PASSWORDS.operator],
  ] as const)
    await assert.rejects(logIn(user, password), { errno: 1045 }, user);
  // Try many names, because MySQL gives each unknown user a random authentication plugin.
  for (let number = 0; number < 20; number += 1)
    await assert.rejects(logIn(`unknown${number}`, 'p'), { errno: 1045, sqlState: '28000' });
  await assert.rejects(bed.connect({ database: 'mysql' }), { errno: 1044 });
});

test('an oversized login is refused before its payload arrives', async () => {
  const socket = connect(bed.port, '127.0.0.1').resume();
  socket.write(Buffer.of(0xff, 0xff, 0xff, 1));
  const received: Buffer[] = [];
  await once(
    socket.on('data', (chunk: Buffer) => received.push(chunk)),
    'close',
  );
  assert.match(Buffer.concat(received).toString(), /exceeds its size limit/);
});

test('the read port connects to a replica, switches to another member when that replica lags, and refuses writes', async () => {
  const reader = await bed.connect({ port: bed.readPort });
  let port: unknown;
  await waitFor('a replica', async () => {
    port = await value(reader, 'SELECT IF(@@read_only, @@port, 0)');
    return Number(port) !== 0;
  });
  await assert.rejects(reader.query('DELETE FROM item'), { errno: 1290 });
  // The read port must accept UNLOCK TABLES, because mysqldump sends it.
  await reader.query('UNLOCK TABLES');
  const blocker = await (
    bed.cluster.members.find((one) => one.port === Number(port)) ?? assert.fail()
  ).connect('operator');
  await blocker.query('LOCK TABLES shop.note READ');
  await session("INSERT INTO note (name) VALUES ('late')");
  await waitFor('the row', async () => (await value(reader, 'SELECT COUNT(*) FROM note')) === 1);
  blocker.destroy();
});

/**
 * Maps each schema to two SQL strings. The first creates a stored program or view that takes a
 * named lock or creates a temporary table. The second runs that program or view.
 */
const HIDDEN = {
  locking: ["CREATE FUNCTION f() RETURNS INT RETURN GET_LOCK('hidden', 0)", 'SELECT f()'],
  triggering: [
    `CREATE TABLE t (id INT PRIMARY KEY); CREATE PROCEDURE p() DO GET_LOCK('triggered', 0);
     CREATE TRIGGER g AFTER INSERT ON t FOR EACH ROW CALL p()`,
    'INSERT INTO t VALUES (1)',
  ],
  viewing: ["CREATE VIEW v AS SELECT GET_LOCK('viewed', 0) AS taken", 'SELECT * FROM v'],
  creating: [
    'CREATE FUNCTION f() RETURNS INT BEGIN CREATE TEMPORARY TABLE t (a INT); RETURN 1; END',
    'SELECT f()',
  ],
  dropped: ["CREATE FUNCTION f() RETURNS INT RETURN GET_LOCK('dropped', 0)", 'SELECT f()'],
} as const;

test('after kill -9 of the primary, each session either continues with its state intact or gets an error', async (t) => {
  const settings = await session(
    "SET NAMES latin1 COLLATE latin1_german1_ci, time_zone = '+03:00', sql_mode = 'ANSI_QUOTES'",
    'SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED',
    "SET @name = 'it'",
    'INSERT INTO item (id, name) VALUES (100, 1)',
    "INSERT INTO item (name) VALUES ('generated')",
    'INSERT INTO item (id, name) VALUES (90, 2)',
  );
  const prepared = await bed.connect();
  await prepared.execute('SELECT ? + 1', [1]);
  prepared.unprepare('SELECT ? + 1');
  await prepared.execute('SELECT ? + 2 AS n', [1]);
  await session('BEGIN', "INSERT INTO line (name) VALUES ('gap'), ('gap')", 'ROLLBACK');
  const open = await session('SET TRANSACTION ISOLATION LEVEL SERIALIZABLE', 'BEGIN');
  await open.execute('INSERT INTO line (name) VALUES (?)', ['first']);
  await open.query("INSERT INTO line VALUES (70, 'explicit')");
  await session("INSERT INTO note (name) VALUES ('unchanged')");
  const implicit = await session(
    'SET autocommit = 0',
    'SAVEPOINT early',
    "UPDATE note SET name = 'changed'",
  );
  const random = await session(
    'BEGIN',
    "INSERT INTO item (name) VALUES ('random')",
    'SELECT UUID()',
  );
  const large = await session('BEGIN', `DO LENGTH('${'x'.repeat(5_000_000)}')`);
  const unseen = await session(
    'SET autocommit = 0',
    'DO LAST_INSERT_ID(41)',
    'BEGIN',
    'INSERT INTO line VALUES (1, LAST_INSERT_ID())',
  );
  const counted = await session('SELECT SQL_CALC_FOUND_ROWS id FROM item ORDER BY id LIMIT 1');
  const pinned = await Promise.all(
    [
      "DO GET_LOCK('mine', 0)",
      'CREATE TEMPORARY TABLE scratch (id INT)',
      "PREPARE one FROM 'SELECT 1'",
      'SET timestamp = 1000',
      "DO `get_lock`('quoted', 0)",
    ].map((sql) => session(sql)),
  );
  const collations = await Promise.all(
    [
      'SET CHARACTER SET latin1',
      'SET NAMES latin1 /* NAMES latin1 COLLATE latin1_bin */',
      'SET collation_connection = latin1_bin, character_set_connection = ascii',
      'SET character_set_connection = latin1, collation_connection = latin1_bin',
    ].map((sql) => session(sql)),
  );
  const stale = await run(
    await bed.connect({ multipleStatements: true }),
    'SELECT SQL_CALC_FOUND_ROWS id FROM item LIMIT 1',
    'SELECT 1; SELECT 2',
  );
  const explicit = await session('BEGIN', 'INSERT INTO audit VALUES (500)', 'SELECT ROW_COUNT()');
  const computed = await session('BEGIN', 'INSERT INTO audit VALUES (200 + 200)');
  const hidden: Connection[] = [];
  for (const [name, [definition, use]] of Object.entries(HIDDEN)) {
    await bed.asRoot(`CREATE DATABASE \`${name}\`; CREATE USER '${name}' IDENTIFIED BY 'p';
      GRANT SELECT, INSERT, EXECUTE ON \`${name}\`.* TO '${name}'; USE \`${name}\`; ${definition}`);
    hidden.push(await run(await bed.connect({ user: name, password: 'p', database: name }), use));
  }
  await session('CREATE FUNCTION last_id() RETURNS INT RETURN LAST_INSERT_ID()');
  const knownId = await session('DO LAST_INSERT_ID(7)');
  const lostId = await session('SET autocommit = 0', 'DO LAST_INSERT_ID(7)');
  const bystander = await bed.connect({ user: 'locking', password: 'p', database: 'locking' });
  const haveSeen = (count: number) => async () =>
    (await Promise.all([bed.metrics(0), bed.metrics(1)])).every((page) =>
      page.includes(`\nholdfast_gateway_stateful_databases ${count}\n`),
    );
  await waitFor('the gateways to see the programs', haveSeen(4), 90_000);
  await bed.asRoot('SET ROLE ALL; DROP FUNCTION dropped.f');
  await waitFor('the gateways to miss one', haveSeen(3), 90_000);
  const afterDrop = await bed.connect({ user: 'dropped', password: 'p', database: 'dropped' });
  await afterDrop.query('SELECT 1 AS f');

  await bed.fail('SIGKILL');

  await t.test('session variables and LAST_INSERT_ID() are restored after a failover', async () => {
    const sql = `SELECT @@collation_connection, @@time_zone, @@sql_mode, @@transaction_isolation,
      @name, LAST_INSERT_ID(), DATABASE()`;
    assert.deepEqual(await rows(settings, sql), [
      ['latin1_german1_ci', '+03:00', 'ANSI_QUOTES', 'READ-COMMITTED', 'it', 101, 'shop'],
    ]);
  });
  await t.test('prepared statements are restored after a failover', async () => {
    assert.deepEqual((await prepared.execute('SELECT ? + 2 AS n', [5]))[0], [{ n: 7 }]);
  });
  await t.test(
    'an open transaction keeps its AUTO_INCREMENT IDs and its isolation level across a failover',
    async () => {
      await open.query('SELECT * FROM line');
      const [level] = (await bed.asRoot(`SELECT COUNT(*) AS n FROM information_schema.innodb_trx
      WHERE trx_isolation_level = 'SERIALIZABLE'`)) as unknown[];
      assert.deepEqual(level, { n: 1 });
      await run(open, "INSERT INTO line (name) VALUES ('last')", 'COMMIT');
      assert.deepEqual(await rows(open, 'SELECT * FROM line ORDER BY id'), [
        [3, 'first'],
        [70, 'explicit'],
        [71, 'last'],
      ]);
      await run(implicit, 'RELEASE SAVEPOINT early', 'COMMIT');
      assert.equal(await value(open, 'SELECT name FROM note'), 'changed');
    },
  );
  await t.test(
    'a transaction that cannot be replayed gets error 1213, and its connection stays open',
    async () => {
      await assert.rejects(random.query('COMMIT'), { errno: 1213 });
      assert.equal((await rows(random, 'SHOW WARNINGS'))[0]?.[1], 1213);
      await assert.rejects(unseen.query('COMMIT'), { errno: 1213 });
      await assert.rejects(large.query('SELECT 1 FROM item'), { errno: 1213 });
      assert.equal(await value(random, "SELECT COUNT(*) FROM item WHERE name = 'random'"), 0);
    },
  );
  await t.test('FOUND_ROWS() is recalculated after a failover', async () => {
    assert.equal(await value(counted, 'SELECT FOUND_ROWS()'), 3);
  });
  await t.test(
    'if the FOUND_ROWS() value was lost in a failover, calling FOUND_ROWS() closes the connection instead of returning an older value',
    async () => {
      await stale.query('DO 1');
      await assert.rejects(stale.query('SELECT FOUND_ROWS()'), isClosed);
    },
  );
  await t.test('connection collations are restored after a failover', async () => {
    assert.deepEqual(
      await Promise.all(collations.map((one) => value(one, 'SELECT @@collation_connection'))),
      ['utf8mb4_0900_ai_ci', 'latin1_swedish_ci', 'ascii_general_ci', 'latin1_bin'],
    );
    const [, [field]] = await settings.query("SELECT 'a'");
    assert.equal(field?.characterSet, 5);
  });
  await t.test(
    'after a failover replays an INSERT with an explicit ID, the session has @@insert_id = 0 and no warnings',
    async () => {
      for (const connection of [explicit, computed]) {
        assert.equal(await value(connection, 'SELECT @@insert_id'), 0);
        await connection.query('ROLLBACK');
        assert.deepEqual(await rows(connection, 'SHOW WARNINGS'), []);
      }
    },
  );
  await t.test(
    'a failover closes a session that may have acquired a named lock or temporary table through a function, trigger or view',
    async () => {
      for (const connection of hidden) await assert.rejects(connection.query('SELECT 1'), isClosed);
    },
  );
  await t.test(
    'after a failover, a stored function reads the correct LAST_INSERT_ID(), or the connection is closed',
    async () => {
      assert.equal(await value(knownId, 'SELECT last_id()'), 7);
      await assert.rejects(lostId.query('SELECT last_id()'), isClosed);
    },
  );
  await t.test(
    'a session survives a failover if its schema has a function that calls GET_LOCK(), but the session never ran that function',
    async () => {
      assert.equal(await value(bystander, 'SELECT DATABASE()'), 'locking');
    },
  );
  await t.test(
    'a session survives a failover if a stored function that calls GET_LOCK() was dropped from the schema before the session began',
    async () => {
      assert.equal(await value(afterDrop, 'SELECT DATABASE()'), 'dropped');
    },
  );
  await t.test(
    'a failover closes a connection whose session state cannot be restored',
    async () => {
      for (const connection of pinned) await assert.rejects(connection.query('SELECT 1'), isClosed);
    },
  );
});

test('a switchover delays new transactions, and waits for an open transaction that the gateway could not replay', async () => {
  const first = await bed.primary();
  const [other, open] = await Promise.all([session(), session()]);
  // Begin after a rest, during which the gateways wait for the announcement in the server.
  using root = await first.connectAsRoot();
  const resting = "SELECT 1 FROM performance_schema.processlist WHERE info LIKE 'DO BENCHMARK%'";
  await waitFor('a gateway to rest', async () => (await rows(root, resting)).length > 0);
  await run(open, 'BEGIN', 'SELECT UUID()');
  await open.query("INSERT INTO note (name) VALUES ('finished')");
  const untilHeld = await watchHolds();
  const switchover = bed.switchover();
  const moved = (async () => {
    while ((await value(other, 'SELECT @@port')) === first.port) await sleep(10);
  })();
  await untilHeld();
  assert.equal(await value(open, 'SELECT @@port'), first.port);
  await open.query('COMMIT');
  await Promise.all([switchover, moved]);
  assert.equal(await value(other, "SELECT COUNT(*) FROM note WHERE name = 'finished'"), 1);
});

test('a stopping gateway lets an open transaction finish', async () => {
  const connection = await session('BEGIN', "INSERT INTO note (name) VALUES ('drained')");
  const exits = bed.gateways.map((gateway) => once(gateway, 'exit'));
  for (const gateway of bed.gateways) gateway.kill('SIGTERM');
  await waitFor('the port to close', async () => (await outcomeOf(bed.connect())) !== 'ok');
  await connection.query('COMMIT');
  assert.deepEqual(await Promise.all(exits), [
    [0, null],
    [0, null],
  ]);
  assert.deepEqual(await bed.asRoot("SELECT name FROM shop.note WHERE name = 'drained'"), [
    { name: 'drained' },
  ]);
});
