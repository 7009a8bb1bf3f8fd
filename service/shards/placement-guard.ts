import type { Middleware } from 'koa';
import type { Logger } from 'pino';
import { type Client, type DriverError, systemClock } from '../../common/mysql-client/index.ts';
import { quoted } from '../../common/sql/quote.ts';
import type { AppDependencies } from '../http/app.ts';
import { notNow } from '../http/errors.ts';
import type { Resource } from '../resource/resource.ts';
import { homeOf, isPlaced, placedByPath } from './placement.ts';
import { readRouting } from './routing-row.ts';

const POLL_MS = 1000;
const QUERY_MS = 1000;
const RETRY_MS = 50;
const ER_NO_SUCH_TABLE = 1146;

/**
 * Refuses requests for an API resource that has rows outside its configured shard, because those
 * rows would appear to be lost. The guard keeps polling the shards, because a process with an older
 * configuration may still write to another shard.
 */
export class PlacementGuard {
  readonly #shards: readonly Client[];
  readonly #placed: readonly Resource[];
  readonly #log: Logger;
  /**
   * For each resource and shard, whether the resource's table had rows at the last successful poll
   * of the shard's primary.
   */
  readonly #hasRows = new Map<Resource, (boolean | undefined)[]>();
  #announced = 1;

  readonly middleware: Middleware;

  constructor(
    dependencies: Pick<AppDependencies, 'resources' | 'log' | 'readDeadlineMs'>,
    shards: readonly Client[],
  ) {
    this.#shards = shards;
    this.#log = dependencies.log;
    this.#placed = dependencies.resources.map(({ resource }) => resource).filter(isPlaced);
    const placedAt = placedByPath(dependencies.resources);
    this.middleware = async (ctx, next) => {
      const resource = placedAt(ctx.path);
      if (resource !== undefined) await this.#admit(resource, dependencies.readDeadlineMs);
      await next();
    };
    if (this.#placed.length > 0) for (const shard of shards.keys()) void this.#follow(shard);
  }

  /** The reason for each API resource whose requests are refused, as of the last poll. */
  get refusals(): readonly string[] {
    return this.#placed.flatMap((resource) => this.#refusal(resource) ?? []);
  }

  /**
   * Checks which resources have rows on a shard. It queries the primary, because a lagging replica
   * could show an empty table. Never rejects.
   */
  async poll(shard: number): Promise<void> {
    const db = this.#shards[shard];
    if (db === undefined) return;
    const before = this.refusals;
    await this.#read(shard, db).catch(() => undefined);
    for (const refusal of this.refusals) if (!before.includes(refusal)) this.#log.error(refusal);
  }

  async #follow(shard: number): Promise<never> {
    for (;;) {
      await this.#shards[shard]?.topology
        .waitForPrimary(AbortSignal.timeout(POLL_MS))
        .catch(() => undefined);
      await this.poll(shard);
      await systemClock.sleep(POLL_MS);
    }
  }

  async #read(shard: number, db: Client): Promise<void> {
    const pool = db.topology.primary()?.pool;
    if (pool === undefined) return;
    for (const resource of this.#placed) {
      const result = await pool
        .run(`SELECT 1 FROM ${quoted(resource.name)} LIMIT 1`, [], { deadlineMs: QUERY_MS })
        .catch((error: unknown) => {
          if ((error as DriverError).errno !== ER_NO_SUCH_TABLE) throw error;
        });
      const byShard = this.#hasRows.get(resource) ?? [];
      byShard[shard] = result?.sets[0]?.length === 1;
      this.#hasRows.set(resource, byShard);
    }
    if (this.#placed.every((resource) => homeOf(resource) < this.#announced)) return;
    const { shards = 1 } = (await readRouting(db)) ?? {};
    this.#announced = Math.max(this.#announced, shards);
  }

  /**
   * Waits up to `waitMs` until the API resource can be served: its configured shard is in use, and
   * no other shard is suspected of having its rows.
   * @throws Problem with status 503 and the reason, if the request is refused
   */
  async #admit(resource: Resource, waitMs: number): Promise<void> {
    const endsAt = performance.now() + waitMs;
    for (;;) {
      const refusal = this.#refusal(resource);
      if (refusal !== undefined) throw notNow(refusal);
      const doubt = this.#doubt(resource);
      if (doubt === undefined) return;
      if (performance.now() > endsAt) throw notNow(doubt);
      await systemClock.sleep(RETRY_MS);
    }
  }

  #refusal(resource: Resource): string | undefined {
    const home = homeOf(resource);
    const other = this.#hasRows.get(resource)?.findIndex((has, shard) => has && shard !== home);
    if (other === undefined || other < 0) return undefined;
    return (
      `Resource ${resource.name} is placed on shard ${home}, but its table has rows on shard ${other}. ` +
      `Rows are never moved: set "shard: ${other}" in its definition, or delete those rows`
    );
  }

  #doubt(resource: Resource): string | undefined {
    const { name } = resource;
    const home = homeOf(resource);
    // Do not use a new shard until the shard count in the routing table includes it. Until then,
    // the shard may have no backup.
    if (home >= Math.min(this.#announced, this.#shards.length))
      return `Resource ${name} is placed on shard ${home}, which is not in use yet. Retry the request`;
    const hasRows = this.#hasRows.get(resource) ?? [];
    // Rows on the resource's configured shard prove that this check has passed before: they were
    // written only after the other shards were found to have no rows of the resource. So do not
    // wait for the other shards to respond.
    if (hasRows[home] === true) return undefined;
    const silent = this.#shards.findIndex((_, at) => at !== home && hasRows[at] === undefined);
    if (silent < 0) return undefined;
    return `Resource ${name} may have rows on shard ${silent}, which has no primary. Retry the request`;
  }
}
