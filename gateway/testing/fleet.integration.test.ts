import assert from 'node:assert/strict';
import { once } from 'node:events';
import { before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection } from 'mysql2/promise';
import { gatewayLock, SWITCHOVER_LOCK } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { slowTest } from '../../testing/tiers.ts';
import { FIND_SESSION } from '../procedures/sessions.ts';
import { outcomeOf, rows, run, value } from './queries.ts';
import { bed, session } from './shared-bed.ts';

/*
 * Failovers with many sessions: idle sessions, and transactions that depend on each other's locks.
 */

const OPTIONS = { timeout: 600_000 };
const times = <T>(length: number, make: (index: number) => Promise<T>) =>
  Promise.all(Array.from({ length }, (_, index) => make(index)));
const outcomesOf = async (connections: readonly Connection[], sql: string) =>
  new Set(await Promise.all(connections.map((one) => outcomeOf(one.query(sql)))));
const OK = new Set(['ok']);

before(() => Promise.all([bed.startGateway(0), bed.startGateway(1)]));

/**
 * Starts workers on both gateways, each of which locks one job row. The workers take their jobs in
 * the reverse of the order in which they connected.
 */
async function holdJobs(table: string, count: number) {
  const observer = await session(
    `CREATE TABLE ${table} (id INT PRIMARY KEY AUTO_INCREMENT)`,
    `INSERT INTO ${table} VALUES ${'(),'.repeat(2 * count)} ()`,
  );
  const take = `SELECT id FROM ${table} ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED`;
  const workers = await times(count, async (index) => run(await bed.connectTo(index % 2), 'BEGIN'));
  await Promise.all(workers.toReversed().map((one) => one.query(take)));
  return async () => {
    assert.deepEqual(await outcomesOf(workers, `DELETE FROM ${table} WHERE id = -1`), OK);
    assert.equal(await value(observer, take), count + 1);
  };
}

test(
  'after a failover, open transactions are replayed in an order that avoids lock conflicts',
  OPTIONS,
  async (t) => {
    const checkJobs = await holdJobs('job', 6);
    const observer = await session(
      'CREATE TABLE gap (id INT PRIMARY KEY)',
      'CREATE TABLE race (id INT PRIMARY KEY)',
      'INSERT INTO race VALUES (1), (2), (3)',
    );
    // If a later transaction were replayed first, its gap lock would block the first one's insert.
    const gaps = [
      await run(await bed.connectTo(0), 'BEGIN', 'DO SLEEP(0.1)', 'INSERT INTO gap VALUES (1)'),
      await run(await bed.connectTo(1), 'BEGIN', 'DELETE FROM gap WHERE id = 5'),
      await session(
        `CREATE FUNCTION lock_gap() RETURNS INT READS SQL DATA
          RETURN (SELECT COUNT(*) FROM gap WHERE id = 6 FOR UPDATE)`,
        // The gateway lists a view that reads the time at once, and others within a second or so.
        'CREATE VIEW locked_gap AS SELECT lock_gap(), NOW() > 0',
        'BEGIN',
        'SELECT * FROM locked_gap',
      ),
    ];
    // `racers[0]` skips row 1, because `observer` has locked that row. After `observer` rolls back,
    // `racers[1]` locks row 1. So a replay of `racers[0]` skips row 1 again only if `racers[1]` is
    // replayed first.
    const take = ['BEGIN', 'SELECT id FROM race ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED'];
    await run(observer, ...take);
    const racers = [await run(await bed.connectTo(0), ...take)];
    await observer.query('ROLLBACK');
    racers.push(await run(await bed.connectTo(1), ...take));
    await run(observer, ...take);
    const overtaken = await session(...take);
    await observer.query('ROLLBACK');
    const nested = await session(
      'CREATE TABLE nested (id INT PRIMARY KEY AUTO_INCREMENT)',
      'BEGIN',
      'INSERT INTO nested VALUES (40 + 2)',
      'SAVEPOINT a',
      'ROLLBACK TO a',
    );

    await bed.fail('SIGKILL');

    await t.test(
      'an open transaction survives a failover after inserting a computed ID (40 + 2) and rolling back to a savepoint',
      async () => {
        assert.equal(await outcomeOf(nested.query('COMMIT')), 'ok');
      },
    );
    await t.test(
      'each SKIP LOCKED worker still holds the lock on its job row after a failover',
      checkJobs,
    );
    await t.test(
      "after a failover, an INSERT is replayed before another transaction's later statement, whose gap lock would block the INSERT",
      async () => {
        assert.deepEqual(await outcomesOf(gaps, 'COMMIT'), OK);
      },
    );
    await t.test(
      'after a failover, the gateway retries the replay of a SKIP LOCKED query until another transaction has locked the originally skipped row again',
      async () => {
        assert.deepEqual(await outcomesOf(racers, 'COMMIT'), OK);
      },
    );
    await t.test(
      'a transaction gets error 1213 if its results cannot be reproduced in any replay order',
      async () => {
        assert.equal(await outcomeOf(overtaken.query('COMMIT')), 1213);
      },
    );
  },
);

