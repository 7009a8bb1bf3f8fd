import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import type { DriverError } from '../../../common/mysql-client/index.ts';
import { DATABASE } from '../../../common/names.ts';
import { fetchJson } from '../../../common/system/http.ts';
import type { ShardAccess } from '../../../dashboard/server/test-load.ts';
import { shardOfId } from '../../../service/shards/map.ts';
import { openSession } from '../../queries.ts';
import { isEnd, type Entry } from '../history/file-format.ts';

const RETRY_MS = 1000;
export const TIMEOUT_MS = 3000;
const ER_NO_SUCH_TABLE = 1146;

/** A shard's primary and epoch, as reported by its operator. */
export interface PrimaryState {
  readonly primary: string | null;
  readonly epoch: number | null;
}

/** The primaries of all shards, for the dashboard's checker. */
export class Primaries {
  readonly #shards = new Map<number, ShardAccess>();

  add(shard: number, access: ShardAccess): void {
    this.#shards.set(shard, access);
  }

  /**
   * Runs `act` on a shard's primary. Retries while there is no primary, or if the primary fails
   * meanwhile.
   */
  async on<T>(
    shard: number,
    act: (sql: Connection, known: PrimaryState) => Promise<T>,
  ): Promise<T> {
    for (;;) {
      try {
        const { sqlPorts, sqlPassword, sqlTls } = this.#accessTo(shard);
        const known = await this.#ask(shard);
        const port = sqlPorts[known.primary ?? ''] ?? 0;
        using sql = await openSession(port, sqlPassword, undefined, sqlTls);
        return await act(sql, known);
      } catch {
        await sleep(RETRY_MS);
      }
    }
  }

  /** Whether a shard still has this primary and epoch. False if its operator does not respond. */
  async isStill(shard: number, { primary, epoch }: PrimaryState): Promise<boolean> {
    const now = await this.#ask(shard).catch(() => undefined);
    return now?.primary === primary && now.epoch === epoch;
  }

  /**
   * Returns the shards on which the workload may have written rows. A shard receives rows only once
   * it is listed in the `shard_routing` table on shard 0, so this method reads that table. The
   * dashboard's own shard list could lack a new shard, or include one that is still being set up.
   * Also includes the shard of each row ID in `entries`, in case that shard was later removed from
   * the table.
   */
  async inUse(entries: readonly Entry[] = []): Promise<readonly number[]> {
    const length = entries
      .filter(isEnd)
      .reduce((most, { id = 0 }) => Math.max(most, shardOfId(id) + 1), await this.on(0, announced));
    return Array.from({ length }, (_, shard) => shard);
  }

  #accessTo(shard: number): ShardAccess {
    const access = this.#shards.get(shard);
    if (access === undefined) throw new Error(`The dashboard has not reached shard ${shard} yet.`);
    return access;
  }

  async #ask(shard: number): Promise<PrimaryState> {
    return (await fetchJson(
      this.#accessTo(shard).operatorPort,
      '/status',
      TIMEOUT_MS,
    )) as PrimaryState;
  }
}

async function announced(sql: Connection): Promise<number> {
  try {
    const query = { sql: `SELECT shards FROM ${DATABASE}.shard_routing`, timeout: TIMEOUT_MS };
    const [[row]] = await sql.query<RowDataPacket[]>(query);
    return Number(row?.['shards'] ?? 1);
  } catch (error) {
    if ((error as DriverError).errno === ER_NO_SUCH_TABLE) return 1;
    throw error;
  }
}
