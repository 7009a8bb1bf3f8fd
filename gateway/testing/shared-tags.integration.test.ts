import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import type { Connection } from 'mysql2/promise';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../../testing/tiers.ts';
import { SWITCH_TAG } from '../procedures/sessions.ts';
import { outcomeOf, rows, run, value } from './queries.ts';
import { bed, session } from './shared-bed.ts';

/* Sessions beyond a gateway's first 64 write under shared GTID tags, which idle sessions give up. */

const OPTIONS = { timeout: 240_000 };
const open = (length: number) => Promise.all(Array.from({ length }, () => bed.connect()));
const tagOf = (connection: Connection) => value(connection, 'SELECT @@gtid_next');
const stored = (n: number) => value(observer, `SELECT COUNT(*) FROM written WHERE n = ${n}`);
let observer: Connection;
let others: Connection[];

/** Takes the shared tag of every session that can give it up, and commits under it. */
async function takeTags(): Promise<void> {
  for (const one of [...others, ...others]) await one.query('INSERT INTO written (n) VALUES (0)');
}

before(async () => {
  await bed.startGateway(0);
  observer = await session('CREATE TABLE written (id SERIAL PRIMARY KEY, n INT)');
  await open(63);
  others = await open(70);
});

test('a session that loses its tag keeps its state and its previous results', OPTIONS, async () => {
  const warned = await session(
    'SET character_set_connection = utf16',
    'SELECT 1 UNION SELECT 2 UNION SELECT 3',
    'INSERT IGNORE INTO written (n) VALUES (1), (1e20)',
  );
  const counted = await session(
    'SELECT 1 UNION SELECT 2',
    'INSERT INTO written (n) VALUES (1), (1)',
  );
  const id = await value(observer, 'SELECT MAX(id) - 1 FROM written');
  const manual = await session('SET autocommit = 0', 'DELETE FROM written WHERE n = 9', 'COMMIT');
  const holder = await session('BEGIN', 'INSERT INTO written (n) VALUES (2)');
  const pending = await session('DELETE FROM written LIMIT 0', 'SET TRANSACTION READ ONLY');
  const tags = [await tagOf(manual), await tagOf(holder)];
  await takeTags();

  assert.deepEqual(
    (await rows(warned, 'SHOW WARNINGS')).map(([, code]) => code),
    [1264],
  );
  assert.deepEqual(await rows(warned, 'SELECT @@warning_count'), [[1]]);
  assert.deepEqual(await rows(counted, 'SELECT ROW_COUNT(), FOUND_ROWS(), LAST_INSERT_ID()'), [
    [2, 2, id],
  ]);
  await run(manual, 'SET TRANSACTION ISOLATION LEVEL SERIALIZABLE');
  assert.notEqual(await tagOf(manual), tags[0]);
  assert.equal(await tagOf(holder), tags[1]);
  assert.equal(await outcomeOf(pending.query('INSERT INTO written (n) VALUES (2)')), 1792);
  await holder.query('COMMIT');
  const executed = String(await value(observer, 'SELECT @@gtid_executed'));
  assert.equal(executed.match(/:s0_/g)?.length, 63, 'all 64 but that of `pending`');
  assert.ok((executed.match(/:g0_/g)?.length ?? 0) <= 64);
});

test('a failover applies a commit under a shared tag exactly once', OPTIONS, async () => {
  const [idle, committing] = await open(2);
  for (const one of [idle, committing]) await one.query('INSERT INTO written (n) VALUES (3)');
  await takeTags();
  let sent: Promise<unknown> | undefined;
  await bed.killDuringCommit(() => {
    sent = outcomeOf(committing.query('INSERT INTO written (n) VALUES (4)'));
  });
  assert.equal(await sent, 'ok');
  await idle.query('INSERT INTO written (n) VALUES (5)');
  assert.deepEqual([await stored(3), await stored(4), await stored(5)], [2, 1, 1]);
});

