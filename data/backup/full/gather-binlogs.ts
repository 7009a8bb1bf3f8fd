import { constants } from 'node:fs';
import { copyFile, rename } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { GtidSet } from '../../../common/gtid/set.ts';
import { type Archive, binlogPath } from '../binlogs/archive.ts';
import { filesOf } from '../repository/catalog.ts';
import type { Repository } from '../repository/repository.ts';

export interface GatherOptions {
  readonly archive: Archive;
  readonly repository?: Repository;
  /** The existing directory that receives the copies. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

/**
 * Copies the archived binlogs that contain transactions not in `executed`. A backup that was cloned
 * from a lagging replica also needs offloaded ones, which are downloaded.
 * @returns the paths of the copies, in order
 */
export async function gatherBinlogs(
  { archive, repository, directory, signal }: GatherOptions,
  executed: GtidSet,
): Promise<readonly string[]> {
  const snapshots = new Map(filesOf(archive.catalog).map(({ name, snapshot }) => [name, snapshot]));
  const copies: string[] = [];
  for (const path of archive.pathsBeyond(executed)) {
    const name = basename(path);
    const copy = join(directory, name);
    const snapshot = snapshots.get(name);
    if (snapshot === undefined || repository === undefined)
      await copyFile(path, copy, constants.COPYFILE_FICLONE);
    else {
      await repository.restore(snapshot, { directory, names: [binlogPath(name)] }, signal);
      await rename(join(directory, binlogPath(name)), copy);
    }
    copies.push(copy);
  }
  return copies;
}
