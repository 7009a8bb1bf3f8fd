import type { Platform } from '../ports.ts';
import type { AdminSession } from './session.ts';

/** Query timeouts. The tablespace query needs SLOW_MS, because it opens every tablespace. */
const QUICK_MS = 5000;
const SLOW_MS = 120_000;

/**
 * Reads the data directory's path and free space. MySQL cannot report free space, so a pod's
 * readiness probe stores it in `myisam_max_sort_file_size`, which is unused without MyISAM. Until
 * then the variable has its default of 8 EiB.
 */
export const VOLUME_STATEMENT =
  'SELECT @@global.datadir AS directory, @@global.myisam_max_sort_file_size AS free';

/** The free space on a member's volume. */
export async function readFreeBytes(
  session: AdminSession,
  { freeBytes }: Platform,
): Promise<number> {
  const [row] = await session.query(VOLUME_STATEMENT, QUICK_MS);
  return freeBytes === undefined ? Number(row?.['free']) : freeBytes(String(row?.['directory']));
}

export const TABLESPACES_STATEMENT = `SELECT SUM(TOTAL_EXTENTS * EXTENT_SIZE) AS total,
    SUM(IF(FILE_TYPE = 'TABLESPACE' AND TABLESPACE_NAME NOT IN ('mysql', 'innodb_system'),
      TOTAL_EXTENTS * EXTENT_SIZE, 0)) AS user
  FROM information_schema.files WHERE FILE_TYPE <> 'TEMPORARY'`;

/**
 * The size in bytes of all tablespaces, which CLONE copies, and of the user tablespaces, which
 * CLONE first drops on the recipient.
 */
export async function readTablespaces(
  session: AdminSession,
): Promise<{ total: number; user: number }> {
  const [row] = await session.query(TABLESPACES_STATEMENT, SLOW_MS);
  return { total: Number(row?.['total']), user: Number(row?.['user']) };
}
