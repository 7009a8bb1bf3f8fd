import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { Connection, ResultSetHeader } from 'mysql2/promise';
import { EPOCH_TABLE } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { SHOP } from '../../testing/harness/gateway.ts';
import { slowTest } from '../../testing/tiers.ts';
import { Backend } from '../members/backend.ts';
import { TAG_MARK } from '../procedures/marks.ts';
import { ENTER } from '../procedures/sessions.ts';
import { COM, STATUS } from '../protocol/constants.ts';
import { outcomeOf, rows, run, untilRunning, value } from './queries.ts';
import { bed, onEachMember } from './shared-bed.ts';

const session = async (...statements: string[]) =>
  run(await bed.connect({ multipleStatements: true }), ...statements);
const direct = async () => bed.connect({ port: (await bed.primary()).port });
const table = (name: string, columns: string) =>
  `CREATE TABLE ${name} (id INT AUTO_INCREMENT PRIMARY KEY, ${columns})`;
const gateway = (index: number) => bed.gateways[index] ?? assert.fail();
const times = <T>(length: number, make: (index: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, index) => make(index)));

/**
 * Calls the stored procedure with which the gateway sets up a write session. The procedure assigns
 * a GTID tag only to a caller with a valid ticket (a hash that only a gateway can compute). This
 * helper passes an invalid ticket.
 */
async function enter(connection: Connection, { tag = '', addsTls = false, epochsAgo = 0 }) {
  using root = await (await bed.primary()).connectAsRoot();
  const epoch = Number(await value(root, `SELECT epoch FROM ${EPOCH_TABLE}`)) - epochsAgo;
  await connection.query(`CALL ${ENTER}(?, TRUE, ?, ?, SHA2('', 256), '', '')`, [
    epoch,
    addsTls,
    tag,
  ]);
}

before(async () => {
  await bed.asRoot(`${table('shop.tagged', 'n INT')}; INSERT INTO shop.tagged VALUES ();
    ${table('shop.mutex', 'n INT')}; INSERT INTO shop.mutex VALUES ${'(),'.repeat(7)} ()`);
  await Promise.all([bed.startGateway(0), bed.startGateway(1)]);
  // An account may call the gateway's procedures only after its first login through a gateway.
  await (await session()).end();
});

test('sessions of different accounts reuse the same GTID tags, and a client that bypasses the gateway cannot claim a tag', async () => {
  const root = await (await bed.primary()).connectAsRoot();
  const tags = [];
  for (const user of ['first', 'second', 'third']) {
    await run(root, `CREATE USER ${user} IDENTIFIED BY 'p'`, `GRANT INSERT ON shop.* TO ${user}`);
    for (let count = 0; count < 24; count += 1) {
      await waitFor('the previous session to end', async () => {
        const pages = await Promise.all([bed.metrics(0), bed.metrics(1)]);
        const threads = await value(
          root,
          "SELECT COUNT(*) FROM performance_schema.threads WHERE processlist_db = 'shop'",
        );
        return (
          threads === 0 &&
          pages.every((page) => page.includes('\nholdfast_gateway_connections 0\n'))
        );
      });
      await (
        await run(await bed.connect({ user, password: 'p' }), 'INSERT INTO tagged VALUES ()')
      ).end();
    }
    tags.push(String(await value(root, 'SELECT @@gtid_executed')).match(/:g\w+/g));
  }
  assert.deepEqual(tags.at(-1), [':g0_0', ':g1_0']);
  const intruder = await direct();
  await assert.rejects(enter(intruder, { tag: 'g0_9' }), { message: 'ticket' });
  assert.equal(await value(intruder, 'SELECT @@gtid_next'), 'AUTOMATIC');
});

