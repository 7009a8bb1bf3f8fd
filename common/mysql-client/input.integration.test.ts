import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { raw } from 'mysql2';
import { openReplication, value } from '../../testing/harness/replication.ts';
import { type TestMember, startMembers } from '../../testing/harness/servers.ts';
import type { Transaction } from './index.ts';
import { applyMigrations, clientOf } from './testing/client.ts';

// Tests the client with unusual tables, values and statements. The tests use the error type to
// prove that an invalid call fails immediately. If the client retried the call until the timeout,
// the error would be Unconfirmed or Unavailable.

const LIMIT = { timeout: 60_000 };
const INVALID = { name: 'InvalidInput' };
const SCHEMA = [
  'CREATE TABLE note (id BIGINT AUTO_INCREMENT PRIMARY KEY, body TEXT, doc JSON, `a.b?` INT)',
  // Leave the lowest IDs to the tests that choose their own.
  'ALTER TABLE note AUTO_INCREMENT = 10',
  'CREATE VIEW note_view AS SELECT id, body FROM note',
  'CREATE TABLE keyless (body TEXT)',
  `CREATE TABLE visit (page VARCHAR(9), price DECIMAL(4, 1), ratio FLOAT, doc JSON, photo BLOB,
    place POINT DEFAULT (POINT(1, 2)), token CHAR(36) DEFAULT (UUID()))`,
  'CREATE TRIGGER trimmed BEFORE INSERT ON visit FOR EACH ROW SET NEW.page = TRIM(NEW.page)',
  'CREATE TABLE coupon (code CHAR(36) NOT NULL DEFAULT (UUID()) UNIQUE, body TEXT)',
  'CREATE TABLE keyless_id (id INT, body TEXT)',
  'CREATE TABLE ticket (number INT AUTO_INCREMENT PRIMARY KEY, body TEXT)',
  'CREATE TABLE country (code VARCHAR(10) PRIMARY KEY)',
  'CREATE TABLE seat (hall INT, place INT, PRIMARY KEY (hall, place))',
  'CREATE TABLE token (id BINARY(2) PRIMARY KEY DEFAULT (RANDOM_BYTES(2)))',
  'CREATE TABLE big (id BIGINT AUTO_INCREMENT PRIMARY KEY) AUTO_INCREMENT = 9007199254740993',
  'CREATE TABLE chosen (id INT AUTO_INCREMENT PRIMARY KEY, body TEXT) AUTO_INCREMENT = 100',
  `CREATE TRIGGER choose BEFORE INSERT ON chosen FOR EACH ROW
    BEGIN IF NEW.body = 'c' THEN SET NEW.id = 7; END IF; END`,
  'CREATE TABLE counter (id INT PRIMARY KEY, n INT NOT NULL)',
  'INSERT INTO counter VALUES (1, 0), (2, 0)',
  'CREATE FUNCTION bump() RETURNS INT BEGIN UPDATE counter SET n = n + 1; RETURN 1; END',
  'CREATE PROCEDURE bump_all() BEGIN START TRANSACTION; UPDATE counter SET n = n + 1; COMMIT; END',
  'CREATE PROCEDURE one() BEGIN SELECT 1 AS one; END',
];
const cluster = await startMembers({ count: 1 });
const [member] = cluster.members as readonly [TestMember];
await openReplication(cluster.members);
const operator = await member.connect('operator', { database: 'holdfast' });
await operator.query('SET GLOBAL max_allowed_packet = 1048576');
const db = clientOf([member]);
const migrate = (name: string, statements: readonly string[]): Promise<void> =>
  applyMigrations(db, { name, statements });
await migrate('schema', SCHEMA);
await operator.query('SET SESSION sql_generate_invisible_primary_key = ON');
await operator.query('CREATE TABLE generated_key (body TEXT)');
after(async () => {
  operator.destroy();
  await db.close();
  await cluster.stop();
});

const idOf = async (table: string, row: object): Promise<unknown> =>
  (await db.insert(table, row)).result.id;
const total = async (): Promise<number> =>
  Number(await value(operator, 'SELECT SUM(n) FROM counter'));
const inTransaction = (sql: string, values?: readonly unknown[]): Promise<unknown> =>
  db.transaction((tx) => tx.query(sql, values));
const LETTERS = ['a', 'b', 'c', 'd', 'e'];

