import type { Space } from '../../decide/purge.ts';
import { printable } from '../../diagnose/text.ts';
import type { Platform } from '../../ports.ts';
import type { AdminSession, Row } from '../session.ts';

/** Query timeouts. The tablespace query needs SLOW_MS, because it opens every tablespace. */
const QUICK_MS = 5000;
const SLOW_MS = 120_000;

/**
 * Reads the data directory's path and free space. MySQL cannot report free space, so the pod's
 * readiness probe writes the number of free bytes to `myisam_max_sort_file_size`, a variable that
 * only MyISAM uses. Before the first probe, the variable has its default of 8 EiB. The volume's size
 * is in `myisam_sort_buffer_size`.
 */
export const VOLUME = {
  directory: '@@global.datadir',
  free: '@@global.myisam_max_sort_file_size',
  size: '@@global.myisam_sort_buffer_size',
};
export const VOLUME_STATEMENT = `SELECT ${VOLUME.directory} AS directory, ${VOLUME.free} AS free,
  ${VOLUME.size} AS size`;

/** The free space on a member's volume, given the result of {@link VOLUME_STATEMENT}. */
export const freeBytesOf = async (row: Row | undefined, { freeBytes }: Platform): Promise<number> =>
  freeBytes === undefined ? Number(row?.['free']) : freeBytes(String(row?.['directory']));

/** No member fits on a smaller volume, so a smaller value is the variable's own. */
const LEAST_VOLUME_BYTES = 128 * 2 ** 20;

/** The size and free space of a volume, given the same row; undefined if the size is unknown. */
export async function spaceOf(
  row: Row | undefined,
  platform: Platform,
): Promise<Space | undefined> {
  const free = await freeBytesOf(row, platform);
  const size = (await platform.volumeBytes?.(String(row?.['directory']))) ?? Number(row?.['size']);
  return size >= Math.max(free, LEAST_VOLUME_BYTES) ? { size, free } : undefined;
}

/** Queries the free space on a member's volume, and its size if that is known. */
export async function readVolume(
  session: AdminSession,
  platform: Platform,
): Promise<{ readonly free: number; readonly space: Space | undefined }> {
  const [row] = await session.query(VOLUME_STATEMENT, QUICK_MS);
  return { free: await freeBytesOf(row, platform), space: await spaceOf(row, platform) };
}

/** Queries the free space on a member's volume. */
export async function readFreeBytes(session: AdminSession, platform: Platform): Promise<number> {
  return (await readVolume(session, platform)).free;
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

const LARGEST_STATEMENT = `SELECT TABLESPACE_NAME AS name, TOTAL_EXTENTS * EXTENT_SIZE AS bytes
  FROM information_schema.files WHERE FILE_TYPE <> 'TEMPORARY' ORDER BY bytes DESC LIMIT 3`;

/** Reads the sizes of a member's data, of its largest tablespaces, and of its relay logs, in bytes. */
export async function readDataSizes(session: AdminSession): Promise<{
  readonly data: number;
  readonly largest: readonly { readonly name: string; readonly bytes: number }[];
  readonly relayLogs: number;
}> {
  const { total } = await readTablespaces(session);
  const largest = await session.query(LARGEST_STATEMENT, SLOW_MS);
  const channels = await session.query('SHOW REPLICA STATUS', SLOW_MS);
  return {
    data: total,
    largest: largest.map((row) => ({
      name: printable(String(row['name']).replace('/', '.')),
      bytes: Number(row['bytes']),
    })),
    relayLogs: channels.reduce((sum, row) => sum + Number(row['Relay_Log_Space']), 0),
  };
}
