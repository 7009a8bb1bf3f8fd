import assert from 'node:assert/strict';
import { once } from 'node:events';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { EPOCH_TABLE } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { sameEverywhere } from '../../operator/testing/load.ts';
import { BARRIER_TABLE, WITHDRAW } from '../procedures/barrier.ts';
import { outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, onEachMember, session, watchHolds } from './shared-bed.ts';

/*
 * Tests that, without a fault, the gateway's read port and write port behave like a direct
 * connection to MySQL.
 */

let idle: { reader: Connection; done: Promise<unknown> };

async function onReplica() {
  const reader = await bed.connect({ port: bed.readPort });
  await waitFor('a replica', async () => (await value(reader, 'SELECT @@read_only')) === 1);
  return reader;
}

before(async () => {
  await bed.startGateway(0, { NODE_OPTIONS: '--max-old-space-size=96' });
  await session('CREATE TABLE a (id INT PRIMARY KEY)', 'CREATE TABLE b (id INT PRIMARY KEY)');
  await sameEverywhere(bed.cluster.members);
  // Open a session on the gateway's read port, and leave it idle. After ten seconds without reads,
  // the gateway stops polling the replicas. A later test checks that the session keeps its state
  // beyond that point.
  idle = { reader: await run(await onReplica(), 'SELECT 7 INTO @kept'), done: sleep(14_000) };
});

test("the previous statement's row count and warnings read the same through the gateway as on a direct connection", async () => {
  const writes = [
    'INSERT INTO r (n) VALUES (1), (2)',
    'INSERT IGNORE INTO r (n) VALUES (1000), (2000), (3)',
    'INSERT IGNORE INTO r VALUES (1, 1)',
    'INSERT INTO r VALUES (1, 1)',
    'INSERT INTO r (n) VALUES (1.5); UPDATE r SET n = n DIV 2',
    'UPDATE many SET n = n + 1',
    'CREATE TABLE r (a INT)',
    'ALTER TABLE many FORCE, ALGORITHM = COPY',
  ];
  const readers = [
    ['SELECT LAST_INSERT_ID(), ROW_COUNT()'],
    ['SELECT id FROM r WHERE ROW_COUNT() = 2 AND id = LAST_INSERT_ID()'],
    ['prepared SELECT ROW_COUNT()'],
    ['prepared SELECT 1 WHERE ROW_COUNT() = 2'],
    ['SELECT @@warning_count, @@error_count, ROW_COUNT()'],
    [
      '/* tag */ SHOW WARNINGS LIMIT 1, 10',
      'SHOW ERRORS',
      'SHOW COUNT(*) WARNINGS',
      'SHOW WARNINGS',
      'SELECT ROW_COUNT()',
    ],
    ['SHOW WARNINGS; SELECT ROW_COUNT()'],
    ['GET DIAGNOSTICS @n = NUMBER, @r = ROW_COUNT', 'SELECT @n, @r'],
    ['CALL changed()'],
    ['SELECT counted()'],
    ['SELECT * FROM counting'],
    [
      'INSERT INTO seen VALUES (NULL, ROW_COUNT(), 0)',
      'SELECT * FROM seen ORDER BY id DESC LIMIT 1',
    ],
  ];
  const scripts = [
    ...writes.flatMap((write) => readers.map((reader) => [write, ...reader])),
    [
      'INSERT INTO r VALUES (1, 1)',
      'GET DIAGNOSTICS CONDITION 1 @s = RETURNED_SQLSTATE, @m = MESSAGE_TEXT',
      'SELECT @s, @m',
    ],
    ['SELECT * FROM r LIMIT 3', 'SET nonsense = 1', 'SELECT FOUND_ROWS()'],
    ["DO GET_LOCK('a', 0), GET_LOCK('b', 0)", 'SELECT RELEASE_ALL_LOCKS()'],
    ['DELETE FROM seen', 'CREATE TABLE named (`row_count` INT, KEY `row_count` (`row_count`))'],
    ['SELECT * FROM r LIMIT 3', 'INSERT INTO r VALUES ()', 'SELECT FOUND_ROWS(), ROW_COUNT()'],
    ['LOCK TABLES r WRITE', 'ALTER TABLE r DISABLE KEYS', 'INSERT INTO r VALUES ()', 'TABLE seen'],
    ['BEGIN', 'INSERT INTO r VALUES ()', 'COMMIT RELEASE'],
  ];
  const through = async (port: number) => {
    const connection = await bed.connect({ port, multipleStatements: true, rowsAsArray: true });
    await connection.query(`DROP TABLE IF EXISTS r, many, seen, named;
      CREATE TABLE r (id INT PRIMARY KEY AUTO_INCREMENT, n TINYINT);
      CREATE TABLE many (id INT PRIMARY KEY AUTO_INCREMENT, n INT DEFAULT 0);
      INSERT INTO many VALUES ${'(),'.repeat(1000)} ();
      CREATE TABLE seen (id INT PRIMARY KEY AUTO_INCREMENT, given INT, found INT);
      CREATE TRIGGER see BEFORE INSERT ON seen FOR EACH ROW SET NEW.found = ROW_COUNT();
      CREATE OR REPLACE VIEW counting AS SELECT ROW_COUNT() AS n;
      CREATE FUNCTION IF NOT EXISTS counted() RETURNS INT RETURN ROW_COUNT();
      CREATE PROCEDURE IF NOT EXISTS changed() SELECT ROW_COUNT()`);
    const results = [];
    for (const script of scripts) {
      await connection.reset();
      for (const sql of script) {
        const [, prepared] = sql.split('prepared ');
        const result = await (prepared ? connection.execute(prepared) : connection.query(sql)).then(
          ([first]) => first,
          ({ errno }) => errno,
        );
        const shown = JSON.stringify(result, (_, one) => one?.affectedRows ?? one);
        results.push(`${script[0]} | ${sql}: ${shown}`);
      }
    }
    return results;
  };
  assert.deepEqual(await through(bed.port), await through((await bed.primary()).port));
});

