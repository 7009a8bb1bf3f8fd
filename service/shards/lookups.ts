import { hash } from 'node:crypto';
import { type Client, type Row, endOfTurn } from '../../common/mysql-client/index.ts';

const QUERY_MS = 500;

/**
 * Reads the shard map generation and the stored idempotency keys in one statement, so that both
 * come from the same snapshot.
 */
const LOOKUP = `SELECT generation, LOWER(HEX(key_hash)) AS hex FROM shard_routing
  LEFT JOIN idempotency_key ON key_hash IN (?) WHERE id = 1`;

interface Batch {
  readonly hashes: Buffer[];
  readonly rows: Promise<readonly Row[]>;
}

/** Looks up idempotency keys on a shard that used to own them. Concurrent lookups share a query. */
export class KeyLookups {
  readonly #db: Client;
  #next: Batch | undefined;

  constructor(db: Client) {
    this.#db = db;
  }

  /**
   * Whether this shard has stored any of the idempotency keys. A replica can answer, so the lookup
   * works during a failover.
   * @param generation the shard map version from which requests with these keys go to another shard
   * @returns undefined if the queried members still have an older shard map
   */
  async has(keys: readonly string[], generation: number): Promise<boolean | undefined> {
    const hashes = keys.map((key) => hash('sha256', key, 'buffer'));
    const showsHandover = ([row]: readonly Row[]): boolean =>
      Number(row?.['generation']) >= generation;
    const batch = (this.#next ??= this.#begin());
    batch.hashes.push(...hashes);
    let rows = await batch.rows;
    if (!showsHandover(rows)) rows = await this.#onPrimary(hashes);
    if (!showsHandover(rows)) return undefined;
    const wanted = new Set(hashes.map((one) => one.toString('hex')));
    return rows.some(({ hex }) => wanted.has(String(hex)));
  }

  #begin(): Batch {
    const hashes: Buffer[] = [];
    const rows = endOfTurn().then(() => {
      this.#next = undefined;
      const signal = AbortSignal.timeout(QUERY_MS);
      return this.#db.read(LOOKUP, [hashes], { signal }).catch(() => []);
    });
    return { hashes, rows };
  }

  async #onPrimary(hashes: readonly Buffer[]): Promise<readonly Row[]> {
    const result = await this.#db.topology
      .primary()
      ?.pool.run(LOOKUP, [hashes], { deadlineMs: QUERY_MS })
      .catch(() => undefined);
    return result?.sets[0] ?? [];
  }
}