test(
  'concurrent inserts return the right ids when some specify an explicit id',
  LIMIT,
  async () => {
    assert.equal(await idOf('note', { id: 100, body: 'first' }), 100);
    const given = [null, null, 50, null, 0, undefined, '60', null];
    const ids = await Promise.all(
      given.map((id, index) => idOf('note', { id, body: `row ${index}` })),
    );
    assert.deepEqual([ids[2], ids[6]], [50, 60]);
    for (const [index, id] of ids.entries())
      assert.equal(
        await value(operator, 'SELECT body FROM note WHERE id = ?', [id]),
        `row ${index}`,
      );
    const again = (): Promise<unknown> =>
      db.insert('note', { ID: 900 }, { once: '900' }).then(({ result }) => result);
    assert.deepEqual([await again(), await again()], [{ id: 900 }, { id: 900 }]);
    await assert.rejects(db.insert('note', { id: 900 }), { errno: 1062 });
  },
);

for (const [table, column] of [
  ['generated_key', 'my_row_id'],
  ['coupon', 'code'],
  ['ticket', 'number'],
  ['holdfast.note', 'id'],
  ['note_view', 'id'],
] as const) {
  test(
    `concurrent inserts into ${table} each return the ${column} value of their own row`,
    LIMIT,
    async () => {
      const ids = await Promise.all(LETTERS.map((body) => idOf(table, { body })));
      const sql = 'SELECT body FROM ?? WHERE ?? = ?';
      const bodies = await Promise.all(ids.map((id) => value(operator, sql, [table, column, id])));
      assert.deepEqual(bodies, LETTERS);
    },
  );
}

test(
  "insert returns the row's primary key when the caller supplies it instead of AUTO_INCREMENT",
  LIMIT,
  async () => {
    const ids = await Promise.all([5, 5, 3].map((id) => idOf('keyless_id', { id })));
    assert.deepEqual(ids, [5, 5, 3]);
    assert.equal(await idOf('country', { code: "5'th?" }), "5'th?");
    assert.equal(await idOf('country', { code: 5 }), '5');
    assert.equal(await idOf('token', { id: Buffer.from([1, 171]) }), '01AB');
    assert.deepEqual((await db.insert('seat', { hall: 1, place: 2 })).result, {
      hall: 1,
      place: 2,
    });
    const returning = { "it's": '`a.b?`' };
    assert.deepEqual((await db.insert('note', { 'a.b?': 4 }, { returning })).result, { "it's": 4 });
  },
);

test(
  'inserts into a table without a primary key are applied once per idempotency key',
  LIMIT,
  async () => {
    const insert = async (once: string): Promise<unknown> =>
      (await db.insert('holdfast.keyless', { body: 'same' }, { once })).result;
    assert.deepEqual(await Promise.all(['k1', 'k2', 'k1'].map(insert)), [{}, {}, {}]);
    assert.equal(await value(operator, 'SELECT COUNT(*) FROM keyless'), 2);
    assert.equal(await idOf('keyless_id', { body: 'no id' }), null);
  },
);

test(
  'identical inserts into a table without a key each return the row that they created',
  LIMIT,
  async () => {
    const returning = { page: 'page', price: 'price', doc: 'doc', token: 'token' };
    const row = { price: 1.26, ratio: 0.1, doc: { a: 'é' }, photo: Buffer.from([255]) };
    const tokens = await Promise.all(
      ["'?", "'?", " '? ", "'?", " '? ", "'?"].map(async (page) => {
        const options = { returning, guard: 'DO 1 -- a comment' };
        const { result } = await db.insert<{ token: string }>('visit', { ...row, page }, options);
        const { token, ...rest } = result;
        assert.deepEqual(rest, { page: "'?", price: 1.3, doc: { a: 'é' } });
        return token;
      }),
    );
    const stored = await value(operator, 'SELECT GROUP_CONCAT(token ORDER BY token) FROM visit');
    assert.equal(tokens.toSorted().join(), stored);
  },
);

test(
  'insert() and write() return IDs above 2^53 as strings, without losing precision',
  LIMIT,
  async () => {
    assert.deepEqual(await Promise.all([idOf('big', {}), idOf('big', {}), idOf('big', {})]), [
      '9007199254740993',
      '9007199254740994',
      '9007199254740995',
    ]);
    assert.equal(await idOf('big', { id: 9007199254740997n }), '9007199254740997');
    assert.equal(await idOf('big', { id: '9007199254740999' }), '9007199254740999');
    const { result } = await db.write('INSERT INTO big VALUES ()');
    assert.deepEqual(result, { affectedRows: 1, insertId: '9007199254741000' });
  },
);

