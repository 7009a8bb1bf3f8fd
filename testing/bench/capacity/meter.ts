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
  readonly #members: readonly Member[];

  private constructor(processes: readonly ProcessView[], members: readonly Member[]) {
    this.#processes = processes;
    this.#members = members;
  }

  static async open(stack: Stack): Promise<Meter> {
    const { processes } = await stack.status();
    return new Meter(processes, await membersOf(stack, processes));
  }

  /** Reads the totals: the mean per member for `primary` and `replica`, the sum for other tiers. */
  async read(): Promise<Totals> {
    const cpu = (all: readonly ProcessView[]): number =>
      sum(all.map(({ pid }) => cpuMsOf(pid ?? 0) * 1000));
    const totals = new Map([['nginx CPU', cpuSecondsOf(/nginx/) * 1e6]]);
    for (const tier of ['web', 'web-1', 'redis']) {
      const processes = this.#processes.filter(({ kind, name }) => tier === kind || tier === name);
      totals.set(`${tier} CPU`, cpu(processes));
    }
    for (const role of ['primary', 'replica']) {
      const members = this.#members.filter((member) => member.role === role);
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
    const primary = this.#members.find(({ role }) => role === 'primary');
    if (primary === undefined) throw new Error('The stack has no primary.');
    const sessions = this.#members.map(({ sql }) => sql);
    await replicated(primary.sql, sessions);
  }

  [Symbol.dispose](): void {
    for (const { sql } of this.#members) sql.destroy();
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((a, b) => a + b, 0);

async function membersOf(
  stack: Stack,
  processes: readonly ProcessView[],
): Promise<readonly Member[]> {
  const members = processes.filter(({ kind }) => kind === 'mysql');
  return await Promise.all(
    members.map(async (member) => {
      const sql = await stack.root(member.name);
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
