import { lstat, readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import type { Volume } from './limits.ts';

/* These functions are asynchronous, because a repository may be on a network file system that hangs. */

/** Returns undefined if the directory is not accessible, or its file system reports no size. */
export async function volumeOf(directory: string): Promise<Volume | undefined> {
  const found = await statfs(directory).catch(() => undefined);
  if (found === undefined || found.blocks === 0) return undefined;
  return { sizeBytes: found.blocks * found.bsize, freeBytes: found.bavail * found.bsize };
}

/** The total size of the files at and below a path. Files that vanish meanwhile count as empty. */
export async function bytesIn(path: string): Promise<number> {
  const found = await lstat(path).catch(() => undefined);
  if (found?.isDirectory() !== true) return found?.size ?? 0;
  let total = 0;
  for (const name of await readdir(path).catch(() => [])) total += await bytesIn(join(path, name));
  return total;
}

/** The size of a restic repository, without those of further shards, which are inside it. */
export const repositoryBytes = async (location: string): Promise<number> =>
  (await bytesIn(join(location, 'data'))) + (await bytesIn(join(location, 'index')));
