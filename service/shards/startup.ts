import type { Client, DriverError, Row } from '../../common/mysql-client/index.ts';
import { type Routes, startupQuery } from '../http/app.ts';
import { notNow } from '../http/errors.ts';
import type { PlacementGuard } from './placement-guard.ts';
import { resourcesOn } from './placement.ts';

/**
 * The timeout for each of two steps: finding a shard's primary, and querying that primary.
 * Together, the steps must fit within the 3 s timeout of the pod's startup probe.
 */
const SHARD_MS = 1000;
const ER_ACCESS_DENIED = 1045;
/**
 * The errors that mean that a schema migration has not run: ER_BAD_FIELD_ERROR and
 * ER_NO_SUCH_TABLE.
 */
const NOT_MIGRATED = new Set([1054, 1146]);

const ROUTING = 'SELECT shard, shards FROM shard_routing WHERE id = 1';

const errnoOf = (error: unknown): number => (error as DriverError | undefined)?.errno ?? 0;

/**
 * Implements `/startupz`. The probe passes even if a shard is down, so that the process can start
 * and serve the other shards. The probe fails on evidence of a misconfiguration, which stops a
 * rollout.
 * @throws Problem with status 503 and the reason
 */
export async function checkShards(
  shards: readonly Client[],
  resources: readonly Routes[],
  guard: PlacementGuard,
): Promise<void> {
  const isRead = async (db: Client, shard: number): Promise<boolean> => {
    await db.topology.waitForPrimary(AbortSignal.timeout(SHARD_MS)).catch(() => undefined);
    const queries = [ROUTING, ...resourcesOn(shard, resources).map(startupQuery)];
    const [results] = await Promise.all([queryShard(db, shard, queries), guard.poll(shard)]);
    if (results === undefined) return false;
    const row = results[0]?.[0];
    if (Number(row?.['shard']) !== shard)
      throw notNow(`The members of shard ${shard} are not that shard. Correct their addresses`);
    const announced = Number(row?.['shards']);
    if (announced > shards.length)
      throw notNow(
        `This process knows ${shards.length} of ${announced} shards. Set MYSQL_SHARDS, and the addresses of each`,
      );
    return true;
  };
  const areRead = await Promise.all(shards.map(isRead));
  const [refusal] = guard.refusals;
  if (refusal !== undefined) throw notNow(refusal);
  if (!areRead.includes(true)) throw notNow('This process has not read from any shard yet');
}

/**
 * Runs queries on a shard's primary, or on any member if the shard has no primary. Throws if the
 * primary lacks a queried table. Without a primary, a missing table is treated as if the shard were
 * down.
 * @returns undefined when the shard is down
 */
async function queryShard(
  db: Client,
  shard: number,
  queries: readonly string[],
): Promise<readonly (readonly Row[])[] | undefined> {
  const pool = db.topology.primary()?.pool;
  const signal = AbortSignal.timeout(SHARD_MS);
  try {
    if (pool === undefined)
      return await Promise.all(queries.map((sql) => db.read(sql, [], { signal })));
    return (await pool.run(queries.join('; '), [], { deadlineMs: SHARD_MS })).sets;
  } catch (error) {
    if (pool !== undefined && NOT_MIGRATED.has(errnoOf(error)))
      throw notNow(`Shard ${shard} lacks a table or a column. Check its migrations`, error);
    if (pool === undefined && errnoOf(db.topology.lastError) === ER_ACCESS_DENIED)
      throw notNow(`Shard ${shard} refuses the password of this process. Correct it`, error);
    return undefined;
  }
}