test('the gateway runs four setup statements at login, which leave SHOW WARNINGS empty, and ROW_COUNT() and FOUND_ROWS() at 0', async () => {
  for (const port of [bed.port, bed.readPort]) {
    // The count is the four setup statements plus the SHOW STATUS itself.
    assert.deepEqual(await rows(await bed.connect({ port }), "SHOW STATUS LIKE 'Questions'"), [
      ['Questions', '5'],
    ]);
    assert.deepEqual(await rows(await bed.connect({ port }), 'SHOW WARNINGS'), []);
    assert.deepEqual(await rows(await bed.connect({ port }), 'SELECT FOUND_ROWS(), ROW_COUNT()'), [
      [0, 0],
    ]);
  }
});

test("the gateway's login procedure refuses a caller that has missed a failover (stale epoch), and a REQUIRE SSL account whose client has no TLS", async () => {
  await bed.asRoot("CREATE USER caller IDENTIFIED BY 'p'; GRANT INSERT ON shop.* TO caller");
  await (await bed.connect({ user: 'caller', password: 'p' })).end();
  const { port } = await bed.primary();
  const connection = await bed.connect({ user: 'caller', password: 'p', port });
  await assert.rejects(enter(connection, { epochsAgo: 1 }), { message: 'member' });
  await enter(connection, { addsTls: true });
  await bed.asRoot('ALTER USER caller REQUIRE SSL');
  await enter(connection, { addsTls: false });
  await assert.rejects(enter(connection, { addsTls: true }), { message: 'tls' });
});

test('a restarted gateway kills the MySQL sessions from before its restart, and does not reuse the GTID tag of a session that survives the KILL', async () => {
  // Imitate a session that survives KILL because it is blocked in a commit. Such a session still
  // has the user variable with which the gateway marked the session's GTID tag as in use.
  const holder = await run(
    await direct(),
    `SET @${TAG_MARK}g0_0 = 1`,
    'BEGIN',
    'SELECT * FROM tagged FOR UPDATE',
  );
  const orphan = await bed.connectTo(0);
  const sent = outcomeOf(orphan.query('DELETE FROM tagged'));
  await untilRunning(holder, 'DELETE FROM tagged');
  gateway(0).kill('SIGKILL');
  assert.equal(await sent, 'closed');
  await bed.startGateway(0);
  assert.match(String(await value(await bed.connectTo(0), 'SELECT @@gtid_next')), /:g0_[1-9]/);
  await waitFor(
    'the orphan to end',
    async () => !(await rows(holder, 'SHOW PROCESSLIST')).flat().includes('DELETE FROM tagged'),
  );
  await holder.end();
});

