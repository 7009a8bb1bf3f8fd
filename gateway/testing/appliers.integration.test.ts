import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { before, test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { argvOf, run as runProgram } from '../../common/system/run.ts';
import { testPrograms, type TestMember } from '../../testing/harness/servers.ts';
import { rows, run, value } from './queries.ts';
import { bed, onEachMember, session } from './shared-bed.ts';

/* Tests writes that the replicas' appliers would compute differently, or could not apply. */

const BOOKING = 'id SERIAL, at TIMESTAMP NULL, day VARCHAR(10) AS (DATE(at)) STORED';
/** The first row needs no zone. In the zone of `leaveOtherZone`, the second is on another day. */
const booking = (table: string): string =>
  `INSERT ${table} (at) VALUES (NULL), ('2020-01-01 21:30')`;

const MARKED = 'START TRANSACTION; CALL holdfast_operator.log_time_zone(); SAVEPOINT zone;';

let elsewhere: Connection;

before(async () => {
  await bed.startGateway(0);
  elsewhere = await session(
    'CREATE TABLE preceding (id SERIAL, at TIMESTAMP NULL)',
    `CREATE TABLE abroad (${BOOKING})`,
    "SET time_zone = '+14:00'",
  );
});

/** Leaves the replicas' appliers in a zone that is not the global one. */
const leaveOtherZone = () => elsewhere.query('INSERT abroad (at) VALUES (NOW())');

/** The zone in which a replay of a member's binary log, as by a restore, applies each write to a table. */
async function replayedZones(member: TestMember, table: string): Promise<readonly string[]> {
  using root = await member.connectAsRoot();
  const base = String(await value(root, 'SELECT @@log_bin_basename'));
  const files = (await rows(root, 'SHOW BINARY LOGS')).map(([name]) =>
    join(dirname(base), String(name)),
  );
  const { mysqlbinlog } = await testPrograms();
  const argv = argvOf(mysqlbinlog, ['--no-defaults', '--base64-output=DECODE-ROWS', ...files]);
  const { stdout } = await runProgram(argv, { env: mysqlbinlog.env });
  const zones: string[] = [];
  let current = '';
  for (const [, zone, name] of stdout.matchAll(/time_zone='(.+?)'|Table_map: `\w+`.`(\w+)`/g)) {
    current = zone ?? current;
    if (name === table) zones.push(current);
  }
  return zones;
}

async function assertDays(table: string, count: number): Promise<void> {
  for (const stored of await onEachMember(
    `SELECT day, COUNT(*) FROM ${table} WHERE at IS NOT NULL GROUP BY day`,
  ))
    assert.deepEqual(stored, [['2020-01-01', count]]);
}

test("replicas compute a generated column in the session's zone, and log that zone, however a write reaches it", async () => {
  await session(
    `CREATE TABLE booking (${BOOKING})`,
    'CREATE TABLE request (id SERIAL)',
    'CREATE VIEW booked AS SELECT at FROM booking',
    `CREATE TRIGGER books AFTER INSERT ON request FOR EACH ROW ${booking('booking')}`,
    `CREATE FUNCTION books() RETURNS INT DETERMINISTIC BEGIN ${booking('booking')}; RETURN 1; END`,
    `CREATE PROCEDURE book() BEGIN INSERT preceding VALUES (); ${booking('booking')}; END`,
    `CREATE PROCEDURE book_alone() BEGIN ${MARKED} CALL book(); COMMIT; END`,
  );
  const scripts = [
    [booking('booking')],
    [booking('booked')],
    ['INSERT request VALUES ()'],
    ["DO GET_LOCK('pinned', 0)", booking('booking'), "DO RELEASE_LOCK('pinned')"],
    ['SET autocommit = 0', booking('booking'), 'SET autocommit = 1'],
    ['BEGIN', 'INSERT preceding VALUES ()', booking('booking'), 'COMMIT'],
    ['BEGIN', 'SAVEPOINT s', booking('booking'), 'ROLLBACK TO s', booking('booking'), 'COMMIT'],
    [
      'BEGIN',
      'SAVEPOINT s',
      'INSERT preceding VALUES ()',
      'ROLLBACK TO s',
      'CALL book()',
      'COMMIT',
    ],
    ['BEGIN', 'INSERT preceding VALUES ()', 'COMMIT AND CHAIN', booking('booking'), 'COMMIT'],
    ['BEGIN', 'INSERT preceding VALUES ()', 'BEGIN', booking('booking'), 'COMMIT'],
    ['BEGIN', 'INSERT preceding VALUES ()', 'DO 1; BEGIN', booking('booking'), 'COMMIT'],
    ['BEGIN', `INSERT preceding VALUES (); ${booking('booking')}`, 'COMMIT'],
    ['BEGIN', 'CALL book()', 'COMMIT'],
    ['BEGIN', 'SELECT books()', 'COMMIT'],
    ['CALL book_alone()'],
    [`PREPARE s FROM "${booking('booking')}"`, 'BEGIN', 'EXECUTE s', 'COMMIT'],
    ["XA START 'x'", booking('booking'), "XA END 'x'", "XA PREPARE 'x'", "XA COMMIT 'x'"],
  ];
  for (const zone of ['DEFAULT', "'-05:00'"]) {
    const connection = await bed.connect({ multipleStatements: true });
    await connection.query(`SET time_zone = ${zone}`);
    for (const script of scripts) {
      await leaveOtherZone();
      await run(connection, ...script);
    }
  }
  await assertDays('booking', 34);
  const expected = ['+00:00', '-05:00'].flatMap((zone) => scripts.map(() => zone));
  for (const member of bed.cluster.members)
    assert.deepEqual(await replayedZones(member, 'booking'), expected);
});

test('replicas convert text with a UTC offset to the zone of its writer', async () => {
  const connection = await session(
    'CREATE TABLE parsed (id SERIAL, at TEXT, day CHAR(10) AS (DATE(CAST(at AS DATETIME))) STORED)',
  );
  await leaveOtherZone();
  await connection.query("INSERT parsed (at) VALUES (NULL), ('2020-01-01 21:30:00+00:00')");
  await assertDays('parsed', 1);
});

test('CREATE TABLE … SELECT is refused if its expressions may need the zone', async () => {
  const fill = 'CREATE TABLE filled (day CHAR(10) AS (DATE(at)) STORED) SELECT at FROM abroad';
  const connection = await session(
    `CREATE PROCEDURE fills() ${fill}`,
    'CREATE TABLE dates (day DATE, n DECIMAL(9, 2)) AS (SELECT DATE(at) AS day FROM abroad)',
    'CREATE TABLE doubled (twice INT AS (id * 2)) SELECT id, DATE(at) FROM abroad',
  );
  for (const sql of [fill, `DO 1; ${fill}`, 'CALL fills()'])
    await assert.rejects(connection.query(sql), { errno: 1235, message: /Create it empty/ }, sql);
});

test('a write is refused if the replicas cannot be given its zone', async () => {
  const write = booking('stay');
  const connection = await session(
    `CREATE TABLE stay (${BOOKING})`,
    `CREATE PROCEDURE stays() ${write}`,
    `CREATE PROCEDURE commits() BEGIN COMMIT; ${write}; END`,
    `CREATE PROCEDURE travels() BEGIN SET time_zone = '+09:00'; ${write}; END`,
    `CREATE PROCEDURE commits_early() BEGIN ${MARKED} COMMIT; ${write}; COMMIT; END`,
    `CREATE PROCEDURE marks() BEGIN ${MARKED} ${write}; COMMIT; END`,
    'CREATE EVENT daily ON SCHEDULE EVERY 1 DAY DISABLE DO CALL marks()',
    'CREATE PROCEDURE reports() INSERT preceding (at) SELECT at FROM stay',
    'CALL reports()',
  );
  const refuses = (sql: string, message: RegExp) =>
    assert.rejects(connection.query(sql), { errno: 1235, message }, sql);
  await refuses('CALL stays()', /begins with CALL/);
  await refuses('CALL commits_early()', /begins with CALL/);
  await refuses(`CREATE EVENT e ON SCHEDULE EVERY 1 DAY DO ${write}`, /begins with CALL/);
  await refuses(`DO 1; ${write}`, /in a transaction/);
  await connection.query('BEGIN');
  await refuses('CALL commits()', /begins with CALL/);
  await refuses(`COMMIT; ${write}`, /one statement at a time/);
  await refuses('CALL travels()', /SET time_zone in a command of its own/);
  await refuses(`SET time_zone = '+09:00'; ${write}`, /SET time_zone in a command of its own/);
  await refuses(write.replace(' ', " /*+ SET_VAR(time_zone = '+09:00') */ "), /SET time_zone/);
  await run(connection, 'INSERT preceding VALUES ()', "SET time_zone = '+09:00'");
  await refuses(write, /has written without this zone/);
  const batching = await bed.connect({ multipleStatements: true });
  await batching.query('BEGIN; INSERT preceding VALUES ()');
  await assert.rejects(batching.query(write), { errno: 1235, message: /without this zone/ });
  await batching.query('COMMIT');
  await run(connection, 'COMMIT', 'LOCK TABLES stay WRITE');
  await refuses(write, /without LOCK TABLES/);
  await run(connection, 'UNLOCK TABLES', 'START TRANSACTION READ ONLY');
  await assert.rejects(connection.query(write), { errno: 1792 });
  await connection.query('COMMIT');
  assert.equal(await value(connection, 'SELECT COUNT(*) FROM stay'), 0);
});

test("logging the zone makes no transaction wait, and changes none of a session's results", async () => {
  const first = await session(
    `CREATE TABLE trip (${BOOKING})`,
    'BEGIN',
    'SAVEPOINT s',
    booking('trip'),
    'ROLLBACK TO s',
    'SELECT 1 UNION SELECT 2 UNION SELECT 3',
    booking('trip'),
  );
  assert.deepEqual(await rows(first, 'SELECT ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID()'), [
    [2, 3, 3],
  ]);
  await session('SET innodb_lock_wait_timeout = 1', booking('trip'));
  // The transaction's snapshot begins only here.
  assert.equal(await value(first, 'SELECT COUNT(*) FROM trip'), 4);
  // A prepared XA transaction would keep a second marker locked on an old primary only.
  using root = await (await bed.primary()).connectAsRoot();
  const markers = `SELECT COUNT(*) FROM performance_schema.data_locks
    WHERE OBJECT_NAME = 'gateway_zone_markers' AND LOCK_DATA REGEXP '^[0-9]+$'`;
  const locked = Number(await value(root, markers));
  await session('BEGIN', 'CALL holdfast_operator.log_time_zone()');
  assert.equal(await value(root, markers), locked + 1);
  await first.query('COMMIT');
  await assertDays('trip', 2);
});

test('replicas use the sql_mode and lc_time_names that a transaction sets after its first write', async () => {
  await session(
    `CREATE TABLE padded (c CHAR(9) PRIMARY KEY, d DATE, size INT AS (LENGTH(c)) STORED,
      month VARCHAR(20) AS (DATE_FORMAT(d, '%M')) STORED)`,
    'BEGIN',
    'INSERT preceding VALUES ()',
    "SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH', lc_time_names = 'de_DE'",
    "INSERT padded (c, d) VALUES ('a', '2020-01-01')",
    'COMMIT',
  );
  for (const stored of await onEachMember('SELECT size, month FROM padded'))
    assert.deepEqual(stored, [[9, 'Januar']]);
});

test("a framework's settings at login lead to no refusal, and only a transaction's first write gets a marker", async () => {
  const connection = await session(
    `CREATE TABLE post (id SERIAL, views INT UNSIGNED CHECK (views >= 0), at TIMESTAMP,
      rest BIGINT AS (views - 1) STORED, share DECIMAL(9, 4) AS (views / 3), live INT AS (at IS NULL))`,
    `CREATE TABLE visit (${BOOKING})`,
    'CREATE PROCEDURE publish() INSERT post (views, at) VALUES (1, NOW())',
    "SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci, time_zone = '+00:00', sql_mode = 'TRADITIONAL'",
    'CALL publish()',
    "SET time_zone = '+09:00', sql_mode = CONCAT(@@sql_mode, ',NO_AUTO_VALUE_ON_ZERO')",
    'INSERT post (views, at) SELECT 1, at FROM visit',
    'BEGIN',
    'CALL publish()',
    'UPDATE post SET views = views + 1',
    'SELECT * FROM visit FOR UPDATE',
    'COMMIT',
  );
  assert.deepEqual(await rows(connection, "SHOW SESSION STATUS LIKE 'Com_savepoint'"), [
    ['Com_savepoint', '1'],
  ]);
});

test('a table with a stored column that depends on the zone needs a key for updates', async () => {
  const connection = await session(
    'CREATE TABLE arrival (n INT NOT NULL, at TIMESTAMP, hour INT AS (HOUR(at)) STORED)',
    "INSERT arrival (n, at) VALUES (1, '2020-01-01 12:00')",
    "SET time_zone = '-05:00'",
  );
  await assert.rejects(connection.query('UPDATE arrival SET n = 2'), {
    errno: 1235,
    message: /Add a primary key/,
  });
  await run(connection, 'ALTER TABLE arrival ADD UNIQUE (n)', 'UPDATE arrival SET n = 2');
  const [first, ...others] = await onEachMember('SELECT n, hour FROM arrival');
  assert.deepEqual(others, [first, first]);
});

test('a delete is refused if the key has a stored column that depends on the zone', async () => {
  const columns = 'n INT, at TIMESTAMP, day DATE AS (DATE(at)) STORED, twice INT AS (n * 2) STORED';
  const days = "(n, at) VALUES (1, '2020-01-01 12:00'), (2, '2020-01-02 02:00')";
  const connection = await session(
    `CREATE TABLE by_day (${columns}, PRIMARY KEY (day))`,
    `CREATE TABLE by_copy (${columns}, copy DATE AS (day) STORED PRIMARY KEY)`,
    `CREATE TABLE by_twice (${columns}, PRIMARY KEY (twice))`,
    ...['by_day', 'by_copy', 'by_twice'].map((table) => `INSERT ${table} ${days}`),
    // In this zone, replicas would compute the first row's day for the second row.
    "SET time_zone = '-05:00'",
    'DELETE FROM by_twice WHERE n = 2',
  );
  for (const table of ['by_day', 'by_copy'])
    await assert.rejects(connection.query(`DELETE FROM ${table} WHERE n = 2`), { errno: 1235 });
  for (const stored of await onEachMember('SELECT n FROM by_twice'))
    assert.deepEqual(stored, [[1]]);
});

test('a stored column by which replicas search is written only with the global sql_mode and locale', async () => {
  const connection = await session(
    'CREATE TABLE sized (c CHAR(9), size INT AS (LENGTH(c)) STORED PRIMARY KEY)',
    "CREATE TABLE named (d DATE, month VARCHAR(20) AS (DATE_FORMAT(d, '%M')) STORED)",
    "INSERT sized (c) VALUES ('a'), ('123456789')",
    "INSERT named (d) VALUES ('2020-01-01')",
  );
  for (const [variable, setting, sql] of [
    ['sql_mode', 'PAD_CHAR_TO_FULL_LENGTH', 'DELETE FROM sized WHERE size = 1'],
    ['lc_time_names', 'de_DE', 'DELETE FROM named'],
  ] as const) {
    await connection.query(`SET ${variable} = '${setting}'`);
    await assert.rejects(connection.query(sql), { errno: 1235, message: new RegExp(variable) });
    await run(connection, `SET ${variable} = DEFAULT`, sql);
  }
  for (const stored of await onEachMember('SELECT size FROM sized UNION ALL SELECT 0 FROM named'))
    assert.deepEqual(stored, [[9]]);
});

test('an update or a delete is refused exactly while replicas would search by a SPATIAL index', async () => {
  const columns = 'n INT NOT NULL, g POINT NOT NULL SRID 0';
  const connection = await session(
    `CREATE TABLE place (${columns}, v INT AS (n + 1) INVISIBLE, KEY (v), SPATIAL KEY (g), KEY (n))`,
    `CREATE TABLE \`pla\`\`cé\` (${columns}, KEY (n), SPATIAL KEY (g))`,
    'CREATE VIEW places AS SELECT n FROM place',
    'CREATE PROCEDURE forget() DELETE FROM place',
    'INSERT place VALUES (1, POINT(1, 1))',
    'INSERT `pla``cé` SELECT * FROM place',
    'UPDATE `pla``cé` SET n = 2 WHERE n IN (SELECT n FROM place)',
    "PREPARE s FROM 'DELETE FROM place'",
  );
  const refusal = { errno: 1235, message: /Add a primary key/ };
  for (const sql of [
    'UPDATE place SET n = 2',
    'WITH one AS (SELECT 1) DELETE FROM place',
    'INSERT place VALUES (1, POINT(1, 1)) ON DUPLICATE KEY UPDATE n = 2',
    'DO 1; DELETE FROM place',
    'DELETE FROM places',
    'CALL forget()',
    'EXECUTE s',
  ])
    await assert.rejects(connection.query(sql), refusal, sql);
  await assert.rejects(connection.execute('DELETE FROM place WHERE n = ?', [1]), refusal);

  await run(connection, 'ALTER TABLE place ADD PRIMARY KEY (n)', 'UPDATE place SET n = 2');
  await connection.query('ALTER TABLE `pla``cé` ALTER INDEX n INVISIBLE');
  await assert.rejects(connection.query('DELETE FROM `pla``cé`'), refusal);
  await run(connection, 'CREATE TABLE `café` (n INT)', 'DELETE FROM `café`');
  for (const stored of await onEachMember('SELECT a.n, b.n FROM place a, `pla``cé` b'))
    assert.deepEqual(stored, [[2, 2]]);
});

test("a stored program's write is refused if replicas would use another sql_mode", async () => {
  const padding = "SET sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'";
  const procedure = (name: string) => `CREATE PROCEDURE ${name}() INSERT word (c) VALUES ('a')`;
  const connection = await session(
    'CREATE TABLE word (id SERIAL, c CHAR(9), n INT AS (LENGTH(c)) STORED)',
    procedure('trims'),
    padding,
    procedure('pads'),
  );
  const refusal = { errno: 1235, message: /sql_mode for a stored program/ };
  await run(connection, 'BEGIN', 'CALL pads()');
  await assert.rejects(connection.query('CALL trims()'), refusal);
  await run(connection, 'COMMIT', 'SET sql_mode = DEFAULT', 'BEGIN', 'CALL trims()');
  await assert.rejects(connection.query('CALL pads()'), refusal);
  await connection.query('COMMIT');
  for (const stored of await onEachMember('SELECT n FROM word ORDER BY id'))
    assert.deepEqual(stored, [[9], [1]]);
});
