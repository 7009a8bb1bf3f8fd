import { statSync } from 'node:fs';

/*
 * `lineage.json`, the record of a backup working directory's place and of its own uploads.
 *
 * Up to 0.5.0, there was no such file, and uploads had no tags. `Lineage` accepts the untagged
 * uploads that it finds at first, and takes any later one for another installation's.
 */

/** No directory is at this place, because it has no mark in common with any. */
const NOWHERE = { facts: {}, marks: {} } as const;

/**
 * Converts the place that 0.6.0 recorded, `BOOT_ID,DEVICE,INODE`. Only the inode survives a restart.
 * @param placeOf returns the present place of a directory
 */
export function upgradePlace<Place extends object>(
  stored: Place | string,
  directory: string,
  placeOf: (directory: string) => Place,
): Place | typeof NOWHERE {
  if (typeof stored !== 'string') return stored;
  const { ino } = statSync(directory, { bigint: true });
  return stored.endsWith(`,${ino}`) ? placeOf(directory) : NOWHERE;
}
