import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { GatewayBed, SHOP } from '../../testing/harness/gateway.ts';
import { outcomeOf, rows, run, untilRunning, value } from '../testing/queries.ts';
import {
  closeStatement,
  fetchRows,
  openCursor,
  prepare,
  RawClient,
  resetStatement,
  type RawCommand,
} from '../testing/raw-client.ts';
import { COM } from './constants.ts';
import { join } from './packets.ts';

/*
 * Tests cursors, session tracking and connection attributes through the gateway. The expected bytes
 * come from a direct connection to MySQL.
 */

type Script = readonly RawCommand[];

const FIVE = prepare('SELECT id FROM five ORDER BY id');
const TRACK_ALL = `SET session_track_system_variables = 'time_zone,timestamp,last_insert_id,sql_mode',
  session_track_state_change = 1, session_track_transaction_info = 'CHARACTERISTICS'`;
const READ_TRACKING =
  'SELECT @@session_track_system_variables, @@session.session_track_gtids, @@session_track_state_change';
const WRITE = 'UPDATE counter SET n = n + 1';

const bed = await GatewayBed.start();
after(() => bed.stop());
const session = async (...statements: string[]) => run(await bed.connect(), ...statements);

before(async () => {
  await bed.startGateway(0);
  await session(
    'CREATE TABLE five (id INT PRIMARY KEY)',
    'INSERT INTO five VALUES (1), (2), (3), (4), (5)',
    'CREATE TABLE counter (id INT PRIMARY KEY, n INT)',
    'INSERT INTO counter VALUES (1, 0)',
    'CREATE TABLE item (id INT PRIMARY KEY AUTO_INCREMENT)',
    `CREATE PROCEDURE handles() BEGIN DECLARE EXIT HANDLER FOR SQLEXCEPTION SELECT 'failed';
      SELECT (SELECT id FROM five) FROM five; END`,
    "CREATE PROCEDURE sets() BEGIN SET time_zone = '+03:00'; SELECT 1; END",
    "CREATE PROCEDURE fails() BEGIN SET time_zone = '+04:00'; SIGNAL SQLSTATE '45000'; END",
  );
});

async function transcript(port: number, script: Script): Promise<string[]> {
  using client = await RawClient.connect(port);
  return [client.login, ...(await client.run(...script))];
}

const READING: Readonly<Record<string, Script>> = {
  'an error that a procedure handles among rows': ['CALL handles()', 'SELECT 1'],
  'a cursor to its end': [
    FIVE,
    fetchRows(1),
    openCursor(),
    ...[2, 0, 3, 1, 1].map((n) => fetchRows(n)),
  ],
  'a cursor that is reset': [FIVE, openCursor(), fetchRows(1), resetStatement(), fetchRows(1)],
  'a cursor that is opened again': [FIVE, openCursor(), fetchRows(2), openCursor(), fetchRows(9)],
  'two cursors': [
    FIVE,
    FIVE,
    openCursor(),
    openCursor(2),
    fetchRows(2),
    closeStatement(),
    'SET @a = 1',
    fetchRows(9, 2),
  ],
  'a large fetch': [
    prepare('SELECT REPEAT(id, 50000) FROM five'),
    openCursor(),
    fetchRows(4),
    fetchRows(4),
  ],
  'the default trackers': [
    'SET NAMES latin1',
    "SET @a = 1, sql_mode = ''",
    'USE shop',
    join([COM.initDb], 'shop'),
    'CALL sets()',
    'CALL fails()',
    'DO 1',
    READ_TRACKING,
    "SHOW VARIABLES LIKE 'session_track%'",
  ],
  'trackers of several results': [
    "SET time_zone = '+01:00'; SELECT REPEAT(id, 50000) FROM five; DO 1; SET autocommit = 0",
  ],
  'trackers that are turned off': [
    "SET session_track_schema = OFF, @@session_track_system_variables = ''",
    'USE shop',
    'SET NAMES latin1',
    Buffer.of(COM.resetConnection),
    'USE shop',
  ],
  'tracker settings that are saved and restored': [
    'SET @old = @@session_track_system_variables',
    TRACK_ALL,
    'SET SESSION session_track_system_variables = @old, session_track_state_change = DEFAULT',
    READ_TRACKING,
  ],
  'invalid tracker settings': [
    "SET time_zone = '+01:00', session_track_gtids = 'no'",
    "SET session_track_gtids = OWN_GTID, time_zone = 'no'",
    READ_TRACKING,
    "SET session_track_system_variables = 'no'",
    'SHOW WARNINGS',
    'SELECT @@time_zone',
  ],
  'tracker settings that pin the session': [
    'SET session_track_state_change = (SELECT 1 FROM DUAL)',
    'SET @a = 1',
    "SET sql_mode = ''",
    READ_TRACKING,
  ],
};

