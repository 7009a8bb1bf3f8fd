import type { ListedTable, Listing } from './listing.ts';

/** What has happened to a table since the last listing. */
export interface Origin {
  /** DDL may have rewritten its rows. Each member does that by itself, and can get another result. */
  readonly isRebuilt: boolean;
  /** Its name in the last listing, if it has been renamed. Otherwise its current name. */
  readonly path: string;
}

/** Maps each storage ID to its table's path. */
const ownersIn = ({ tables }: Listing): ReadonlyMap<string, string> =>
  new Map(tables.flatMap(({ storage, path }) => storage.map((id) => [id, path])));

/**
 * Compares two listings. A new table counts as rebuilt only if any table has been altered or has
 * lost its files, since it may then be the result of a rebuild.
 * @param since without a last listing, DDL from this Unix time on counts
 */
export function tracer(
  last: Listing | undefined,
  listing: Listing,
  since: number,
): (table: ListedTable) => Origin {
  const byPath = new Map(last?.tables.map((table) => [table.path, table]));
  if (last?.epoch === listing.epoch) {
    const [owners, current] = [ownersIn(last), ownersIn(listing)];
    // EXCHANGE PARTITION divides a table's files between two tables, and can bring in rebuilt ones.
    const exchanged = new Set(
      last.tables.flatMap(({ storage }) => {
        const heirs = new Set(storage.flatMap((id) => current.get(id) ?? []));
        return heirs.size > 1 ? [...heirs] : [];
      }),
    );
    // MySQL counts a statement at its start, which may have been before the last listing.
    const hasAltered =
      listing.alters.after > last.alters.before ||
      last.tables.some(({ storage }) => !storage.some((id) => current.has(id)));
    return ({ path, storage }) => {
      const former = storage.map((id) => owners.get(id)).find((owner) => owner !== undefined);
      const isRebuilt = former === undefined ? byPath.has(path) || hasAltered : exchanged.has(path);
      return { isRebuilt, path: former ?? path };
    };
  }
  // Another member has other storage IDs, but DDL has the same time on all members.
  return ({ path, definedAt }) => {
    const isChanged =
      last === undefined ? definedAt >= since : definedAt !== byPath.get(path)?.definedAt;
    const mayBeAltered = listing.alters.after > 0 || definedAt < listing.startedAt;
    return { isRebuilt: isChanged && mayBeAltered, path };
  };
}