test('each session continues or fails safely if the primary is killed between replicating a commit and confirming it to the client', async (t) => {
  const other = await session(
    table('tally', 'n INT'),
    'INSERT INTO tally VALUES (1, 0)',
    table('sale', 'k CHAR(1)'),
    table('total', 'k CHAR(1) UNIQUE, n INT'),
    "INSERT INTO total (k, n) VALUES ('a', 100), ('b', 200)",
    `CREATE TRIGGER sum BEFORE INSERT ON sale FOR EACH ROW
     INSERT INTO total (k, n) VALUES (NEW.k, 1) ON DUPLICATE KEY UPDATE n = n + 1`,
    table('post', 'n INT'),
    table('audit', 'post INT'),
    'CREATE TRIGGER note AFTER INSERT ON post FOR EACH ROW INSERT INTO audit (post) VALUES (NEW.id)',
    'BEGIN; INSERT INTO post (n) VALUES (0), (0); ROLLBACK',
    table('event', 'n INT'),
    'INSERT INTO event VALUES (), (), ()',
    table('snap', 'n INT'),
    table('job', 'owner BIGINT'),
    'CREATE FUNCTION more() RETURNS INT BEGIN INSERT INTO job (owner) VALUES (0); RETURN 1; END',
  );
  const increment = 'UPDATE tally SET n = n + 1;';
  const batch = await session(increment.repeat(2));
  const selling = await session('BEGIN', "INSERT INTO sale (k) VALUES ('b')");
  const audited = await session('BEGIN', 'INSERT INTO post VALUES (NULL, 7), (NULL, 8)');
  const shadowing = await session('CREATE TEMPORARY TABLE event AS SELECT * FROM event');
  const snapshot = await session('START TRANSACTION WITH CONSISTENT SNAPSHOT');
  await other.query('INSERT INTO snap VALUES ()');
  const claiming = await session('INSERT INTO job (owner) VALUES (CONNECTION_ID())');
  const counting = await session('SELECT SQL_CALC_FOUND_ROWS more()');
  await run(
    other,
    table('queue', 'n INT'),
    'INSERT INTO queue VALUES ()',
    table('locked', 'n INT'),
  );
  const popping = await session(
    "SET transaction_isolation = 'READ-COMMITTED'",
    'BEGIN',
    'DELETE FROM queue ORDER BY id DESC LIMIT 1',
  );
  await other.query('INSERT INTO queue VALUES ()');
  const locking = await session('LOCK TABLES locked WRITE', 'TRUNCATE locked');
  const saving = await session('SET autocommit = 0', 'SAVEPOINT a');
  await outcomeOf(saving.query('SELEC 1'));
  const nulled = await session('SET @a = 1', 'SET @a = NULL');
  const thread = await value(nulled, 'SELECT CONNECTION_ID()');
  for (const member of bed.cluster.members)
    await run(await member.connect('operator'), 'SET GLOBAL collation_connection = utf8mb4_bin');
  const pooled = await session();
  await pooled.reset();
  const pinging = new Backend({ name: 'gateway', host: SHOP.host, port: bed.port });
  t.after(() => pinging.destroy());
  const account = {
    user: Buffer.from(SHOP.user),
    password: Buffer.from(SHOP.password),
    collation: 255,
    isEncrypted: false,
  };
  await pinging.logIn({ account, choices: 0, schema: Buffer.from('shop'), ca: '' });
  for (const sql of ['BEGIN', 'INSERT INTO snap VALUES ()', `DO '${'x'.repeat(5_000_000)}'`])
    await pinging.query(sql);
  await other.query(table('undone', 'n INT'));
  const undo = ['INSERT INTO undone VALUES ()', 'ROLLBACK'];
  const admin = await (await bed.primary()).connect('operator');
  await admin.query('SET GLOBAL autocommit = OFF');
  const manual = await session(...undo);
  await admin.query('SET GLOBAL autocommit = ON');

  let sent: Promise<unknown> | undefined;
  await bed.killDuringCommit(() => void (sent = outcomeOf(batch.query(increment))));

  await t.test(
    "a write in flight during a failover is applied once, even if the session's previous query committed two transactions",
    async () => {
      assert.equal(await sent, 'ok');
      assert.equal(await value(other, 'SELECT n FROM tally'), 3);
    },
  );
  await t.test(
    'a global autocommit = OFF applies to a session both before and after a failover',
    async () => {
      await run(manual, ...undo);
      assert.deepEqual(await rows(other, 'TABLE undone'), []);
    },
  );
  await t.test(
    "when an INSERT is replayed after a failover, its original AUTO_INCREMENT ID is not applied to a BEFORE trigger's insert into another table",
    async () => {
      await selling.query('COMMIT');
      assert.deepEqual(await rows(other, 'SELECT n FROM total ORDER BY k'), [[100], [201]]);
    },
  );
  await t.test(
    'an INSERT that fires an AFTER trigger has the same AUTO_INCREMENT IDs and ROW_COUNT() when it is replayed after a failover',
    async () => {
      assert.deepEqual(await rows(audited, 'SELECT ROW_COUNT(), LAST_INSERT_ID()'), [[2, 3]]);
      await audited.query('COMMIT');
      assert.deepEqual(await rows(other, 'SELECT post FROM audit ORDER BY id'), [[3], [4]]);
    },
  );
  await t.test(
    'after a failover aborts a transaction, a ping reports the transaction as open until the client has received error 1213',
    async () => {
      pinging.send([Buffer.of(COM.ping)]);
      assert.equal((await pinging.succeeded()).status, STATUS.autocommit | STATUS.inTransaction);
      await assert.rejects(pinging.query('COMMIT'), { errno: 1213 });
    },
  );
  await t.test(
    'a session that lost a temporary table in a failover is closed, so it cannot change a permanent table with the same name',
    async () => {
      assert.equal(await outcomeOf(shadowing.query('DELETE FROM event')), 'closed');
      assert.equal(await value(other, 'SELECT COUNT(*) FROM event'), 3);
    },
  );
  await t.test(
    'after a failover, a transaction WITH CONSISTENT SNAPSHOT gets error 1213 instead of a replay',
    async () => {
      assert.equal(await outcomeOf(snapshot.query('SELECT COUNT(*) FROM snap')), 1213);
    },
  );
  await t.test(
    'under READ COMMITTED, a failover aborts a transaction that has a write with a LIMIT',
    async () => {
      assert.equal(await outcomeOf(popping.query('COMMIT')), 1213);
    },
  );
  await t.test(
    'a client gets an error if its table locks or savepoints were lost in a failover',
    async () => {
      assert.equal(await outcomeOf(locking.query('DO 1')), 'closed');
      assert.equal(await outcomeOf(saving.query('ROLLBACK TO a')), 1213);
    },
  );
  await t.test('a user variable that is NULL keeps its type across a failover', async () => {
    assert.equal((await nulled.query('SELECT @a'))[1][0]?.columnType, 8);
  });
  await t.test(
    'after a failover, KILL with a connection ID from the old primary does not kill another session',
    async () => {
      const isUnchanged = (await value(nulled, 'SELECT CONNECTION_ID()')) === thread;
      assert.equal(await outcomeOf(other.query('KILL ?', [thread])), isUnchanged ? 'ok' : 1235);
    },
  );
  await t.test(
    'after a connection reset and then a failover, the session keeps its current collation instead of reverting to the one from its login',
    async () => {
      assert.equal(await value(pooled, 'SELECT @@collation_connection'), 'utf8mb4_bin');
    },
  );
  await t.test(
    'a session that stored CONNECTION_ID() before a failover is closed when it reads the ID again',
    async () => {
      assert.equal(
        await outcomeOf(claiming.query('DELETE FROM job WHERE owner = CONNECTION_ID()')),
        'closed',
      );
    },
  );
  await t.test(
    'restoring FOUND_ROWS() after a failover does not rerun a function that writes',
    async () => {
      assert.equal(await outcomeOf(counting.query('SELECT FOUND_ROWS()')), 'closed');
      assert.equal(await value(other, 'SELECT COUNT(*) FROM job WHERE owner = 0'), 1);
    },
  );
});