/**
 * Scripts for the write port only. The read port refuses writes, and flags its transactions as
 * read-only.
 */
const WRITING: Readonly<Record<string, Script>> = {
  'a write that asks for a cursor': [prepare(WRITE), openCursor(), fetchRows(1)],
  'a cursor that outlasts its transaction': [
    'SET autocommit = 0',
    FIVE,
    openCursor(),
    fetchRows(1),
    'SET autocommit = 1',
    WRITE,
    fetchRows(9),
  ],
  'tracker settings without autocommit': [
    'SET autocommit = 0',
    "SHOW VARIABLES LIKE 'session_track%'",
    'SET session_track_schema = 0',
    'TABLE five',
    'SET session_track_gtids = OWN_GTID',
    'SET session_track_schema = 1',
    'SELECT @@session_track_state_change',
    'COMMIT',
    READ_TRACKING,
  ],
  'a condition that does not exist': [
    'INSERT INTO five VALUES (1)',
    'GET DIAGNOSTICS CONDITION 9 @a = MYSQL_ERRNO',
    'SHOW WARNINGS',
  ],
  'trackers of transactions': [
    TRACK_ALL,
    'TRUNCATE item',
    'INSERT INTO item VALUES ()',
    'SET @a = 1',
    'DO 1',
    'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE',
    'BEGIN',
    'TABLE five',
    'DO 1',
    'INSERT INTO item VALUES ()',
    'COMMIT',
    'INSERT INTO five VALUES (1)',
    'DO 1',
    'SET autocommit = 0',
    WRITE,
    'ROLLBACK',
  ],
};

for (const [name, script] of Object.entries({ ...READING, ...WRITING }))
  test(`the gateway returns the same bytes as a direct MySQL connection for ${name}`, async () => {
    const expected = await transcript((await bed.primary()).port, script);
    assert.deepEqual(await transcript(bed.port, script), expected);
    if (name in READING) assert.deepEqual(await transcript(bed.readPort, script), expected);
  });

test(
  'a client receives a complete empty result set even if a stored program has opened a cursor',
  { timeout: 20_000 },
  async () => {
    const open = 'DECLARE ids CURSOR FOR SELECT id FROM five; OPEN ids; CLOSE ids';
    const connection = await session(
      `CREATE PROCEDURE scans() BEGIN ${open}; SELECT 1 LIMIT 0; SELECT 2 AS n; END`,
      `CREATE FUNCTION zero() RETURNS INT READS SQL DATA BEGIN ${open}; RETURN 0; END`,
    );
    assert.deepEqual((await rows(connection, 'CALL scans()')).slice(0, 2), [[], [[2]]]);
    assert.deepEqual(await rows(connection, 'SELECT id FROM five WHERE zero()'), []);
    assert.deepEqual((await connection.execute('SELECT id FROM five WHERE zero()'))[0], []);
  },
);

test('a client can set a session tracking variable after XA END, and FOUND_ROWS() keeps its value', async () => {
  const connection = await session(
    'TABLE five',
    "XA START 'a'",
    "XA END 'a'",
    'SET session_track_schema = 0',
  );
  assert.equal(await value(connection, 'SELECT FOUND_ROWS()'), 5);
  assert.equal(await value(connection, 'SELECT @@session_track_schema'), 0);
  await connection.end();
});

