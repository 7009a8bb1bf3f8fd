/** The number of pages of each table that are in a member's buffer pool. */
export type CachedPages = ReadonlyMap<string, number>;

/** A replica is colder than another if it lacks this many more pages, and this share of them. */
const NOTICEABLE = { pages: 1000, share: 0.1 };

const totalOf = (pages: Iterable<number>): number =>
  Iterator.from(pages).reduce((sum, count) => sum + count, 0);

const missingFrom = (replica: CachedPages, primary: CachedPages): number =>
  totalOf(
    primary.entries().map(([table, pages]) => Math.max(0, pages - (replica.get(table) ?? 0))),
  );

/** The share of the primary's cached pages for which a replica has a page of the same table. */
export function warmthOf(replica: CachedPages, primary: CachedPages): number | undefined {
  const total = totalOf(primary.values());
  return total === 0 ? undefined : 1 - missingFrom(replica, primary) / total;
}

/** The names of the replicas that are noticeably colder than the warmest one. */
export function coldAmong(
  replicas: ReadonlyMap<string, CachedPages>,
  primary: CachedPages,
): readonly string[] {
  const missing = [...replicas].map(
    ([name, pages]) => [name, missingFrom(pages, primary)] as const,
  );
  const tolerance = Math.max(NOTICEABLE.pages, NOTICEABLE.share * totalOf(primary.values()));
  const fewest = Math.min(...missing.map(([, pages]) => pages));
  return missing.filter(([, pages]) => pages - fewest > tolerance).map(([name]) => name);
}
