import { dirname } from 'node:path';
import { shardNamespace } from '../../common/deployment/shard-names.ts';
import { Problem } from '../../common/errors/problem.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { DATABASE } from '../../common/names.ts';
import type { Where } from '../../common/terminal/command.ts';
import { printable } from '../../common/terminal/printable.ts';
import { kubernetesDatabases } from '../../platform/kubernetes/data/databases.ts';
import { installedShards } from '../../platform/kubernetes/shard-count.ts';
import type { Databases } from '../../platform/maintenance/databases/adapter.ts';
import { hasDatabase } from '../../platform/maintenance/databases/observe.ts';
import { adapterAt, shardsWith } from '../../platform/maintenance/databases/placement.ts';
import { onPrimary, type Query } from '../../platform/maintenance/databases/primary.ts';
import { platformAt } from '../operations/running-stack.ts';

/**
 * One adapter per shard, indexed by shard number. Each gives access to the shard's primary and
 * stored passwords.
 */
export type DatabaseAdapters = readonly Databases[];

/**
 * Undoes the effect of `--shard`: replaces the shard's data directory or namespace with that of the
 * whole installation.
 */
export function installationOf<T extends Where>(where: T): T {
  const { target, data, namespace, shard = 0 } = where;
  if (shard === 0) return where;
  return target === 'local'
    ? { ...where, data: dirname(data) }
    : { ...where, namespace: namespace.slice(0, -shardNamespace('', shard).length) };
}

/**
 * Opens a database adapter for each shard.
 * @param where the result of {@link installationOf}
 * @param copyTo a namespace that gets a copy of each Secret that is written
 */
export async function adaptersOf(
  where: Where,
  copyTo?: string,
): Promise<DatabaseAdapters & Disposable> {
  const open = new DisposableStack();
  const closing = { [Symbol.dispose]: () => open.dispose() };
  if (where.target === 'local') {
    // Imported lazily, because the container image has no platform/local/.
    const { localHomes } = await import('../../platform/local/databases/adapter.ts');
    return Object.assign(localHomes(where.data), closing);
  }
  const kube = new Kube(where.namespace);
  const adapters = Array.from({ length: await installedShards(kube) }, (_, shard) =>
    open.use(kubernetesDatabases(kube, copyTo, shard)),
  );
  return Object.assign(adapters, closing);
}

/**
 * Runs `list` on the primary of every shard, or just of the shard `only`. If the installation has
 * several shards, each entry gets a `shard` field.
 */
export async function listAll<T extends object>(
  adapters: DatabaseAdapters,
  noun: string,
  list: (query: Query) => Promise<readonly T[]>,
  only?: number,
): Promise<readonly (T & { readonly shard?: number })[]> {
  const all: T[] = [];
  for (const shard of only === undefined ? adapters.keys() : [only]) {
    const place = adapters.length === 1 ? undefined : { shard };
    const operation = `Listing the ${noun}${place === undefined ? '' : ` of shard ${shard}`}`;
    const own = await onPrimary(adapterAt(adapters, shard), operation, ({ query }) => list(query));
    for (const entry of own) all.push({ ...entry, ...place });
  }
  return all;
}

/**
 * Finds the shards that have the database. If the shard `wanted` has it, no other shard is queried.
 */
export async function holdersOf(
  adapters: DatabaseAdapters,
  name: string,
  wanted?: number,
): Promise<readonly number[]> {
  // The HTTP API's own database may exist on every shard, so use the requested shard without
  // searching.
  if (name === DATABASE) return [wanted ?? 0];
  const operation = `Finding the database ${printable(name)}`;
  if (wanted !== undefined) {
    const adapter = adapterAt(adapters, wanted);
    if (await onPrimary(adapter, operation, ({ query }) => hasDatabase(query, name)))
      return [wanted];
  }
  return shardsWith(adapters, operation, (query) => hasDatabase(query, name));
}

/**
 * Chooses the shard to import into: the `--shard` option, or else the shard that already has the
 * databases, or else shard 0.
 * @throws Problem when a database would then exist on two shards
 */
export async function importTarget(given: Where, databases: readonly string[]): Promise<Where> {
  const where = installationOf(given);
  using adapters = await adaptersOf(where);
  if (adapters.length === 1) return given;
  const places: (readonly [string, number])[] = [];
  for (const name of databases)
    for (const shard of await holdersOf(adapters, name, given.shard)) places.push([name, shard]);
  const shard = given.shard ?? places[0]?.[1] ?? 0;
  if (places.every(([, holder]) => holder === shard))
    return { ...(await platformAt(where).shard(shard)), shard };
  const facts = places.map(([name, holder]) => `${printable(name)} is on shard ${holder}`);
  throw new Problem(
    `Cannot import into shard ${shard}: ${facts.join(', ')}, and data never moves between shards. ` +
      'Import the databases of each shard from a dump of their own, with that shard in --shard.\nNothing was imported.',
    { code: 'IMPORT_REFUSED' },
  );
}