test('a transaction replayed after a failover does not overwrite a row with the same ID that was inserted directly on the new primary', async () => {
  const other = await session(table('label', 'name CHAR(9) UNIQUE'), table('hit', 'n INT'));
  const upserting = await session(
    'BEGIN',
    "INSERT INTO label (name) VALUES ('mine') ON DUPLICATE KEY UPDATE id = LAST_INSERT_ID(id)",
  );
  const replacing = await session('BEGIN', 'REPLACE INTO hit (n) VALUES (1)');
  await bed.fail('SIGKILL', () => bed.gateways.map((one) => one.kill('SIGSTOP')));
  await run(
    await direct(),
    "INSERT INTO label (name) VALUES ('theirs')",
    'INSERT INTO hit (n) VALUES (1)',
  );
  for (const one of bed.gateways) one.kill('SIGCONT');
  assert.deepEqual(
    await Promise.all([upserting, replacing].map((one) => outcomeOf(one.query('COMMIT')))),
    [1213, 1213],
  );
  assert.deepEqual(await rows(other, 'SELECT * FROM label'), [[1, 'theirs']]);
});

const lock = (id: number) => `SELECT id FROM mutex WHERE id = ${id} FOR UPDATE`;

test('a switchover preserves the row locks and AUTO_INCREMENT IDs of open transactions on both gateways, and a slow replayed read blocks no other session', async (t) => {
  const observer = await session(table('shared', 'n INT'));
  const pairs = await times(8, async (index) => {
    const holder = await run(
      await bed.connectTo(index % 2),
      'BEGIN',
      ...Array<string>(20).fill('DO 1'),
      lock(index + 1),
    );
    const [{ insertId }] = await holder.query<ResultSetHeader>(
      `INSERT INTO shared (n) VALUES (${index})`,
    );
    const waiter = await run(await bed.connectTo(1 - (index % 2)), 'BEGIN');
    const entered = run(waiter, lock(index + 1), 'INSERT INTO shared (n) VALUES (-1)', 'COMMIT');
    await untilRunning(observer, lock(index + 1));
    return { holder, insertId, entered: outcomeOf(entered) };
  });
  // When replayed on the new primary, the DO SLEEP below runs until the session is killed.
  const slow = `DO SLEEP(IF(@@port = ${(await bed.primary()).port}, 1, 1000))`;
  const reader = await run(await bed.connectTo(0), 'BEGIN', slow);
  const bystander = await bed.connectTo(0);
  // The rollback skips an ID on this primary only, so the replay must force the next one.
  const traveler = await session(
    table('booking', 'at TIMESTAMP, day VARCHAR(10) AS (DATE(at)) STORED'),
    "SET time_zone = '-05:00'",
    'BEGIN',
    "INSERT booking (at) VALUES ('2020-01-01')",
    'ROLLBACK',
    'BEGIN',
    'INSERT shared (n) VALUES (-2)',
    "INSERT booking (at) VALUES ('2020-01-01 21:30')",
  );
  const crossing = await session(
    'CREATE TABLE crossed (n INT)',
    'BEGIN',
    'INSERT crossed VALUES (1)',
  );
  await session('INSERT crossed VALUES (2)');
  await onEachMember('DO 0');
  const alter = 'ALTER TABLE crossed ADD id INT AUTO_INCREMENT PRIMARY KEY';
  await run(crossing, 'COMMIT', `CREATE PROCEDURE add_id() ${alter}`);
  const attempts = [
    await outcomeOf(run(await session(), `PREPARE s FROM '${alter}'`, 'EXECUTE s')),
    await outcomeOf(crossing.query('CALL add_id()')),
  ];
  await run(crossing, 'ALTER TABLE crossed ORDER BY n DESC', 'CALL add_id()');
  const numbered = 'SELECT id, n FROM crossed ORDER BY id';
  const ids = await rows(crossing, numbered);

  await bed.switchover();

  await t.test(
    'open transactions still have their row locks and AUTO_INCREMENT IDs after a switchover',
    async () => {
      await Promise.all(pairs.map(({ holder }) => holder.query('DO 1')));
      assert.equal(await value(observer, 'SELECT COUNT(*) FROM shared'), 0);
      for (const [index, { holder, insertId, entered }] of pairs.entries()) {
        await holder.query('COMMIT');
        assert.equal(await entered, 'ok');
        assert.equal(await value(observer, `SELECT id FROM shared WHERE n = ${index}`), insertId);
      }
    },
  );
  await t.test(
    'other sessions can run statements while a slow read is replayed after a switchover',
    { timeout: 60_000 },
    async () => {
      await untilRunning(bystander, slow);
      await run(bystander, ...Array<string>(100).fill('DO 1'));
      await untilRunning(bystander, slow);
    },
  );
  await t.test(
    'rows that overlapping inserts wrote to a keyless table are numbered only once sorted, and keep their IDs after a switchover',
    async () => {
      assert.deepEqual(attempts, [1235, 1235]);
      assert.deepEqual(ids, [
        [1, 2],
        [2, 1],
      ]);
      assert.deepEqual(await rows(crossing, numbered), ids);
    },
  );
  await t.test(
    "replicas compute a replayed write's generated column in the session's time zone",
    async () => {
      await traveler.query('COMMIT');
      for (const stored of await onEachMember('SELECT id, day FROM booking'))
        assert.deepEqual(stored, [[2, '2020-01-01']]);
    },
  );
  await observer.query(`KILL ${reader.threadId}`);
  for (const { holder } of pairs) holder.destroy();
});