test("the gateway does not prevent MySQL's automatic retry of a SELECT that deadlocks with RENAME TABLE on metadata locks", async () => {
  const holder = await session('BEGIN', 'TABLE a');
  const renamer = await session();
  const reader = await session();
  const isWaiting = (count: number) => async () =>
    (await rows(holder, 'SHOW PROCESSLIST')).filter((row) =>
      row.includes('Waiting for table metadata lock'),
    ).length === count;
  const renamed = outcomeOf(renamer.query('RENAME TABLE a TO c, b TO a, c TO b'));
  await waitFor('RENAME to wait', isWaiting(1));
  const read = outcomeOf(reader.query('SELECT * FROM b, a'));
  await waitFor('SELECT to wait', isWaiting(2));
  await holder.query('COMMIT');
  assert.deepEqual([await renamed, await read], ['ok', 'ok']);
});

test('a client that disconnects during a lock wait releases the locks that it holds', async () => {
  const holder = await session("DO GET_LOCK('wanted', 0)");
  const waiter = await session("DO GET_LOCK('held', 0)");
  const sql = "DO GET_LOCK('wanted', 1000)";
  void outcomeOf(waiter.query(sql));
  await untilRunning(holder, sql);
  waiter.destroy();
  assert.equal(await value(await session(), "SELECT GET_LOCK('held', 30)"), 1);
});

test('an autocommit write that waits for a lock survives a client disconnect, but is aborted by KILL QUERY or a lock wait timeout', async () => {
  const holder = await session('BEGIN', 'SELECT * FROM a FOR UPDATE');
  const impatient = await session('SET innodb_lock_wait_timeout = 1');
  const leaving = await session();
  const canceled = await session();
  const sent = [leaving, canceled, impatient].map((one, id) =>
    outcomeOf(one.query(`INSERT INTO a VALUES (${id})`)),
  );
  for (const id of [0, 1]) await untilRunning(holder, `INSERT INTO a VALUES (${id})`);
  leaving.destroy();
  await holder.query(`/* cancel */ KILL QUERY ${canceled.threadId}`);
  assert.deepEqual(await Promise.all(sent.slice(1)), [1317, 1205]);
  await holder.query('COMMIT');
  await waitFor('the row', async () => (await value(canceled, 'SELECT COUNT(*) FROM a')) !== 0);
  assert.deepEqual(await rows(impatient, 'TABLE a'), [[0]]);
});

