import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { APPLY_LOCK } from '../../../migrate/cursor.ts';
import type { RunningCli } from '../../harness/cli.ts';
import type { SqlSession } from '../../harness/sql.ts';
import type { TestBed } from './test-bed.ts';
import type { Side } from './writers.ts';

/** Starts a command, and resolves when locks have blocked the migration at a specific point. */
export type Hold = (bed: TestBed, locks: DisposableStack) => Promise<RunningCli>;

/** Creates a table whose only purpose is to let tests block the migration. */
export const GATE = `CREATE TABLE gate (id INT PRIMARY KEY); INSERT INTO gate VALUES (1), (2)`;

/**
 * The `holdfast migrate` subcommand that moves the application's writes to the cluster or to the
 * source.
 */
export const STEP_TO = { cluster: 'cutover', source: 'back' } as const;

const waiting = (statement: string, state = 'Waiting for %lock'): string =>
  `SELECT 1 FROM information_schema.processlist WHERE state LIKE '${state}' AND info LIKE '${statement}'`;

const hasRows = async (session: SqlSession, sql: string): Promise<boolean> =>
  ((await session.query(sql))[0] as unknown[]).length > 0;

/** Polls until a query returns rows. @returns false if the command exits first */
async function sees(session: SqlSession, sql: string, command?: RunningCli): Promise<boolean> {
  const deadline = performance.now() + 120_000;
  while (!(await hasRows(session, sql))) {
    assert.ok(performance.now() < deadline, `No rows from ${sql}\n${command?.output() ?? ''}`);
    if (typeof command?.child.exitCode === 'number') return false;
    await sleep(20);
  }
  return true;
}

async function heldAt(session: SqlSession, sql: string, command: RunningCli): Promise<RunningCli> {
  if (await sees(session, sql, command)) return command;
  return assert.fail(`The command was not held: ${JSON.stringify(await command.ended)}`);
}

/**
 * Lets the migration's initial copy advance one step at a time until `table` has rows. The copy
 * then stays blocked, because `root` holds the lock that each step needs.
 */
export async function holdCopy(
  root: SqlSession,
  table: string,
  start: () => RunningCli,
): Promise<RunningCli> {
  await root.query(`DO GET_LOCK(${APPLY_LOCK}, -1)`);
  const command = start();
  for (;;) {
    await heldAt(root, waiting('%', 'User lock'), command);
    if (await hasRows(root, `TABLE ${table}`).catch(() => false)) return command;
    await root.query(`DO RELEASE_LOCK(${APPLY_LOCK}), GET_LOCK(${APPLY_LOCK}, -1)`);
  }
}

export const copying: Hold = async (bed, locks) =>
  holdCopy(locks.use(await bed.stack.connect()), `${bed.database}.gate`, () =>
    bed.command('start'),
  );

/**
 * Blocks the migration's replication in the middle of a transaction, while `migrate start` is
 * waiting for the copy to catch up.
 */
export const following =
  (destination: Side): Hold =>
  async (bed, locks) => {
    const root = locks.use(await bed.root(destination));
    await root.query('LOCK TABLES ledger READ');
    await sees(root, waiting('%'));
    await bed.stack.until('lag', ({ migration }) => (migration?.lagSeconds ?? 0) > 2);
    const command = bed.command('start');
    while (!command.output().includes('Migration: ') && command.child.exitCode === null)
      await sleep(20);
    return command;
  };

export const verifying: Hold = async (bed, locks) => {
  const root = locks.use(await bed.root('cluster'));
  await root.query('LOCK TABLES gate WRITE');
  return heldAt(root, waiting('%gate%'), bed.command('verify'));
};

/**
 * Blocks a cutover after the previously writable server has become read-only, but before the
 * destination has caught up.
 */
export const fenced =
  (destination: Side): Hold =>
  async (bed, locks) => {
    using origin = await bed.root(destination === 'source' ? 'cluster' : 'source');
    const root = locks.use(await bed.root(destination));
    const isFenced = `SELECT 1 FROM information_schema.schemata_extensions
      WHERE schema_name = '${bed.database}' AND options LIKE '%READ ONLY=1%'`;
    await origin.query('USE mysql');
    // Pause the cutover at its ALTER DATABASE by keeping a read transaction open, and lock a table
    // on the destination during the pause. The ALTER times out after one second. If taking the lock
    // needs longer, start the cutover again.
    for (;;) {
      await origin.query('BEGIN');
      await origin.query(`TABLE ${bed.database}.gate`);
      const command = bed.command(STEP_TO[destination], '--yes');
      await heldAt(origin, waiting('ALTER DATABASE%'), command);
      await root.query('LOCK TABLES holdfast_follow.applied READ');
      await origin.query('COMMIT');
      if (await sees(origin, isFenced, command)) return command;
      await root.query('UNLOCK TABLES');
    }
  };

/**
 * Blocks a cutover after its point of no return, when it tries to unlock the destination's
 * accounts.
 */
export const decided =
  (destination: Side): Hold =>
  async (bed, locks) => {
    const root = locks.use(await bed.root(destination));
    // Run `verify` to make sure that the migration's follower process has started, because the
    // table lock below would block its startup.
    await bed.migrate('verify');
    await root.query('LOCK TABLES mysql.user READ');
    return heldAt(root, waiting('%ACCOUNT UNLOCK%'), bed.command(STEP_TO[destination], '--yes'));
  };