test('after a failover, a transaction that held row locks gets error 1213 if another gateway runs new statements before the transaction is replayed', async () => {
  const holder = await run(await bed.connectTo(0), 'BEGIN', lock(1));
  const reader = await run(await bed.connectTo(0), 'BEGIN', 'SELECT * FROM mutex');
  const other = await bed.connectTo(1);
  await bed.fail('SIGKILL', () => gateway(0).kill('SIGSTOP'));
  await run(other, 'BEGIN', lock(1), 'COMMIT');
  gateway(0).kill('SIGCONT');
  assert.equal(await outcomeOf(holder.query('COMMIT')), 1213);
  assert.equal(await outcomeOf(reader.query('COMMIT')), 'ok');
});

test('while a replica is down, the row order of a keyless table is compared on the other', async () => {
  const connection = await session(
    'CREATE TABLE degraded (n INT)',
    'BEGIN',
    'INSERT degraded VALUES (1)',
  );
  await session('INSERT degraded VALUES (2)');
  const primary = await bed.primary();
  await onEachMember('DO 0');
  const replica = bed.cluster.members.find((one) => one !== primary) ?? assert.fail();
  bed.cluster.down.add(replica.name);
  await replica.kill('SIGKILL');
  const alter = 'ALTER TABLE degraded ADD id SERIAL';
  await assert.rejects(connection.query(alter), { errno: 1235, message: /differently/ });
  await run(connection, 'ALTER TABLE degraded ORDER BY n', alter);
  assert.deepEqual(await rows(connection, 'SELECT n FROM degraded ORDER BY id'), [[1], [2]]);
  bed.cluster.down.delete(replica.name);
});