test('the gateway allows adding an AUTO_INCREMENT column only if all members would assign the same IDs', async () => {
  const connection = await session(
    'CREATE TABLE serial (n INT)',
    'INSERT INTO serial VALUES (9), (8)',
    'ALTER TABLE serial ADD id INT AUTO_INCREMENT PRIMARY KEY',
    'CREATE TABLE `cross ed` (n INT, KEY (n))',
    'BEGIN',
    'INSERT INTO `cross ed` VALUES (1)',
  );
  assert.deepEqual(await rows(connection, 'SELECT n FROM serial ORDER BY id'), [[9], [8]]);
  const members = await Promise.all(bed.cluster.members.map(({ port }) => bed.connect({ port })));
  const untilReplicated = async () => {
    const executed = await value(connection, 'SELECT @@gtid_executed');
    for (const member of members)
      await member.query('DO WAIT_FOR_EXECUTED_GTID_SET(?)', [executed]);
  };
  await session('INSERT INTO `cross ed` VALUES (2)');
  await untilReplicated();
  await connection.query('COMMIT');
  const alter = 'ALTER TABLE shop.`cross ed` ADD id SERIAL';
  const refusal = { errno: 1235, message: /would number these rows differently/ };
  await assert.rejects(connection.query(alter), refusal);
  await assert.rejects(connection.execute(alter), refusal);
  await run(connection, 'ALTER TABLE `cross ed` ORDER BY n', alter);
  await untilReplicated();
  for (const member of members)
    assert.deepEqual(await rows(member, 'SELECT n FROM `cross ed` ORDER BY id'), [[1], [2]]);
});

/** Creates a keyless table, and leaves open an insert that the replicas will store second. */
async function withOverlappingInserts(table: string) {
  const first = await session(
    `CREATE TABLE ${table} (n INT)`,
    'BEGIN',
    `INSERT ${table} VALUES (1)`,
  );
  await session(`INSERT ${table} VALUES (2)`);
  await onEachMember('DO 0');
  return first;
}

const DIFFERENT_ORDER = { errno: 1235, message: /would number these rows differently/ };

test('the gateway checks the row order before dynamic SQL or a stored program adds an AUTO_INCREMENT column', async () => {
  await run(await withOverlappingInserts('crossed'), 'COMMIT');
  await bed.asRoot('CREATE DATABASE elsewhere; GRANT SELECT ON elsewhere.* TO shop');
  const column = 'id INT AUTO_INCREMENT PRIMARY KEY';
  const alter = `ALTER TABLE crossed ADD ${column}`;
  const open = async (...statements: string[]) =>
    run(await bed.connect({ multipleStatements: true }), ...statements);
  const dynamic = 'PREPARE s FROM @sql; EXECUTE s; DEALLOCATE PREPARE s';
  await open(
    `CREATE PROCEDURE add_id() BEGIN DO 0; ${alter}; END`,
    'CREATE PROCEDURE nested() CALL add_id()',
    `CREATE PROCEDURE runs(text TEXT) BEGIN SET @sql = text; ${dynamic}; END`,
    `CREATE PROCEDURE extend(name TEXT, spec TEXT) BEGIN
      SET @sql = CONCAT('ALTER TABLE ', name, ' ADD ', spec); ${dynamic}; END`,
  );
  for (const script of [
    [`PREPARE s FROM '${alter}'`, 'EXECUTE s'],
    [`SET @text = '${alter}'`, 'PREPARE s FROM @text', "SET @text = ''", 'EXECUTE s'],
    ["DO GET_LOCK('migration', 0)", `SET @text = '${alter}'`, 'PREPARE s FROM @text', 'EXECUTE s'],
    [`SET @sql = '${alter}'; ${dynamic}`],
    ["PREPARE s FROM 'CALL add_id()'", 'EXECUTE s'],
    ['CALL nested()'],
    [`CALL runs('${alter}')`],
    [`CALL extend('crossed', '${column}')`],
    [`CREATE PROCEDURE once() BEGIN ${alter}; END; CALL once()`],
    ['USE elsewhere', `USE shop; ${alter}`],
    [`${alter}, ORDER BY n`],
  ]) {
    const connection = await open(...script.slice(0, -1));
    await assert.rejects(connection.query(script.at(-1) ?? ''), DIFFERENT_ORDER, script.join('; '));
  }
  await open(
    'CREATE TABLE with_key (id INT PRIMARY KEY)',
    'USE shop; ALTER TABLE with_key MODIFY id BIGINT AUTO_INCREMENT',
  );
  const connection = await session();
  await assert.rejects(connection.execute('CALL runs(?)', [alter]), DIFFERENT_ORDER);
  await assert.rejects(
    connection.query(`CREATE EVENT later ON SCHEDULE AT NOW() + INTERVAL 1 DAY DO ${alter}`),
    { errno: 1235, message: /An event cannot/ },
  );
  await run(
    connection,
    "CALL extend('crossed', 'note TEXT')",
    "CALL runs('ALTER TABLE crossed ORDER BY n')",
    `CALL extend('crossed', '${column}')`,
  );
  for (const numbered of await onEachMember('SELECT id - n FROM crossed'))
    assert.deepEqual(numbered, [[0], [0]]);
});

