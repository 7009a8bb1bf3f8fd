import { setTimeout as sleep } from 'node:timers/promises';
import type { Connection, RowDataPacket } from 'mysql2/promise';
import { DATABASE } from '../../common/names.ts';
import { fetchJson } from '../../common/system/http.ts';
import type { ShardAccess } from '../../dashboard/server/proof.ts';
import type { DriverError } from '../../mysql-client/index.ts';
import { shardOfId } from '../../service/shards/map.ts';
import { isEnd, type Entry } from '../history/entry.ts';
import { openSession } from '../sql.ts';

const AGAIN_MS = 1000;
export const TIMEOUT_MS = 3000;
const ER_NO_SUCH_TABLE = 1146;

/** The primary of a shard and its epoch, as its operator says. */
export interface Known {
  readonly primary: string | null;
  readonly epoch: number | null;
}

/** The primaries of all shards, for the dashboard's checker. */
export class Primaries {
  readonly #shards = new Map<number, ShardAccess>();

  add(shard: number, access: ShardAccess): void {
    this.#shards.set(shard, access);
  }

  /** Does something on a primary. While there is none, or it dies meanwhile, it is tried again. */
  async on<T>(shard: number, act: (sql: Connection, known: Known) => Promise<T>): Promise<T> {
    for (;;) {
      let sql: Connection | undefined;
      try {
        const { sqlPorts, sqlPassword, sqlTls } = this.#accessTo(shard);
        const known = await this.#ask(shard);
        const port = sqlPorts[known.primary ?? ''] ?? 0;
        sql = await openSession(port, sqlPassword, undefined, sqlTls);
        return await act(sql, known);
      } catch {
        await sleep(AGAIN_MS);
      } finally {
        sql?.destroy();
      }
    }
  }

  /** False also when the operator does not respond. */
  async isStill(shard: number, { primary, epoch }: Known): Promise<boolean> {
    const now = await this.#ask(shard).catch(() => undefined);
    return now?.primary === primary && now.epoch === epoch;
  }

  /**
   * The shards that may have rows of a round that has ended. A shard gets no row before the routing
   * row of shard 0 announces it, so this includes one that the dashboard has not noticed yet, and
   * excludes one that is still being prepared. The ids in responses cover an undone announcement.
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

  async #ask(shard: number): Promise<Known> {
    return (await fetchJson(this.#accessTo(shard).operatorPort, '/status', TIMEOUT_MS)) as Known;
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