test(
  'an insert() fails if its new row cannot be read back by primary key, but concurrent inserts still succeed',
  LIMIT,
  async () => {
    await assert.rejects(db.insert('token', {}), INVALID);
    const calls = await Promise.allSettled(LETTERS.map((body) => idOf('chosen', { body })));
    const outcomes = await Promise.all(
      calls.map(async (call) =>
        call.status === 'rejected'
          ? (call.reason as Error).name
          : value(operator, 'SELECT body FROM chosen WHERE id = ?', [call.value]),
      ),
    );
    assert.deepEqual(outcomes, ['a', 'b', 'InvalidInput', 'd', 'e']);
    assert.equal(await value(operator, 'SELECT COUNT(*) FROM chosen'), 4);
    await assert.rejects(db.insert('mysql.user', {}), { errno: 1142 });
  },
);

test(
  "insert() returns the value of the new primary key after the table's primary key definition changes",
  LIMIT,
  async () => {
    await migrate('create', ['CREATE TABLE evolving (body TEXT)']);
    assert.equal(await idOf('evolving', { body: 'keyless' }), undefined);
    await migrate('add a key', ['ALTER TABLE evolving ADD n INT AUTO_INCREMENT PRIMARY KEY']);
    assert.equal(await idOf('evolving', { body: 'old' }), 2);
    await migrate('recreate', [
      'DROP TABLE evolving',
      'CREATE TABLE evolving (name CHAR(3) PRIMARY KEY)',
    ]);
    assert.equal(await idOf('evolving', { name: 'new' }), 'new');
  },
);

test('read() rejects every form of write statement', LIMIT, async () => {
  const BUMP = 'UPDATE counter SET n = n + 1';
  for (const sql of [
    BUMP,
    `/* SELECT */ ${BUMP}`,
    `/*!80000 ${BUMP} */`,
    `SELECT ';'; ${BUMP}`,
    `WITH x AS (SELECT 1) ${BUMP}`,
    'SELECT bump()',
    'DO bump()',
    'SET @x = bump()',
    'CALL bump_all()',
    'START TRANSACTION READ WRITE; SELECT bump(); COMMIT',
    'SET TRANSACTION READ WRITE; SELECT bump()',
    'SET @a = 1, @@session.transaction_read_only = 0',
    'SET `transaction_read_only` := OFF',
    `PREPARE s FROM '${BUMP}'; EXECUTE s`,
    'TRUNCATE counter',
    'SET autocommit = 0',
    'USE mysql',
    'SET NAMES latin1',
  ])
    await assert.rejects(db.read(sql), INVALID, sql);
  assert.equal(await total(), 0);
});

test('read() accepts read-only statements that resemble writes', LIMIT, async () => {
  interface One {
    readonly one: number;
  }
  for (const sql of [
    'CALL one()',
    'SET @autocommit = 1; SELECT @autocommit AS one',
    '(SELECT 1 AS one);',
    "SELECT LENGTH('\\'; DELETE') DIV 9 AS one -- ; UPDATE",
    'SELECT 1 AS one /* ; COMMIT */',
    'SELECT one FROM (SELECT 1 AS one, 2 AS `; DROP`) AS t',
    'SELECT 0--1 AS one',
  ])
    assert.deepEqual(await db.read<One>(sql), [{ one: 1 }], sql);
  await db.write('DO 0');
  assert.deepEqual(await db.read('DO 0'), []);
});

test(
  "refuses statements such as COMMIT that would end a write's transaction before its idempotency key is stored",
  LIMIT,
  async () => {
    for (const end of ['COMMIT', 'BEGIN', 'ROLLBACK', 'SET autocommit = 1', 'DROP TABLE seat']) {
      const sql = `UPDATE counter SET n = n + 1; ${end}`;
      await assert.rejects(db.write(sql), INVALID, sql);
      await assert.rejects(inTransaction(sql), INVALID, sql);
    }
    await db.write('SAVEPOINT s; UPDATE counter SET n = n + 1; ROLLBACK TO s');
    assert.equal(await total(), 0);
  },
);

test('the client serializes objects passed as column values to JSON', LIMIT, async () => {
  const stored = (id: unknown): Promise<unknown> =>
    db.read('SELECT body, doc FROM note WHERE id = ?', [id]);
  const expected = [{ body: '{"a":["it\'s"]}', doc: '["x"]' }];
  const row = { body: { a: ["it's"] }, doc: ['x'] };
  assert.deepEqual(await stored(await idOf('note', row)), expected);
  await db.write('INSERT INTO note SET ?', [{ id: 1, ...row }]);
  await db.write('INSERT INTO note SET id = 2, body = ?, doc = ?', [row.body, '["x"]']);
  await inTransaction('INSERT INTO note (id, body, doc) VALUES ?', [[[3, row.body, '["x"]']]]);
  for (const id of [1, 2, 3]) assert.deepEqual(await stored(id), expected);
  const others = [new URL('https://example.com'), new Date(0), raw('1 + 1'), Uint8Array.of(65)];
  assert.deepEqual(await db.read("SELECT CONCAT_WS(' ', ?) AS text", [others]), [
    { text: Buffer.from('https://example.com/ 1970-01-01 00:00:00.000 2 A') },
  ]);
});