test(
  'a commit interrupted by a failover applies exactly once, even if its GTID tag was last used by a CALL that committed and then failed',
  OPTIONS,
  async () => {
    await bed.primary();
    const observer = await session(
      'CREATE TABLE counted (id INT PRIMARY KEY AUTO_INCREMENT, n INT)',
      'CREATE PROCEDURE fails() BEGIN INSERT INTO counted VALUES (); SELECT unknown; END',
    );
    for (let count = 0; count < 150; count += 1) {
      const connection = await session(count % 9 === 0 ? 'DO 1' : 'SET timestamp = 1');
      assert.equal(await outcomeOf(connection.query('CALL fails()')), 1054);
      await connection.end();
    }
    const tags = String(await value(observer, 'SELECT @@gtid_executed')).match(/:g\w+/g);
    assert.ok(new Set(tags).size < 100);
    const writers = await times(20, () => session('BEGIN', 'INSERT INTO counted (n) VALUES (1)'));
    const primary = await bed.primary();
    await primary.freeze();
    const commits = outcomesOf(writers, 'COMMIT');
    await sleep(100);
    await primary.kill('SIGKILL');
    assert.deepEqual(await commits, OK);
    assert.deepEqual(await rows(observer, 'SELECT COUNT(*), COUNT(n) FROM counted'), [[170, 20]]);
  },
);

test(
  "KILL succeeds even if the gateway's lookup of the target session fails at first",
  OPTIONS,
  async () => {
    const killer = await session();
    const victim = await session();
    await bed.asRoot(`REVOKE EXECUTE ON PROCEDURE ${FIND_SESSION} FROM holdfast_service`);
    const kill = outcomeOf(killer.query(`KILL ${victim.threadId}`));
    await sleep(1500);
    await bed.asRoot(`GRANT EXECUTE ON PROCEDURE ${FIND_SESSION} TO holdfast_service`);
    assert.equal(await kill, 'ok');
  },
);

test(
  'after a failover, sessions with a waiting statement reconnect before idle sessions',
  OPTIONS,
  async (t) => {
    const primary = await bed.primary();
    const released = await bed.connectTo(1);
    const idle = await times(200, async () =>
      run(await bed.connect({ database: '' }), 'SET @kept = 7'),
    );
    const waiting = await bed.connectTo(0);
    const victim = await bed.connectTo(1);
    const killed = await session();
    await Promise.all([once(killed, 'error'), waiting.query(`KILL ${killed.threadId}`)]);
    const known = await bed.connectTo(1);
    const oldId = await value(known, 'SELECT CONNECTION_ID()');
    const expiring = await session('SET wait_timeout = 3');
    const expired = once(expiring, 'error');
    const sessions =
      "SELECT COUNT(*) FROM performance_schema.processlist WHERE db IS NULL AND user = 'shop'";

    await primary.kill('SIGKILL');

    await t.test(
      "after a failover, a client's pending statement runs without waiting for all idle sessions to reconnect",
      async () => {
        assert.ok(Number(await value(waiting, sessions)) < idle.length);
      },
    );
    await t.test(
      'after a failover, a KILL sent through another gateway ends a session that has not yet reconnected to the new primary',
      async () => {
        const byOldId = outcomeOf((await bed.connectTo(0)).query('KILL QUERY ?', [oldId]));
        await waiting.query(`KILL ${victim.threadId}`);
        const outcome = await byOldId;
        assert.equal(
          outcome,
          (await value(known, 'SELECT CONNECTION_ID()')) === oldId ? 'ok' : 1235,
        );
        assert.equal(await outcomeOf(victim.query('DO 1')), 'closed');
      },
    );
    await t.test(
      "wait_timeout counts from the client's last command, not from the gateway's reconnection after a failover",
      async () => {
        assert.match((await expired)[0].message, /inactivity: see wait_timeout/);
      },
    );
    await t.test(
      'the gateway disconnects idle sessions from the old primary before a switchover, and reconnects them afterward without client activity',
      async () => {
        const thread = await value(released, 'SELECT CONNECTION_ID()');
        await sleep(1000);
        const { port } = await bed.primary();
        const observer = await bed.connect({ port });
        const open = await session('BEGIN');
        const switchover = bed.switchover();
        await waitFor(
          'idle sessions to leave',
          async () => Number(await value(observer, sessions)) < 200,
        );
        await waitFor('the victim to leave', async () =>
          (await rows(observer, 'SHOW PROCESSLIST')).every(([id]) => id !== thread),
        );
        const kill = outcomeOf(waiting.query(`KILL ${released.threadId}`));
        // The gateway has disconnected the idle sessions from the old primary. Ping 40 of them to
        // make the gateway reconnect them there: a switchover delays statements, but not pings.
        await Promise.all(idle.slice(0, 40).map((one) => one.ping()));
        await Promise.all([open.query('COMMIT'), switchover]);
        assert.equal(await kill, 'ok');
        assert.equal(await outcomeOf(released.query('DO 1')), 'closed');
        await waitFor('the moves', async () => (await value(waiting, sessions)) === 200, 120_000);
        for (const one of idle) assert.equal(await value(one, 'SELECT @kept'), 7);
      },
    );
    await Promise.all(idle.map((one) => one.end()));
  },
);