test("a statement gets the client's value of a session tracking variable, or error 1235", async () => {
  const connection = await bed.connect({ multipleStatements: true });
  const hidden = { errno: 1235, message: /gateway's session_track values/ };
  for (const sql of [
    'SELECT @@session_track_state_change FROM five',
    'DO @saved := @@session_track_state_change',
    'DO 1; UPDATE five SET id = id WHERE @@session_track_state_change',
    'BEGIN; SELECT @@session_track_gtids',
  ])
    await assert.rejects(connection.query(sql), hidden, sql);
  assert.equal(await value(connection, 'SELECT @@session_track_state_change'), 0);
  await connection.query('COMMIT; SET session_track_gtids = OWN_GTID; BEGIN');
  assert.equal(await value(connection, 'SELECT @@session_track_gtids'), 'OWN_GTID');
  await connection.end();
});

test('a KILL inside a multi-statement query accepts the connection ID that the gateway gave to a client', async () => {
  const killer = await bed.connect({ multipleStatements: true });
  const victim = await session();
  const sleeping = value(victim, 'SELECT SLEEP(60)');
  await untilRunning(killer, 'SELECT SLEEP(60)');
  const results = await rows(killer, `DO 1; SELECT 1; KILL QUERY ${victim.threadId}; SELECT 2`);
  assert.deepEqual([results[1], results[3], await sleeping], [[[1]], [[2]], 1]);
  assert.equal(await outcomeOf(killer.query(`DO x; KILL ${victim.threadId}`)), 1054);
  assert.equal(await value(victim, 'SELECT 3'), 3);
  assert.deepEqual((await rows(killer, `KILL ${victim.threadId}; SELECT 1`))[1], [[1]]);
  assert.equal(await outcomeOf(victim.query('DO 1')), 'closed');
});

test('query attributes do not change the parameter values of a statement', async () => {
  const connection = await session();
  const attributes = {
    trace: 'x'.repeat(300),
    none: null,
    number: 1.5,
    flag: true,
    at: new Date(),
  };
  for (const values of [
    [],
    ['a'],
    ['a', null, 3, 'd', 'e', 'f', 'g', null],
    ['x'.repeat(2 ** 21)],
  ]) {
    const query = {
      sql: `SELECT 0${', ?'.repeat(values.length)}`,
      values,
      attributes,
      rowsAsArray: true,
    };
    assert.deepEqual((await connection.query(query))[0], [[0, ...values]]);
    assert.deepEqual((await connection.execute(query))[0], [[0, ...values]]);
  }
});

const CONTINUED: Readonly<Record<string, readonly [before: Script, after: Script]>> = {
  'an open cursor of the transaction': [
    ['SET autocommit = 0', FIVE, openCursor(), fetchRows(2), 'DO 1', fetchRows(1)],
    [fetchRows(9), 'COMMIT'],
  ],
  'a closed cursor of the transaction': [
    ['SET autocommit = 0', FIVE, openCursor(), fetchRows(2), closeStatement()],
    ['TABLE five', 'COMMIT'],
  ],
  'a cursor that is not read again': [
    [FIVE, openCursor(), fetchRows(2)],
    [resetStatement(), fetchRows(1), openCursor(), fetchRows(9)],
  ],
  'tracker settings among others': [
    [
      "SET sql_mode = 'ANSI', session_track_system_variables = CONCAT(@@session_track_system_variables, ',sql_mode'), NAMES latin1",
    ],
    ['DO 1', 'SELECT @@sql_mode', "SET sql_mode = ''", READ_TRACKING],
  ],
  'tracker settings in a transaction': [
    [`DO 1; ${TRACK_ALL}; SET @a = 1`, 'BEGIN', 'TABLE five', 'SET session_track_schema = 0'],
    ['DO 1', 'COMMIT', 'USE shop'],
  ],
};

const LOST_CURSORS: readonly Script[] = [
  [FIVE, openCursor(), fetchRows(2)],
  [FIVE, openCursor(), fetchRows(1), 'BEGIN', fetchRows(1)],
  ['BEGIN', FIVE, openCursor(), fetchRows(1), 'COMMIT', 'BEGIN', 'DO 1', fetchRows(1)],
  ['BEGIN', prepare('SELECT UUID() FROM five'), openCursor(), fetchRows(2)],
];

const attributeOf = (connection: Connection): Promise<unknown> =>
  value(
    connection,
    `SELECT attr_value FROM performance_schema.session_account_connect_attrs
    WHERE processlist_id = CONNECTION_ID() AND attr_name = 'team'`,
  );

const gtidIn = ([response = '']: readonly string[]): string =>
  /[\da-f-]{36}:\w+:\d+$/.exec(response)?.[0] ??
  assert.fail(`No GTID in ${JSON.stringify(response)}`);

test('a failover preserves session tracking and connection attributes, and closes a session that uses a lost cursor', async (t) => {
  using clients = new DisposableStack();
  const begin = async (script: Script, port = bed.port) => {
    const client = clients.use(await RawClient.connect(port));
    await client.run(...script);
    return client;
  };
  const { port } = await bed.primary();
  const continued = [];
  for (const [name, [first, rest]] of Object.entries(CONTINUED)) {
    const expected = await (await begin(first, port)).run(...rest);
    continued.push({ name, rest, expected, client: await begin(first) });
  }
  const lost = await Promise.all(LOST_CURSORS.map((script) => begin(script)));
  const named = await bed.connect({ connectAttributes: { team: 'first' } });
  const changed = await bed.connect({ connectAttributes: { team: 'first' } });
  changed.config.connectAttributes = { team: 'second' };
  await changed.changeUser(SHOP);
  const attributes = () => Promise.all([named, changed].map(attributeOf));
  assert.deepEqual(await attributes(), ['first', 'second']);
  const writer = await begin(['SET session_track_gtids = OWN_GTID']);
  const earlier = gtidIn(await writer.run(WRITE));

  let written = Promise.resolve(['']);
  await bed.killDuringCommit(() => void (written = writer.run(WRITE)));

  for (const { name, rest, expected, client } of continued)
    await t.test(`a failover preserves ${name}`, async () =>
      assert.deepEqual(await client.run(...rest), expected),
    );
  await t.test(
    'the gateway closes a session that fetches from a cursor that was lost in a failover',
    async () => {
      for (const client of lost) assert.deepEqual(await client.run(fetchRows(1)), ['closed']);
    },
  );
  await t.test('a failover preserves connection attributes', async () =>
    assert.deepEqual(await attributes(), ['first', 'second']),
  );
  await t.test(
    'session tracking reports the GTID of a commit that was in flight during a failover',
    async () => {
      const gtids = [earlier, gtidIn(await written), gtidIn(await writer.run(WRITE))];
      assert.equal(new Set(gtids).size, 3);
      assert.equal(await value(named, `SELECT GTID_SUBSET('${gtids.join()}', @@gtid_executed)`), 1);
    },
  );
});

test("a cursor opened through the gateway's read-only port stays usable when its replica lags, but not when that replica fails", async () => {
  await bed.primary();
  using reader = await RawClient.connect(bed.readPort);
  const shows = async (sql: string, text: string) =>
    (await reader.run(sql))[0]?.includes(text) === true;
  await waitFor('a replica', () => shows("SELECT REPEAT('x', 3 * @@read_only)", 'xxx'));
  const [where = ''] = await reader.run('SELECT @@port', FIVE, openCursor(), fetchRows(1));
  const replica =
    bed.cluster.members.find(({ port }) => where.includes(String(port))) ?? assert.fail(where);
  let other = await bed.connect({ port: bed.readPort });
  const isThere = async () => (await value(other, 'SELECT @@port')) === replica.port;
  while (!(await isThere())) other = await bed.connect({ port: bed.readPort });
  using blocker = await replica.connect('operator');
  await blocker.query('LOCK TABLES shop.counter READ');
  await session(WRITE);
  await waitFor('another reader to leave', async () => !(await isThere()));
  assert.ok((await reader.run(fetchRows(1)))[0]?.startsWith('\0\0\u0002\0\0\0 |'));
  await replica.kill('SIGKILL');
  assert.deepEqual(await reader.run(fetchRows(1)), ['closed']);
});
