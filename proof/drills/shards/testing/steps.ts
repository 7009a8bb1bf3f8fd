import { existsSync, readFileSync } from 'node:fs';
import type { RowDataPacket } from 'mysql2/promise';
import { until } from '../../../../common/async/wait.ts';
import { DATABASE } from '../../../../common/names.ts';
import type { OperationRecord } from '../../../../maintenance/record.ts';
import { shardDirectory } from '../../../../platform/local/shards/paths.ts';
import { pathsIn } from '../../../../platform/local/stack/layout.ts';
import { SLOW } from '../../../harness/wait.ts';
import { Stack } from '../../stack/stack.ts';
import { primaryOf, withSql } from '../../stack/table.ts';
import { lockMigrations, lockRoutingRow, processesOf, suspend, type Hold } from './holds.ts';

/** A step of adding a shard. */
export interface Step {
  readonly name: string;
  /** The progress message that {@link lastReport} returns during the step. */
  readonly report: string;
  /** The shard whose primary the step depends on most, and which therefore gets the fault. */
  readonly shard: number;
  /**
   * Sets up the lock or SIGSTOP that pauses this step. Called while the previous step is still
   * paused.
   */
  readonly hold: () => Promise<Hold>;
  /** The web process that the step restarts. */
  readonly restarting?: string;
}

export const shardOf = ({ dataDir }: Stack, shard: number): Promise<Stack> =>
  Stack.find(shardDirectory(dataDir, shard));

/**
 * Returns the maintenance reconciler's latest progress message, which identifies the current step
 * of adding a shard. Skips messages about schema migrations of existing shards. Those migrations
 * run while the new shard starts, so their messages would hide that step.
 */
export function lastReport({ dataDir }: Stack, added: number): string {
  const { operation: path } = pathsIn(dataDir);
  if (!existsSync(path)) return '';
  const { progress, waiting } = JSON.parse(readFileSync(path, 'utf8')) as OperationRecord;
  const backup = /^.* backup of shard \d+/.exec(waiting?.reason ?? '')?.[0];
  const reports = progress
    .map(({ text }) => text)
    .filter((text) => !/^shard \d+:| retried/.test(text));
  const isOfEarlierShard = (report = ''): boolean =>
    Number(/^migrating the schema of shard ([1-9])/.exec(report)?.[1]) < added;
  return backup ?? reports.findLast((report) => !isOfEarlierShard(report)) ?? '';
}

async function untilAnnounced(shard: Stack, count: number): Promise<void> {
  const primary = await primaryOf(shard, AbortSignal.timeout(60_000));
  await until({ ...SLOW, what: 'The announcement' }, () =>
    withSql(shard, primary, async (sql) => {
      const query = `SELECT shards FROM ${DATABASE}.shard_routing`;
      return (await sql.query<RowDataPacket[]>(query))[0][0]?.['shards'] === count;
    }),
  );
}

/** Blocks a schema migration: first with SIGSTOP, then with a lock once the shard has a primary. */
function holdMigration(stack: Stack, shard: number, migration: () => readonly number[]): Hold {
  const suspended = suspend(migration);
  let locked: Hold | undefined;
  return {
    isBlocking: async () => {
      if (locked === undefined && (await suspended.isBlocking())) {
        locked = await lockMigrations(await shardOf(stack, shard));
        suspended.release();
      }
      return (await locked?.isBlocking()) ?? false;
    },
    release: () => {
      suspended.release();
      locked?.release();
    },
  };
}

function variablesOf(pid: number): readonly string[] {
  try {
    return readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0');
  } catch {
    // The process has exited.
    return [];
  }
}

/**
 * Returns the steps of adding a shard that run before the new shard count is written to the
 * `shard_routing` tables.
 */
function preparation(stack: Stack, supervisor: number, added: number): readonly Step[] {
  const find = (...substrings: string[]): readonly number[] => processesOf(supervisor, substrings);
  const directory = shardDirectory(stack.dataDir, added);
  const migrating = `migrating the schema of shard ${added}`;
  const migration = () => (lastReport(stack, added) === migrating ? find('service/migrate.') : []);
  // Find the restarted web-0 by its new shard count. The old, draining web-0 and web-1 still have
  // the old count.
  const newWeb = (): readonly number[] =>
    find('service/main.').filter((pid) => variablesOf(pid).includes(`MYSQL_SHARDS=${added + 1}`));
  return [
    {
      name: 'migrate shard 0',
      report: 'migrating the schema of shard 0',
      shard: 0,
      hold: () => lockMigrations(stack),
    },
    {
      name: `start shard ${added}`,
      report: `starting shard ${added}`,
      shard: 0,
      hold: async () => suspend(() => find('mysqld', directory)),
    },
    {
      name: `migrate shard ${added}`,
      report: migrating,
      shard: added,
      hold: async () => holdMigration(stack, added, migration),
    },
    {
      name: 'first backup',
      report: `waiting for the first verified backup of shard ${added}`,
      shard: added,
      hold: async () => suspend(() => find('private-mysqld', directory)),
    },
    {
      name: 'restart web',
      report: 'updating web-0',
      shard: 0,
      restarting: 'web-0',
      hold: async () => suspend(newWeb),
    },
  ];
}

/** All steps of adding the shard with this number to an installation with backups, in order. */
export function stepsOf(stack: Stack, supervisor: number, added: number): readonly Step[] {
  const announcement: Step = {
    name: 'announce',
    report: `announcing ${added + 1} shards`,
    shard: added,
    hold: async () => lockRoutingRow(await shardOf(stack, added)),
  };
  const handovers = Array.from({ length: added }, (_, from): Step => ({
    name: `handover from shard ${from}`,
    report:
      from === 0
        ? `announced ${added + 1} shards`
        : `shard ${added} now takes a share of the POSTs that went to shard ${from - 1}`,
    shard: from,
    hold: async () => {
      const shard = await shardOf(stack, from);
      await untilAnnounced(shard, added + 1);
      return await lockRoutingRow(shard);
    },
  }));
  return [...preparation(stack, supervisor, added), announcement, ...handovers];
}
