import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import {
  anotherPrimary,
  purgeBinlogs,
  takeDown,
  textsOf,
  waitUntilHealthy,
} from '../../testing/harness/cluster.ts';
import { cluster, operator, within } from '../testing/shared-cluster.ts';
import { clientOf } from '../testing/status.ts';

/** Timeout for a member to start, or to be re-seeded, on a busy machine. */
const PATIENCE_MS = 120_000;

const client = await clientOf(operator);
let primary = await waitUntilHealthy(operator);

/**
 * Runs statements as root.
 * @returns the first column of the last statement's result
 */
async function on(member: string, ...statements: string[]): Promise<readonly unknown[]> {
  using connection = await cluster.member(member).connectAsRoot();
  let rows: unknown;
  for (const sql of ['SET ROLE ALL', ...statements])
    [rows] = await connection.query({ sql, rowsAsArray: true });
  return Array.isArray(rows) ? (rows as unknown[][]).map(([first]) => first) : [];
}

async function becomes(sql: string, expected: readonly unknown[]): Promise<void> {
  let last: unknown;
  const holds = async (): Promise<boolean> => {
    await new Promise((resolve) => setTimeout(resolve, 100));
    return isDeepStrictEqual((last = await on(primary, sql).catch(String)), expected);
  };
  await waitFor(sql, holds, {
    ...STRICT,
    why: () => `${JSON.stringify(last)}\n${textsOf(operator)}`,
  });
}

const every = (name: string, clauses = ''): string => `EVENT shop.\`${name}\`
  ON SCHEDULE EVERY 1 SECOND ${clauses} DO INSERT INTO shop.run (event) VALUES ('${name}')`;
const STATUSES = `SELECT CONCAT(event_name, ' ', status) FROM information_schema.events
  ORDER BY event_name`;
const RECORDED =
  'SELECT CONCAT(event_name, enabled) FROM holdfast_operator.scheduled_event ORDER BY 1';
const others = (): readonly string[] =>
  cluster.members.map(({ name }) => name).filter((name) => name !== primary);

/** Asserts that exactly these scheduled events are running, and only on the primary. */
async function run(...events: readonly string[]): Promise<void> {
  await on(primary, 'DELETE FROM shop.run');
  await becomes(
    'SELECT event FROM shop.run GROUP BY event HAVING COUNT(*) >= 2 ORDER BY event',
    events,
  );
  for (const other of others().filter((name) => !cluster.down.has(name))) {
    assert.deepEqual(await on(other, 'SELECT @@event_scheduler'), ['OFF']);
  }
}

async function switchover(to = others()[0]): Promise<void> {
  await waitUntilHealthy(operator, PATIENCE_MS);
  const { ok, text } = await client.order('/switchover', { to });
  assert.ok(ok, `${text}\n${textsOf(operator)}`);
  primary = await waitUntilHealthy(operator, PATIENCE_MS);
}

await on(
  primary,
  'CREATE DATABASE shop',
  'CREATE USER `job@s`@`10.%`',
  'GRANT EVENT, INSERT ON shop.* TO `job@s`@`10.%`',
  'CREATE TABLE shop.run (id INT AUTO_INCREMENT PRIMARY KEY, event VARCHAR(20))',
);

await on(
  primary,
  `CREATE ${every('tick')}`,
  `CREATE ${every('off', 'DISABLE')}`,
  'SET character_set_client = latin1, collation_connection = latin1_german1_ci',
  `CREATE DEFINER = \`job@s\`@\`10.%\` ${every('zähler')}`,
);
await becomes(RECORDED, ['off0', 'tick1', 'zähler1']);

test('enabled scheduled events run on the primary, and disabled ones do not', async () => {
  await run('tick', 'zähler');
  await becomes(RECORDED, ['off0', 'tick1', 'zähler1']);
});

test('scheduled events run on the new primary after each switchover, and keep their definers and character sets', async () => {
  const first = primary;
  for (const to of [others()[0], first]) {
    await switchover(to);
    await becomes(STATUSES, ['off DISABLED', 'tick ENABLED', 'zähler ENABLED']);
    await run('tick', 'zähler');
    assert.deepEqual(
      await on(
        primary,
        `SELECT CONCAT_WS(' ', definer, collation_connection)
      FROM information_schema.events WHERE event_name = 'zähler'`,
      ),
      ['job@s@10.% latin1_german1_ci'],
    );
  }
  assert.doesNotMatch(textsOf(operator), /never had|may not run/);
});

test('the operator turns event_scheduler off again if it is enabled on a replica', async () => {
  const [replica = ''] = others();
  await on(replica, 'SET GLOBAL event_scheduler = ON');
  await waitFor('OFF', async () => (await on(replica, 'SELECT @@event_scheduler'))[0] === 'OFF', {
    ...STRICT,
    everyMs: 100,
  });
});

test('a finished one-time event does not run again on the next primary', async () => {
  await on(
    primary,
    `CREATE EVENT shop.once ON SCHEDULE AT NOW() + INTERVAL 1 SECOND
    ON COMPLETION PRESERVE DO INSERT INTO shop.run (event) VALUES ('once')`,
  );
  await becomes(RECORDED, ['off0', 'once0', 'tick1', 'zähler1']);
  await switchover();
  await becomes(STATUSES, ['off DISABLED', 'once DISABLED', 'tick ENABLED', 'zähler ENABLED']);
  assert.deepEqual(await on(primary, "SELECT COUNT(*) FROM shop.run WHERE event = 'once'"), [1]);
  await on(primary, 'DROP EVENT shop.once');
  await becomes(RECORDED, ['off0', 'tick1', 'zähler1']);
});

test('scheduled events run after a re-seeded member is promoted, although its binary logs lack their CREATE EVENT statements', async () => {
  const member = cluster.member(others()[0] ?? '');
  await takeDown(cluster, member);
  rmSync(member.dataDir, { recursive: true });
  await purgeBinlogs(cluster.member(primary));
  cluster.down.clear();
  await within(PATIENCE_MS, 'a re-seed', () =>
    textsOf(operator).includes(`${member.name} was re-seeded`),
  );
  await waitUntilHealthy(operator, PATIENCE_MS);
  await switchover(member.name);
  await run('tick', 'zähler');
});

test('changed scheduled events', async (t) => {
  await t.test(
    'changes to scheduled events survive a failover, even if they were made while the operator was paused',
    async () => {
      await client.order('/pause');
      await on(
        primary,
        `CREATE ${every('new')}`,
        `CREATE ${every('new_off', 'DISABLE')}`,
        'ALTER EVENT shop.tick DISABLE',
        'FLUSH BINARY LOGS',
        "ALTER EVENT shop.tick COMMENT 'ENABLE'",
        'USE shop',
        'ALTER EVENT off RENAME TO woken ENABLE',
        'ALTER EVENT new RENAME TO renamed',
      );
      await takeDown(cluster, cluster.member(primary));
      await client.order('/resume');
      primary = await anotherPrimary(operator, primary);
      await becomes(STATUSES, [
        'new_off DISABLED',
        'renamed ENABLED',
        'tick DISABLED',
        'woken ENABLED',
        'zähler ENABLED',
      ]);
      await run('new', 'off', 'zähler');
    },
  );

  await t.test('scheduled events run after a restart of all members', async () => {
    cluster.down.clear();
    await waitUntilHealthy(operator, PATIENCE_MS);
    await Promise.all(cluster.members.map((member) => member.kill('SIGKILL')));
    primary = await waitUntilHealthy(operator, PATIENCE_MS);
    await run('new', 'off', 'zähler');
  });
});
