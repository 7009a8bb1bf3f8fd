import { readdirSync } from 'node:fs';
import type { RowDataPacket } from 'mysql2/promise';
import { DATABASE } from '../../../../common/names.ts';
import { commandLine, parentOf, signalProcess } from '../../../../common/system/processes.ts';
import type { Stack } from '../../stack/stack.ts';
import { primaryOf } from '../../stack/table.ts';

/**
 * A MySQL lock or a SIGSTOP that pauses one step of adding a shard, so that a test can inject a
 * fault during that step.
 */
export interface Hold {
  /** Whether the step is currently blocked by this hold. */
  readonly isBlocking: () => Promise<boolean>;
  readonly release: () => void;
}

/**
 * Takes a lock on a shard's primary.
 * @param waiter a substring of the statement that the lock should block
 */
async function lock(shard: Stack, statement: string, waiter: string): Promise<Hold> {
  const sql = await shard.root(await primaryOf(shard, AbortSignal.timeout(60_000)));
  await sql.query('BEGIN');
  await sql.query(statement);
  const waiting = `SELECT id FROM information_schema.processlist
    WHERE id <> CONNECTION_ID() AND LOCATE(?, info)`;
  return {
    isBlocking: async () => (await sql.query<RowDataPacket[]>(waiting, [waiter]))[0].length > 0,
    release: () => sql.destroy(),
  };
}

export const lockMigrations = (shard: Stack): Promise<Hold> =>
  lock(shard, "SELECT GET_LOCK('holdfast.migrations', 60)", 'GET_LOCK');

/**
 * Pauses the addition of a shard at the step that updates the `shard_routing` row. API writes read
 * the same row, so this takes only a shared lock. Those writes then continue until the UPDATE
 * starts waiting for the lock.
 */
export const lockRoutingRow = (shard: Stack): Promise<Hold> =>
  lock(shard, `SELECT id FROM ${DATABASE}.shard_routing FOR SHARE`, 'UPDATE shard_routing');

function descendsFrom(ancestor: number, pid: number): boolean {
  const parent = parentOf(pid) ?? 0;
  return parent === ancestor || (parent > 1 && descendsFrom(ancestor, parent));
}

/** Returns the supervisor's descendants whose command line contains all the given substrings. */
export const processesOf = (supervisor: number, substrings: readonly string[]): readonly number[] =>
  readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .filter((pid) => {
      const line = commandLine(pid);
      return substrings.every((part) => line.includes(part)) && descendsFrom(supervisor, pid);
    });

/** Suspends the processes that `find` returns, as soon as they appear. */
export function suspend(find: () => readonly number[]): Hold {
  const suspended = new Set<number>();
  const polling = setInterval(() => {
    for (const pid of find()) {
      signalProcess(pid, 'SIGSTOP');
      suspended.add(pid);
    }
  }, 100);
  return {
    isBlocking: () => Promise.resolve(find().some((pid) => suspended.has(pid))),
    release: () => {
      clearInterval(polling);
      for (const pid of suspended) signalProcess(pid, 'SIGCONT');
      suspended.clear();
    },
  };
}