slowTest('sessions continue if their account lacks the privilege to switch', OPTIONS, async () => {
  await open(64);
  await takeTags();
  const revoke = () => bed.asRoot(`REVOKE EXECUTE ON PROCEDURE ${SWITCH_TAG} FROM shop`);
  const borrower = await session('INSERT INTO written (n) VALUES (6)');
  await takeTags();
  await revoke();
  await borrower.query('INSERT INTO written (n) VALUES (6)');
  assert.match(String(await tagOf(borrower)), /:s0_/);
  await revoke();
  assert.match(String(await tagOf(await session('INSERT INTO written (n) VALUES (6)'))), /:g0_/);
  await waitFor('the grant', async () =>
    /:s0_/.test(String(await tagOf(await session('DELETE FROM written LIMIT 0')))),
  );
  assert.equal(await stored(6), 3);
  const forged = borrower.query(`CALL ${SWITCH_TAG}(1, 's0_0', SHA2('', 256))`);
  await assert.rejects(forged, { message: 'ticket' });
});

/** Opens a session that is beyond the first 64, and has not borrowed a tag yet. */
async function beyondOwn(options: Parameters<typeof bed.connect>[0] = {}): Promise<Connection> {
  for (;;) {
    const connection = await bed.connect(options);
    if (Number(/:g0_(\d+)$/.exec(String(await tagOf(connection)))?.[1]) >= 64) return connection;
  }
}

const WRITE = 'INSERT INTO written (n) VALUES (7)';

test('a session that writes only through hidden SQL shares a tag', OPTIONS, async () => {
  await observer.query(`CREATE PROCEDURE write_one() ${WRITE}`);
  for (const statements of [['CALL write_one()'], [`PREPARE one FROM '${WRITE}'`, 'EXECUTE one']])
    assert.match(String(await tagOf(await run(await beyondOwn(), ...statements))), /:s0_/);
});

test('a session that sets the isolation of each transaction shares a tag', OPTIONS, async () => {
  const connection = await beyondOwn();
  await run(connection, 'SET TRANSACTION ISOLATION LEVEL READ COMMITTED', 'BEGIN', WRITE, 'COMMIT');
  assert.match(String(await tagOf(connection)), /:s0_/);
});

slowTest('a session that writes under a named lock shares a tag', OPTIONS, async () => {
  const connection = await beyondOwn();
  await run(connection, "SELECT GET_LOCK('job', 0)", WRITE, "SELECT RELEASE_LOCK('job')");
  assert.match(String(await tagOf(connection)), /:s0_/);
});

test('a switch keeps a default database that is created again', OPTIONS, async () => {
  await bed.asRoot('CREATE DATABASE again; GRANT ALL ON again.* TO shop');
  const connection = await beyondOwn({ database: 'again' });
  await bed.asRoot('DROP DATABASE again');
  await run(connection, 'BEGIN', 'COMMIT');
  await bed.asRoot('CREATE DATABASE again');
  assert.equal(await value(connection, 'SELECT DATABASE()'), 'again');
});

slowTest('a refused switch leaves no error in the session', OPTIONS, async () => {
  const connection = await run(await beyondOwn(), 'SET autocommit = 0');
  await bed.asRoot(`REVOKE EXECUTE ON PROCEDURE ${SWITCH_TAG} FROM shop`);
  assert.deepEqual(await rows(connection, 'SELECT @@error_count, ROW_COUNT()'), [[0, 0]]);
});

slowTest('accounts that write one after another do not each add a tag', OPTIONS, async () => {
  await beyondOwn();
  const count = async () =>
    String(await value(observer, 'SELECT @@gtid_executed')).match(/:[gs]0_/g)?.length ?? 0;
  const earlier = await count();
  for (let n = 0; n < 100; n += 1) {
    const user = `tenant${n}`;
    await bed.asRoot(`CREATE USER ${user} IDENTIFIED BY 'tenant'; GRANT ALL ON shop.* TO ${user}`);
    await (await run(await beyondOwn({ user, password: 'tenant' }), WRITE)).end();
  }
  const added = (await count()) - earlier;
  assert.ok(added < 80, `${added} tags for one writer at a time`);
});