test(
  'the client rejects values that it cannot send to MySQL unchanged, such as NaN or an invalid Date',
  LIMIT,
  async () => {
    const cycle: Record<string, unknown> = {};
    cycle['self'] = cycle;
    for (const bad of [
      NaN,
      -Infinity,
      new Date(NaN),
      '\uD83D',
      Symbol('x'),
      () => 1,
      new Map([[1, 2]]),
      cycle,
      Promise.resolve(1),
      new Float32Array(1),
      new ArrayBuffer(1),
      { n: 1n },
      { n: [NaN] },
      'x'.repeat(1_100_000),
    ]) {
      await assert.rejects(db.insert('note', { body: bad }), INVALID);
      await assert.rejects(db.write('UPDATE note SET body = ?', [bad]), INVALID);
      await assert.rejects(db.read('SELECT ?', [bad]), INVALID);
      await assert.rejects(inTransaction('SELECT ?', [bad]), INVALID);
    }
    await assert.rejects(db.read('SELECT ?', 'abc' as never), INVALID);
    await assert.rejects(db.write('UPDATE note SET ?', [{}]), INVALID);
  },
);

test(
  'refuses a blank or malformed idempotency key, and a key that is reused with different values',
  LIMIT,
  async () => {
    for (const once of ['', ' ', '\uD83D'])
      await assert.rejects(
        db.transaction(() => Promise.resolve(1), { once }),
        INVALID,
      );
    await db.write('DO 1 IN (?)', [new Set([1])], { once: 'set' });
    await assert.rejects(db.write('DO 1 IN (?)', [new Set([2])], { once: 'set' }), {
      name: 'KeyReused',
    });
  },
);

test(
  'a transaction is rolled back if its callback returns a value that cannot be stored as JSON',
  LIMIT,
  async () => {
    const returning = (result: unknown): Promise<unknown> =>
      db.transaction(async (tx) => {
        await tx.query('UPDATE counter SET n = n + 1');
        return result;
      });
    for (const result of [1n, { id: 1n }, () => 1, NaN, new Set([1])])
      await assert.rejects(returning(result), INVALID);
    await assert.rejects(returning(JSON.parse(`${'['.repeat(200)}${']'.repeat(200)}`)), {
      errno: 3157,
    });
    assert.equal(await total(), 0);
  },
);

test(
  'does not retry statement errors that have only a generic SQLSTATE, such as HY000',
  LIMIT,
  async () => {
    for (const [sql, errno] of [
      ['SELECT n FROM counter WHERE SUM(n) > 0', 1111],
      ['SELECT @@no_such_variable', 1193],
      ["SELECT 'a' REGEXP '('", 3691],
      ["SIGNAL SQLSTATE '45000' SET MYSQL_ERRNO = 30001", 30_001],
    ] as const) {
      await assert.rejects(db.read(sql), { errno });
      await assert.rejects(db.write(sql), { errno });
      await assert.rejects(inTransaction(sql), { errno });
    }
  },
);

test('a query after the end of its transaction is refused', LIMIT, async () => {
  const leaked = Promise.withResolvers<Transaction>();
  await db.transaction((tx) => Promise.resolve(leaked.resolve(tx)));
  await assert.rejects((await leaked.promise).query('UPDATE counter SET n = n + 1'), INVALID);
  assert.equal(await total(), 0);
});

test(
  'after a deadlock rolls back a transaction, its queued queries do not run outside the transaction',
  LIMIT,
  async () => {
    const locked = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const run = (first: number, second: number): Promise<unknown> =>
      db.transaction(async (tx) => {
        await tx.query('UPDATE counter SET n = n + 1 WHERE id = ?', [first]);
        locked[first - 1]?.resolve();
        await locked[second - 1]?.promise;
        await Promise.allSettled([
          tx.query('UPDATE counter SET n = n - 1 WHERE id = ?', [second]),
          tx.query("INSERT INTO ticket (body) VALUES ('queued')"),
        ]);
      });
    await Promise.all([run(1, 2), run(2, 1)]);
    assert.equal(await value(operator, "SELECT COUNT(*) FROM ticket WHERE body = 'queued'"), 2);
  },
);