slowTest(
  'read-only sessions survive the promotion of a replica that they have filled',
  { timeout: 600_000 },
  async (t) => {
    const primary = await bed.primary();
    const replicas = bed.cluster.members.filter((one) => one !== primary);
    const readers: Connection[] = await times(100, () => bed.connect({ port: bed.readPort }));
    t.after(() => readers.forEach((one) => one.destroy()));
    for (const reader of readers)
      await waitFor('a replica', async () => (await value(reader, 'SELECT @@read_only')) === 1);
    const admins = await Promise.all(replicas.map((one) => one.connect('operator')));
    const limit = (to: string) =>
      Promise.all(admins.map((one) => one.query(`SET GLOBAL max_connections = ${to}`)));
    const usual = String(await value(admins[0], 'SELECT @@max_connections'));
    await limit('30');
    await bed.switchover();
    await limit(usual);
    const outcomes = await Promise.all(readers.map((one) => outcomeOf(one.query('DO 1'))));
    assert.deepEqual(new Set(outcomes), new Set(['ok']));
  },
);

test('when a replica is promoted, its existing read-only sessions do not cause max_connections errors for any client', async () => {
  await bed.primary();
  const writers = await times(30, () => session());
  const readers: Connection[] = await times(100, () => bed.connect({ port: bed.readPort }));
  for (const reader of readers)
    await waitFor('a replica', async () => (await value(reader, 'SELECT @@read_only')) === 1);
  for (const member of bed.cluster.members)
    await run(await member.connect('operator'), 'SET GLOBAL max_connections = 120');
  await bed.switchover();
  const outcomes = await Promise.all(
    [...writers, ...readers].map((one) => outcomeOf(one.query('DO 1'))),
  );
  assert.deepEqual(new Set(outcomes), new Set(['ok']));
});