test('the row order check includes inserts that are uncommitted when ALTER TABLE arrives', async () => {
  const own = await withOverlappingInserts('own_insert');
  await assert.rejects(own.query('ALTER TABLE own_insert ADD id SERIAL'), DIFFERENT_ORDER);

  const other = await withOverlappingInserts('other_insert');
  const altered = outcomeOf((await session()).query('ALTER TABLE other_insert ADD id SERIAL'));
  await waitFor('a lock wait', async () =>
    (await rows(other, 'SHOW PROCESSLIST')).flat().includes('Waiting for table metadata lock'),
  );
  await other.query('COMMIT');
  assert.equal(await altered, 1235);

  await run(own, 'CREATE TABLE alone (n INT)', 'BEGIN', 'INSERT alone VALUES (1), (2)');
  await assert.rejects(own.query('ALTER TABLE alone ADD id SERIAL nonsense'), { errno: 1064 });
  assert.equal(await value(other, 'SELECT COUNT(*) FROM alone'), 0);
});

test("no session can leave its own div_precision_increment in a member's table cache", async () => {
  await session(
    'CREATE TABLE divided (n INT PRIMARY KEY, third DECIMAL(30, 20) AS (n / 3) STORED)',
    'CREATE TABLE feeder (n INT PRIMARY KEY)',
    'CREATE TRIGGER feed AFTER INSERT ON feeder FOR EACH ROW INSERT divided (n) VALUES (NEW.n)',
    'CREATE VIEW over_divided AS SELECT n FROM divided',
    `CREATE PROCEDURE precise() BEGIN SET div_precision_increment = 20; TABLE divided;
      SET div_precision_increment = DEFAULT; END`,
  );
  await onEachMember('DO 0');
  const refusal = { errno: 1235, message: /global div_precision_increment/ };
  const own = 'SET div_precision_increment = 20';
  const writer = await session(own);
  for (const connection of [writer, await run(await onReplica(), own)]) {
    for (const sql of [
      'SELECT * FROM divided',
      'TABLE over_divided',
      'SHOW CREATE TABLE divided',
      "PREPARE s FROM 'TABLE divided'",
    ])
      await assert.rejects(connection.query(sql), refusal, sql);
    await assert.rejects(connection.prepare('TABLE divided'), refusal);
    assert.equal(
      await value(connection, 'SELECT (COUNT(*) + 1) / 3 FROM feeder'),
      '0.33333333333333333333',
    );
  }
  await run(writer, 'SET div_precision_increment = DEFAULT', "PREPARE early FROM 'TABLE divided'");
  for (const sql of [
    'CALL precise()',
    'SELECT /*+ SET_VAR(div_precision_increment = 20) */ * FROM divided',
    'CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DISABLE DO CALL precise()',
  ])
    await assert.rejects(writer.query(sql), refusal, sql);
  await assert.rejects(run(writer, own, 'EXECUTE early'), refusal);
  await run(writer, 'SET div_precision_increment = DEFAULT', 'INSERT feeder VALUES (1)');

  const setInitConnect = (sql: string) =>
    bed.asRoot(`SET ROLE ALL; SET GLOBAL init_connect = '${sql}'`);
  await setInitConnect(own);
  const initialized = await session();
  await setInitConnect('');
  await assert.rejects(initialized.query('TABLE divided'), refusal);
  for (const stored of await onEachMember('SELECT third FROM divided'))
    assert.deepEqual(stored, [['0.33330000000000000000']]);
});

