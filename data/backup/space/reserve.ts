import { randomBytes } from 'node:crypto';
import { access, appendFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { LEAST_FREE_BYTES } from '../../../common/system/directories.ts';
import { bytesIn, volumeOf } from './measure.ts';

/*
 * A reserve is a file that holds space for the day on which its volume is full. Freeing space takes
 * some: restic writes a lock and a new index before it deletes anything, and the archive saves its
 * catalog.
 */

export const RESERVE = 'holdfast-reserve';
const MIB = 2 ** 20;
const RESERVE_BYTES = 16 * MIB;

export const releaseReserve = (directory: string): Promise<void> =>
  rm(join(directory, RESERVE), { force: true });

/** Grows a reserve as far as there is room. Never rejects: uploads report an unwritable volume. */
async function fillReserve(directory: string, bytes: number): Promise<void> {
  const path = join(directory, RESERVE);
  try {
    // The data is random, because a file system may compress or deduplicate it.
    for (let size = await bytesIn(path); size < bytes; size += MIB)
      await appendFile(path, randomBytes(MIB), { mode: 0o600 });
  } catch {
    // A partial reserve is completed by a later call.
  }
}

/** Keeps the reserve of the working directory, and releases it while the volume is full. */
export async function reconcileWorkReserve(directory: string): Promise<void> {
  const volume = await volumeOf(directory);
  if (volume === undefined) return;
  if (volume.freeBytes < RESERVE_BYTES) await releaseReserve(directory).catch(() => undefined);
  else if (volume.freeBytes > LEAST_FREE_BYTES.later) await fillReserve(directory, RESERVE_BYTES);
}

/** The space in which a prune writes a local repository's new index. */
export const indexRoom = async (location: string): Promise<number> =>
  2 * (await bytesIn(join(location, 'index')));

/** Keeps the reserve of a local repository. Does nothing if its disk is not mounted. */
export async function keepRepositoryReserve(location: string): Promise<void> {
  const volume = await access(join(location, 'config')).then(
    () => volumeOf(location),
    () => undefined,
  );
  if (volume === undefined) return;
  const bytes = RESERVE_BYTES + (await indexRoom(location));
  await fillReserve(location, Math.min(bytes, volume.sizeBytes / 4));
}
