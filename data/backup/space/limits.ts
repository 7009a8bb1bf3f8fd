import { containsText, parseGtidSet } from '../../../common/gtid/set.ts';
import { type Catalog, filesOf } from '../repository/catalog.ts';

/* The amounts of free space at which the backup process acts, in bytes. */

export interface Volume {
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

/** A failed upload leaves less than this free on a full volume: restic writes 16 MiB files. */
export const FULL_BYTES = 64e6;

const copyBytes = ({ copies }: Catalog): number => copies.at(-1)?.bytes ?? 0;

/** The limits of the working directory's volume. A full backup needs its own size and 1 GB. */
export const workLimits = (catalog: Catalog) => ({
  offloadBelow: 1.25 * copyBytes(catalog) + 1.5e9,
  warnBelow: copyBytes(catalog) + 1.25e9,
});

/** The limits of a local repository's volume. A large volume need not keep a large share free. */
export const repositoryLimits = (catalog: Catalog, { sizeBytes }: Volume) => ({
  warnBelow: Math.min(sizeBytes / 4, 2 * copyBytes(catalog) + 1e9),
  reclaimBelow: Math.min(sizeBytes / 10, copyBytes(catalog) + 256e6),
});

/** Whether deleting backups can help. If other files fill the volume, the backups are kept. */
export const isWorthShrinking = (repositoryBytes: number, { sizeBytes }: Volume): boolean =>
  repositoryBytes >= sizeBytes / 10;

/** Whether a new full backup would make enough binlogs dispensable to be worth its cost. */
export function isWorthCopying(catalog: Catalog, volume: Volume): boolean {
  const copy = catalog.copies.at(-1);
  if (copy === undefined) return false;
  const executed = parseGtidSet(copy.executed);
  const bytes = filesOf(catalog)
    // The newest binlog never expires.
    .slice(0, -1)
    .filter(({ to, gtids }) => to > copy.takenAt && !containsText(executed, gtids))
    .reduce((sum, file) => sum + file.bytes, 0);
  return bytes >= volume.sizeBytes / 10;
}