test("no session can leave its own lc_time_names or NO_UNSIGNED_SUBTRACTION in a member's table cache", async () => {
  const connection = await session(
    'CREATE TABLE named_day (d DATE PRIMARY KEY, name VARCHAR(20) AS (DAYNAME(d)) STORED)',
    'CREATE TABLE reduced (n INT UNSIGNED PRIMARY KEY, less BIGINT AS (n - 5) STORED)',
    'CREATE TABLE signed_reduced (n INT PRIMARY KEY, less BIGINT AS (n - 5) STORED)',
    "SET lc_time_names = 'de_DE', sql_mode = 'NO_UNSIGNED_SUBTRACTION'",
    'INSERT signed_reduced (n) VALUES (1)',
  );
  await assert.rejects(connection.query('TABLE named_day'), {
    errno: 1235,
    message: /global lc_time_names/,
  });
  await assert.rejects(connection.query('TABLE reduced'), {
    errno: 1235,
    message: /global sql_mode/,
  });
  await run(
    connection,
    'SET lc_time_names = DEFAULT, sql_mode = DEFAULT',
    'TABLE named_day',
    'TABLE reduced',
  );
});

test('a temporary MEMORY table is refused where a handler or dynamic SQL could undo its rows unseen', async () => {
  const table = 'TEMPORARY TABLE m (id INT PRIMARY KEY) ENGINE=MEMORY';
  const fill = 'INSERT INTO m VALUES (1), (2), (2); SELECT COUNT(*) FROM m';
  const connection = await session(
    `CREATE PROCEDURE fills() BEGIN DECLARE CONTINUE HANDLER FOR 1062 BEGIN END;
      DROP TEMPORARY TABLE IF EXISTS m; CREATE ${table}; ${fill}; DROP TEMPORARY TABLE m; END`,
    `CREATE PROCEDURE cancels() BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION ROLLBACK;
      CREATE ${table}; END`,
    `CREATE PROCEDURE adds() BEGIN DECLARE CONTINUE HANDLER FOR 1062 BEGIN END; ${fill}; END`,
    `CREATE PROCEDURE keeps(wipe BOOL) BEGIN DECLARE CONTINUE HANDLER FOR NOT FOUND BEGIN END;
      CREATE ${table.replace('m', 'IF NOT EXISTS m')}; IF wipe THEN TRUNCATE m; END IF; END`,
    `CREATE PROCEDURE loops() BEGIN DECLARE CONTINUE HANDLER FOR SQLSTATE '02000' BEGIN END;
      DECLARE CONTINUE HANDLER FOR 1329 BEGIN END; DO (SELECT COUNT(*) FROM m); END`,
    `CREATE FUNCTION safely(n INT) RETURNS INT NO SQL BEGIN
      DECLARE EXIT HANDLER FOR SQLEXCEPTION RETURN 0; RETURN n; END`,
  );
  const caught = { errno: 1235, message: /a handler catches/ };
  await assert.rejects(connection.query('CALL fills()'), caught);
  await assert.rejects(connection.query('CALL cancels()'), caught);
  await run(connection, 'CALL keeps(FALSE)', 'CALL loops()', 'SELECT safely(id) FROM m');
  await assert.rejects(connection.query('CALL adds()'), caught);
  const undone = { errno: 1235, message: /Drop or truncate it/ };
  await run(connection, "PREPARE s FROM 'ROLLBACK'", 'BEGIN', 'INSERT m VALUES (1)');
  await assert.rejects(connection.query('EXECUTE s'), undone);
  await connection.query('ROLLBACK');
  await assert.rejects(connection.query('CALL keeps(FALSE)'), undone);
});

test('a function that was just created directly on the primary reads the previous ROW_COUNT()', async () => {
  const connection = await session(
    'CREATE TABLE changed (n INT)',
    'CREATE TABLE counts (n INT)',
    'INSERT changed VALUES (0), (0), (0)',
  );
  const direct = await bed.connect({ port: (await bed.primary()).port });
  await direct.query('CREATE FUNCTION fresh() RETURNS INT NO SQL RETURN ROW_COUNT()');
  await run(connection, 'UPDATE changed SET n = 1', 'INSERT counts VALUES (fresh())');
  assert.equal(await value(connection, 'TABLE counts'), 3);
});

