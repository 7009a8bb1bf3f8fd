/*
 * `archive.json`, the catalog in a backup working directory and in each upload of binlogs.
 *
 * - Up to 0.3.0, the archive could take transactions from the primary. `Archive` therefore keeps
 *   those that a catalog already lists.
 * - Up to 0.4.0, the members' settings were not recorded, so binlogs are replayed with the defaults.
 * - Up to 0.5.0, the installation's settings were not recorded.
 * - Up to 0.6.0, a cluster could not adopt another one's backups, and the retention was not
 *   recorded. It was the present default. Nor did a full backup list its tables.
 */

interface AddedLists {
  readonly settingsChanges: readonly unknown[];
  readonly installation: readonly unknown[];
  readonly predecessors: readonly unknown[];
}

/** A catalog as any release has stored it. */
export type StoredCatalog<Catalog extends AddedLists> = Omit<Catalog, keyof AddedLists> &
  Partial<Pick<Catalog, keyof AddedLists>>;

/** Adds the lists that a stored catalog lacks. */
export const upgradeCatalog = <Catalog extends AddedLists>(
  stored: StoredCatalog<Catalog>,
): Catalog =>
  ({ settingsChanges: [], installation: [], predecessors: [], ...stored }) as unknown as Catalog;
