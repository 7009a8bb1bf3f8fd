import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { anotherPrimary, stateOf, waitUntilHealthy } from '../../testing/harness/cluster.ts';
import { slowTest } from '../../testing/tiers.ts';
import { runSwitchover } from '../switchover.ts';
import { cluster, operator, primary } from '../testing/shared-cluster.ts';

const PATIENCE_MS = 120_000;

/** Runs statements as root on the primary. @returns the rows of the last one */
async function sql(...statements: readonly string[]): Promise<unknown[][]> {
  using connection = await primary().connectAsRoot();
  let rows: unknown;
  for (const one of ['SET ROLE ALL', ...statements])
    [rows] = await connection.query({ sql: one, rowsAsArray: true });
  return rows as unknown[][];
}

async function becomes(query: string, expected: readonly unknown[]): Promise<void> {
  let last: unknown;
  const holds = async (): Promise<boolean> => {
    last = await sql(query).then((rows) => rows.flat(), String);
    return isDeepStrictEqual(last, expected);
  };
  const why = (): string => `${JSON.stringify(last)}\n${stateOf(operator)}`;
  await waitFor(query, holds, { ...STRICT, everyMs: 100, why });
}

await sql(
  'CREATE DATABASE bank',
  'CREATE USER app',
  'GRANT ALL ON bank.* TO app',
  'GRANT SESSION_VARIABLES_ADMIN ON *.* TO app',
  'CREATE TABLE bank.ticks (id SERIAL)',
  `CREATE DEFINER = app EVENT bank.tick ON SCHEDULE EVERY 1 SECOND DO INSERT INTO ticks VALUES ()`,
  'CREATE PROCEDURE bank.pay() UPDATE called SET balance = balance + 100',
);

/** Blocks on the old primary, where the test holds the lock, and nowhere else. */
const WORK = "DO GET_LOCK('work', 600); DO RELEASE_LOCK('work')";
const add = (table: string, amount: number): string =>
  `UPDATE ${table} SET balance = balance + ${amount}`;

/** Each event adds 100 to the table of its own name. */
const BODIES = {
  committed: (table: string) => `${add(table, 100)}; ${WORK}`,
  compressed: (table: string) =>
    `SET binlog_transaction_compression = ON; ${add(table, 100)}; ${WORK}`,
  halfway: (table: string) =>
    `START TRANSACTION; ${add(table, 60)}; ${WORK}; ${add(table, 40)}; COMMIT`,
  waiting: (table: string) => `${WORK}; ${add(table, 100)}`,
};

const EVENTS = [
  { name: 'called', completion: 'NOT PRESERVE', body: `CALL pay(); ${WORK}` },
  ...Object.entries(BODIES).flatMap(([name, bodyOf]) => [
    { name, completion: 'NOT PRESERVE', body: bodyOf(name) },
    { name: `${name}_kept`, completion: 'PRESERVE', body: bodyOf(`${name}_kept`) },
  ]),
];
for (const { name } of EVENTS)
  await sql(`CREATE TABLE bank.${name} (id SERIAL, balance INT) SELECT 0 AS balance`);

const WORKING = `SELECT COUNT(*) FROM performance_schema.threads WHERE PROCESSLIST_STATE = 'User lock'
  AND NAME = 'thread/sql/event_worker'`;
const STATUSES = `SELECT CONCAT(event_name, ' ', status) FROM information_schema.events
  WHERE event_type = 'ONE TIME' ORDER BY event_name`;
const BALANCES = EVENTS.map(({ name }) => `SELECT balance FROM bank.${name}`).join(' UNION ALL ');

/**
 * Starts all events, changes the primary while they work, and expects each to have added 100.
 * @param delay the seconds until the events are due. After two, the operator has recorded them
 */
async function interruptEvents(delay: number, change: () => Promise<unknown>): Promise<void> {
  await waitUntilHealthy(operator, PATIENCE_MS);
  using holder = await primary().connect('operator');
  await holder.query("DO GET_LOCK('work', 0)");
  await sql(
    'USE bank',
    ...EVENTS.flatMap(({ name }) => [
      `DROP EVENT IF EXISTS ${name}`,
      `UPDATE ${name} SET balance = 0`,
    ]),
    "SET time_zone = '-05:00'",
    ...EVENTS.map(
      ({ name, completion, body }) => `CREATE DEFINER = app EVENT ${name}
        ON SCHEDULE AT NOW() + INTERVAL ${delay} SECOND ON COMPLETION ${completion} DO BEGIN ${body}; END`,
    ),
  );
  await becomes(WORKING, [9]);
  await change();
  holder.destroy();
  await becomes(STATUSES, [
    'called DISABLED',
    'committed DISABLED',
    'committed_kept DISABLED',
    'compressed DISABLED',
    'compressed_kept DISABLED',
    'halfway_kept DISABLED',
    'waiting_kept DISABLED',
  ]);
  await becomes(BALANCES, [100, 100, 100, 100, 100, 100, 100, 100, 100]);
}

async function kill(): Promise<void> {
  const old = primary();
  cluster.down.add(old.name);
  await old.kill('SIGKILL');
  await anotherPrimary(operator, old.name);
  cluster.down.clear();
}

const switchover = (force = false) => runSwitchover(operator.context, operator.loop, { force });

test('a one-time event takes effect once if a switchover interrupts it', async () => {
  await interruptEvents(0, switchover);
  const codes = operator.context.journal.events.map(({ code }) => code);
  assert.equal(codes.filter((code) => code === 'SCHEDULED_EVENT_INTERRUPTED').length, 5);
});

test('a one-time event takes effect once if the primary is killed while it runs', () =>
  interruptEvents(4, kill));

test('a one-time event takes effect once if the primary returns to the member that began it', () =>
  interruptEvents(0, async () => {
    const first = primary();
    const second = cluster.members.find((member) => member !== first);
    using holder = await second.connect('operator');
    await holder.query("DO GET_LOCK('work', 0)");
    await runSwitchover(operator.context, operator.loop, { force: false, to: second.name });
    await becomes(WORKING, [4]);
    await waitUntilHealthy(operator, PATIENCE_MS);
    await runSwitchover(operator.context, operator.loop, { force: false, to: first.name });
  }));

const SLOW = { timeout: 170_000 };

slowTest('a one-time event takes effect once if all members are killed while it runs', SLOW, () =>
  interruptEvents(0, async () => {
    await Promise.all(cluster.members.map((member) => member.kill('SIGKILL')));
    await waitUntilHealthy(operator, PATIENCE_MS);
  }),
);

slowTest('a one-time event takes effect once if a long writer is interrupted too', SLOW, () =>
  interruptEvents(0, async () => {
    sql('INSERT INTO bank.ticks SELECT NULL FROM DUAL WHERE SLEEP(600)').catch(() => undefined);
    await becomes(
      "SELECT COUNT(*) FROM performance_schema.processlist WHERE STATE = 'User sleep' AND USER = 'root'",
      [1],
    );
    await switchover(true);
  }),
);

for (const [what, change] of Object.entries({ kills: kill, switchovers: switchover })) {
  slowTest(
    `a one-time event takes effect once in each of 20 ${what}`,
    { timeout: 600_000 },
    async () => {
      for (let round = 0; round < 20; round += 1) await interruptEvents(round % 4, change);
    },
  );
}