test('the gateway refuses statements that depend on a session variable that replicas do not receive', async () => {
  await session(
    'CREATE TABLE plain (n INT PRIMARY KEY, share DECIMAL(20, 12) DEFAULT (n / 3))',
    'CREATE TABLE checked (n INT PRIMARY KEY, CHECK (n / 3 > 0))',
    'CREATE TABLE indexed (n INT PRIMARY KEY, KEY ((n / 3)))',
    'CREATE TABLE weekly (d DATE PRIMARY KEY, w INT AS (EXTRACT(WEEK FROM d)) STORED)',
    'CREATE TABLE fixed (d DATE PRIMARY KEY, w INT AS (WEEK(d)) STORED)',
    "CREATE TABLE sealed (n INT PRIMARY KEY, s BLOB AS (AES_ENCRYPT(n, 'k')) STORED)",
    'CREATE TABLE texts (n INT PRIMARY KEY, body TEXT, FULLTEXT (body))',
    'CREATE TABLE stopwords (value VARCHAR(9))',
    'CREATE PROCEDURE add_checked() BEGIN SET @added = 1; INSERT INTO checked VALUES (5); END',
  );
  const cases = [
    {
      name: 'div_precision_increment',
      own: '12',
      refused: [
        'INSERT INTO checked VALUES (1)',
        'UPDATE shop.indexed SET n = 2',
        'CALL add_checked()',
        'SELECT n / 3 FROM checked',
        'OPTIMIZE TABLE indexed',
        'ALTER TABLE plain ADD CHECK (n / 3 > 0)',
      ],
      allowed: [
        'INSERT INTO plain (n) VALUES (3 / 3)',
        'SELECT n / 3 FROM plain',
        'CREATE TABLE thirds SELECT n / 3 AS third FROM plain',
        'CREATE TEMPORARY TABLE own (n INT, CHECK (n / 3 > 0))',
      ],
    },
    {
      name: 'default_week_format',
      own: '3',
      refused: [
        'CREATE TABLE late (d DATE, CHECK (WEEK(IFNULL(d, d)) = 53))',
        'CREATE VIEW weeks AS SELECT WEEK(d) FROM fixed',
        "INSERT INTO weekly (d) VALUES ('2021-01-01')",
      ],
      allowed: [
        'ALTER TABLE fixed ADD CHECK (WEEK(d, 3) = 53)',
        "INSERT INTO fixed (d) VALUES ('2021-01-01')",
      ],
    },
    {
      name: 'block_encryption_mode',
      own: "'aes-256-ecb'",
      refused: ['INSERT INTO sealed (n) VALUES (1)'],
      allowed: ["INSERT INTO texts VALUES (1, HEX(AES_ENCRYPT('a', 'k')))"],
    },
    {
      name: 'innodb_ft_enable_stopword',
      own: 'OFF',
      refused: ['TRUNCATE texts', 'CREATE TABLE copied LIKE texts', 'ALTER TABLE texts FORCE'],
      allowed: ["INSERT INTO texts VALUES (2, 'about')", 'ALTER TABLE plain ADD body TEXT'],
    },
    {
      name: 'innodb_ft_user_stopword_table',
      own: "'shop/stopwords'",
      refused: ['CREATE FULLTEXT INDEX body ON plain (body)'],
      allowed: ['DROP TABLE copied'],
    },
  ];
  for (const { name, own, refused, allowed } of cases) {
    const connection = await bed.connect({ multipleStatements: true });
    const refusal = { errno: 1235, message: new RegExp(`global ${name}. SET it to DEFAULT`) };
    for (const sql of refused) {
      await assert.rejects(connection.query(`SET ${name} = ${own}; DO 1; ${sql}`), refusal, sql);
      await assert.rejects(connection.query(sql), refusal, sql);
      await assert.rejects(connection.execute(sql), refusal, sql);
    }
    await run(connection, ...allowed, `SET ${name} = DEFAULT`, ...refused);
  }
  const overriding = await bed.connect({ multipleStatements: true });
  for (const sql of [
    'INSERT /*+ SET_VAR(div_precision_increment = 12) */ INTO checked VALUES (7)',
    `SET div_precision_increment = 12; DO '${'long'.repeat(2000)}'; INSERT INTO checked VALUES (7)`,
  ])
    await assert.rejects(overriding.query(sql), { errno: 1235, message: /within this query/ });
  const executed = await value(await session(), 'SELECT @@gtid_executed');
  for (const { port } of bed.cluster.members) {
    const member = await bed.connect({ port });
    await member.query('DO WAIT_FOR_EXECUTED_GTID_SET(?, 60)', [executed]);
    assert.deepEqual(await rows(member, 'SELECT share, third, w FROM plain, thirds, fixed'), [
      ['0.333333333333', '0.333333333333', 0],
    ]);
  }
});