test(
  'a session that is killed during a switchover stays dead, even if its gateway notices only afterward',
  OPTIONS,
  async () => {
    const killer = await bed.connectTo(0);
    const victim = await bed.connectTo(1);
    const open = await run(await bed.connectTo(0), 'BEGIN');
    const observer = await bed.connect({ port: (await bed.primary()).port });
    const thread = await value(victim, 'SELECT CONNECTION_ID()');
    const switchover = bed.switchover();
    // On a slow machine, the switchover may stop waiting for the open transaction, and end the observer.
    const during = (what, isMet) => waitFor(what, () => isMet().catch(() => true));
    const isFree = `SELECT IS_FREE_LOCK('${gatewayLock(1)}') AND NOT IS_FREE_LOCK('${SWITCHOVER_LOCK}')`;
    await during('the drain of gateway 1', async () => (await value(observer, isFree)) === 1);
    bed.gateways[1].kill('SIGSTOP');
    const kill = outcomeOf(killer.query(`KILL ${victim.threadId}`));
    try {
      await during('the end of the thread', async () =>
        (await rows(observer, 'SHOW PROCESSLIST')).every(([id]) => id !== thread),
      );
      await Promise.all([open.query('COMMIT'), switchover]);
    } finally {
      bed.gateways[1].kill('SIGCONT');
    }
    assert.equal(await kill, 'ok');
    assert.equal(await outcomeOf(victim.query('DO 1')), 'closed');
  },
);

for (const count of [6, 60])
  slowTest(
    `${count} SKIP LOCKED workers keep their row locks through ten failovers and switchovers`,
    OPTIONS,
    async () => {
      const checkJobs = await holdJobs(`queue${count}`, count);
      for (let fault = 0; fault < 10; fault += 1) {
        await (fault % 3 === 1
          ? bed.switchover()
          : bed.fail(fault % 3 === 0 ? 'SIGKILL' : 'SIGSTOP'));
        await checkJobs();
      }
    },
  );

slowTest(
  'no gateway admits new statements after ten seconds while replays still finish one after another',
  OPTIONS,
  async () => {
    const count = 13;
    const table = 'CREATE TABLE paced (id INT PRIMARY KEY AUTO_INCREMENT, n INT)';
    await run(await bed.connectTo(1), table, `INSERT INTO paced VALUES ${'(),'.repeat(count)} ()`);
    const workers = await times(count, async () => run(await bed.connectTo(0), 'BEGIN'));
    await Promise.all(
      workers.map(async (one, index) => {
        // The slowest statement is first in the replay order, so the others soon run concurrently.
        await sleep(50 * index);
        await one.query(`UPDATE paced SET n = SLEEP(${count - index}) WHERE id = ${index + 1}`);
      }),
    );
    const insert = 'INSERT INTO paced VALUES ()';
    const held = await run(await bed.connectTo(1), 'SET wait_timeout = 8', 'BEGIN', insert);
    await bed.fail('SIGKILL');
    // The barrier holds this COMMIT for longer than the session may be idle.
    assert.deepEqual(await outcomesOf([...workers, held], 'COMMIT'), OK);
  },
);
