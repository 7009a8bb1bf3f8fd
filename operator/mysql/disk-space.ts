import type { Platform } from '../ports.ts';
import type { AdminSession, Row } from './session.ts';

/** Query timeouts. The tablespace query needs SLOW_MS, because it opens every tablespace. */
const QUICK_MS = 5000;
const SLOW_MS = 120_000;

/**
 * Reads the data directory's path and free space. MySQL cannot report free space, so the pod's
 * readiness probe writes the number of free bytes to `myisam_max_sort_file_size`, a variable that
 * only MyISAM uses. Before the first probe, the variable has its default of 8 EiB.
 */
export const VOLUME = { directory: '@@global.datadir', free: '@@global.myisam_max_sort_file_size' };
export const VOLUME_STATEMENT = `SELECT ${VOLUME.directory} AS directory, ${VOLUME.free} AS free`;

/** The free space on a member's volume, given the result of {@link VOLUME_STATEMENT}. */
export const freeBytesOf = async (row: Row | undefined, { freeBytes }: Platform): Promise<number> =>
  freeBytes === undefined ? Number(row?.['free']) : freeBytes(String(row?.['directory']));

/** Queries the free space on a member's volume. */
export async function readFreeBytes(session: AdminSession, platform: Platform): Promise<number> {
  const [row] = await session.query(VOLUME_STATEMENT, QUICK_MS);
  return freeBytesOf(row, platform);
}

export const TABLESPACES_STATEMENT = `SELECT SUM(TOTAL_EXTENTS * EXTENT_SIZE) AS total,
    SUM(IF(FILE_TYPE = 'TABLESPACE' AND TABLESPACE_NAME NOT IN ('mysql', 'innodb_system'),
      TOTAL_EXTENTS * EXTENT_SIZE, 0)) AS user
  FROM information_schema.files WHERE FILE_TYPE <> 'TEMPORARY'`;

/**
 * Reads two sizes, in bytes: that of all tablespaces, and that of the user tablespaces. CLONE
 * copies all of the donor's tablespaces, after dropping the recipient's user tablespaces.
 */
export async function readTablespaces(
  session: AdminSession,
): Promise<{ total: number; user: number }> {
  const [row] = await session.query(TABLESPACES_STATEMENT, SLOW_MS);
  return { total: Number(row?.['total']), user: Number(row?.['user']) };
}