test("a connection can be reset after its account's password has changed", async () => {
  await bed.asRoot("CREATE USER rotated IDENTIFIED BY 'old'");
  const connection = await bed.connect({ user: 'rotated', password: 'old', database: '' });
  await bed.asRoot("ALTER USER rotated IDENTIFIED BY 'new'");
  await connection.reset();
  assert.equal(await value(connection, 'SELECT CURRENT_USER()'), 'rotated@%');
});

test('a client can log in through the gateway to change an expired password, unless its account is restricted to a specific host', async () => {
  await bed.asRoot(
    "CREATE USER expired IDENTIFIED BY 'old', near@'127.0.0.1' IDENTIFIED BY 'old' PASSWORD EXPIRE",
  );
  const login = { user: 'expired', password: 'old', database: '' };
  const flags = ['CAN_HANDLE_EXPIRED_PASSWORDS'];
  await assert.rejects(bed.connect(login), { errno: 1862 });
  await assert.rejects(bed.connect({ ...login, flags, user: 'near' }), { errno: 1045 });
  const connection = await bed.connect({ ...login, flags });
  await assert.rejects(connection.query('SELECT 1'), { errno: 1820 });
  await connection.query("ALTER USER USER() IDENTIFIED BY 'new'");
  await connection.reset();
  assert.equal(await value(connection, 'SELECT 1'), 1);
  await bed.connect({ ...login, password: 'new' });
});

test('a read-port session keeps its user variable after being idle for 14 seconds', async () => {
  await idle.done;
  assert.equal(await value(idle.reader, 'SELECT @kept'), 7);
});

test('a read-port session that holds a named lock waits for its lagging replica instead of moving to another member', async () => {
  const reader = await run(
    await onReplica(),
    'SELECT @@port INTO @port',
    "DO GET_LOCK('stays', 0)",
  );
  const port = await value(reader, 'SELECT @port');
  const blocker = await (
    bed.cluster.members.find((one) => one.port === port) ?? assert.fail()
  ).connect('operator');
  const untilHeld = await watchHolds();
  await blocker.query('LOCK TABLES shop.a READ');
  await session('INSERT INTO a VALUES (7)');
  const read = (async () => {
    while ((await value(reader, 'SELECT COUNT(*) FROM a WHERE id = 7')) === 0) await sleep(20);
  })();
  await untilHeld();
  blocker.destroy();
  await read;
  assert.equal(await value(reader, 'SELECT @port = @@port'), 1);
});

test('the read port runs EXPLAIN ANALYZE and CHECKSUM TABLE', async () => {
  const reader = await onReplica();
  assert.match(String(await value(reader, 'EXPLAIN ANALYZE SELECT * FROM b')), /actual time/);
  assert.deepEqual(await rows(reader, 'CHECKSUM TABLE b'), [['shop.b', 0]]);
});

test(
  "KILL closes a read-port session, and the gateway does not retry the session's statement",
  { timeout: 60_000 },
  async () => {
    const reader = await onReplica();
    const [[port, thread] = []] = await rows(reader, 'SELECT @@port, CONNECTION_ID()');
    const observer = await bed.connect({ port: Number(port) });
    const sent = outcomeOf(reader.query('DO SLEEP(20)'));
    await untilRunning(observer, 'DO SLEEP(20)');
    await observer.query('KILL ?', [thread]);
    assert.equal(await sent, 'closed');
  },
);

test('KILL QUERY on the write port interrupts a read-port session on a replica', async () => {
  const reader = await onReplica();
  const observer = await bed.connect({ port: Number(await value(reader, 'SELECT @@port')) });
  const sent = value(reader, 'SELECT SLEEP(30)');
  await untilRunning(observer, 'SELECT SLEEP(30)');
  await session(`KILL QUERY ${reader.threadId}`);
  assert.equal(await sent, 1);
});

