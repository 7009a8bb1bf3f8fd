import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { SyncProxyReport } from '../../../common/mysql/sync-proxy.ts';
import { cpuMsOf } from '../../../common/system/processes.ts';
import type { Stack } from '../../../drills/stack/stack.ts';
import { SYNC_PROXIES, syncProxyName } from '../../../platform/local/stack/layout.ts';
import type { ProcessView } from '../../../platform/status/process.ts';
import { replicated } from '../large/fill.ts';
import { cpuSecondsOf } from '../large/usage.ts';

/** Running totals, by name: CPU time in microseconds, or fsyncs. */
export type Totals = ReadonlyMap<string, number>;

const RELAY_LOG = 'wait/io/file/sql/relaylog';

/**
 * The query that counts fsyncs. For binary and relay logs it uses `count_misc`, which counts syncs
 * plus a few other operations per log rotation.
 */
const FSYNCS = `SELECT SUM(count_misc) + (
    SELECT variable_value FROM performance_schema.global_status
    WHERE variable_name = 'Innodb_data_fsyncs'
  ) AS value FROM performance_schema.file_summary_by_event_name
  WHERE event_name IN ('wait/io/file/sql/binlog', '${RELAY_LOG}')`;

export async function valueOf(sql: Connection, query: string): Promise<string> {
  const [[row]] = await sql.query<RowDataPacket[]>(query);
  return String(row?.['value']);
}

interface Member extends ProcessView {
  readonly sql: Connection;
  /** Its CPU time and syncs count as the member's. */
  readonly syncProxy: ProcessView | undefined;
}

const syncsOf = async ({ port }: ProcessView): Promise<number> => {
  const url = `http://${SYNC_PROXIES.host}:${port}/status`;
  const response = await fetch(url, { signal: AbortSignal.timeout(5000) });
  return ((await response.json()) as SyncProxyReport).syncs;
};

/** Reads the CPU time and fsync counts of each tier of an installation. Linux only. */
export class Meter {
  readonly #processes: readonly ProcessView[];
  /** The members of each shard. */
  readonly #shards: readonly (readonly Member[])[];

  private constructor(processes: readonly ProcessView[], shards: readonly (readonly Member[])[]) {
    this.#processes = processes;
    this.#shards = shards;
  }

  static async open(shards: readonly [Stack, ...Stack[]]): Promise<Meter> {
    const { processes } = await shards[0].status();
    return new Meter(processes, await Promise.all(shards.map(membersOf)));
  }

  /** Reads the totals: the mean per member for `primary` and `replica`, the sum for other tiers. */
  async read(): Promise<Totals> {
    const cpu = (all: readonly ProcessView[]): number =>
      sum(all.map(({ pid }) => cpuMsOf(pid ?? 0) * 1000));
    const totals = new Map([['nginx CPU', cpuSecondsOf(/nginx/) * 1e6]]);
    for (const tier of ['web', 'web-1', 'redis', 'gateway']) {
      const processes = this.#processes.filter(({ kind, name }) => tier === kind || tier === name);
      totals.set(`${tier} CPU`, cpu(processes));
    }
    for (const role of ['primary', 'replica']) {
      const members = this.#shards.flat().filter((member) => member.role === role);
      const fsyncs = await Promise.all(members.map(({ sql }) => valueOf(sql, FSYNCS)));
      const proxies = members.flatMap(({ syncProxy }) => syncProxy ?? []);
      const proxySyncs = await Promise.all(proxies.map(syncsOf));
      totals.set(`${role} CPU`, cpu([...members, ...proxies]) / members.length);
      totals.set(`${role} fsyncs`, sum([...fsyncs.map(Number), ...proxySyncs]) / members.length);
    }
    return totals;
  }

  /**
   * Waits until the replicas have applied all writes.
   * @throws Error if a replica does not catch up
   */
  async untilApplied(): Promise<void> {
    for (const members of this.#shards) {
      const primary = members.find(({ role }) => role === 'primary');
      if (primary === undefined) throw new Error('A shard has no primary.');
      const sessions = members.map(({ sql }) => sql);
      await replicated(primary.sql, sessions);
    }
  }

  [Symbol.dispose](): void {
    for (const { sql } of this.#shards.flat()) sql.destroy();
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

async function membersOf(shard: Stack): Promise<readonly Member[]> {
  const { processes } = await shard.status();
  const members = processes.filter(({ kind }) => kind === 'mysql');
  return await Promise.all(
    members.map(async (member) => {
      const sql = await shard.root(member.name);
      await sql.query(
        "UPDATE performance_schema.setup_instruments SET enabled = 'YES' WHERE name = ?",
        [RELAY_LOG],
      );
      // Rotate the relay log, because a performance_schema instrument counts only the files that
      // are opened after it is enabled.
      await sql.query('FLUSH LOCAL RELAY LOGS');
      const syncProxy = processes.find(({ name }) => name === syncProxyName(member.name));
      return { ...member, sql, syncProxy };
    }),
  );
}