test(
  'max_execution_time and wait_timeout apply on the read port and the write port',
  { timeout: 30_000 },
  async () => {
    for (const connection of [await onReplica(), await session()]) {
      await connection.query('SET max_execution_time = 10');
      assert.equal(
        await outcomeOf(connection.query('SELECT SLEEP(9) UNION SELECT SLEEP(9)')),
        3024,
      );
      await connection.query('SET wait_timeout = 1');
      const [error] = await once(connection, 'error');
      assert.match(error.message, /disconnected by the server because of inactivity/);
    }
  },
);

test('the gateway handles a statement with millions of tokens within a 96 MB heap', async () => {
  const connection = await session();
  assert.equal(await value(connection, `SELECT 1${'/**/ '.repeat(6_000_000)}+ 1 AS n`), 2);
});

// The tests from here on must be the last, because they add a second gateway.
test('a new gateway admits its first session while another session holds the global read lock', async () => {
  await bed.asRoot('GRANT FLUSH_TABLES ON *.* TO shop');
  const holder = await session('FLUSH TABLES WITH READ LOCK');
  await bed.startGateway(1);
  const count = async (rows: string) =>
    ((await bed.asRoot(`SELECT 1 FROM ${rows}`)) as unknown[]).length;
  const withdrawals = `information_schema.processlist WHERE state LIKE 'Waiting for global read%' AND info LIKE 'DELETE%gateway_barrier%'`;
  await waitFor('the idle gateway to withdraw', async () => (await count(withdrawals)) > 0);

  const worker = await bed.connectTo(1);
  assert.deepEqual((await worker.query('SELECT 1 AS one'))[0], [{ one: 1 }]);

  await holder.query('UNLOCK TABLES');
  const enrolled = `${BARRIER_TABLE} WHERE gateway = 1 AND epoch > 0`;
  await waitFor("the gateway's row", async () => (await count(enrolled)) === 1);
  // Simulate a request to delete the gateway's row from the barrier table, sent in the previous
  // epoch but arriving only now. The row was written in the current epoch, so the request must not
  // delete it.
  await bed.asRoot(`CALL ${WITHDRAW}(1, (SELECT MAX(epoch) - 1 FROM ${EPOCH_TABLE}))`);
  assert.equal(await count(enrolled), 1);
});

test('a gateway knows a definition as soon as another gateway has confirmed it to its client', async () => {
  if (bed.gateways.length === 1) await bed.startGateway(1);
  const [definer, user] = [await bed.connectTo(0), await bed.connectTo(1)];
  await run(
    user,
    'CREATE TABLE f5 (n INT)',
    'INSERT f5 VALUES (0), (0), (0)',
    'CREATE TABLE f5log (n INT)',
  );
  const logged = async (expression: string) => {
    await run(
      user,
      'DELETE FROM f5log',
      'UPDATE f5 SET n = n + 1',
      `INSERT f5log VALUES (${expression})`,
    );
    return value(user, 'TABLE f5log');
  };
  const define = (body: string) =>
    run(
      definer,
      'DROP FUNCTION IF EXISTS f',
      `CREATE FUNCTION f() RETURNS INT NO SQL RETURN ${body}`,
    );
  await define('7');
  assert.equal(await logged('f()'), 7);
  await define('ROW_COUNT()');
  assert.equal(await logged('f()'), 3);
  await definer.query('CREATE TRIGGER counts BEFORE INSERT ON f5log FOR EACH ROW SET NEW.n = f()');
  assert.equal(await logged('0'), 3);

  await run(user, 'SET div_precision_increment = 20', 'TABLE f5');
  await definer.query('ALTER TABLE f5 ADD third DECIMAL(30, 20) AS (n / 3) STORED');
  await assert.rejects(user.query('TABLE f5'), { errno: 1235 });
  for (const [definition = '', use = ''] of [
    ['RENAME TABLE f5 TO f6', 'TABLE f6'],
    ['CREATE TABLE f7 LIKE f6', 'TABLE f7'],
    ['CREATE VIEW near AS SELECT n FROM f6', 'TABLE near'],
    ['CREATE VIEW far AS SELECT n FROM near', 'TABLE far'],
    [
      'CREATE TRIGGER copies AFTER INSERT ON f5log FOR EACH ROW INSERT f6 (n) VALUES (1)',
      'INSERT f5log VALUES (1)',
    ],
  ]) {
    await definer.query(definition);
    await assert.rejects(user.query(use), { errno: 1235 }, definition);
  }
});
