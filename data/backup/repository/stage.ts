import { copyFile, link, mkdir, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { binlogPath, UPLOADED } from '../binlogs/archive.ts';
import { type Catalog, filesOf, mapFiles } from './catalog.ts';

export interface StageOptions {
  /** A catalog whose binlogs are all in the repository. */
  readonly catalog: Catalog;
  /** The snapshot that has the binlogs which name no other one. */
  readonly snapshot: string;
  /** The directory of the local archive. */
  readonly archive: string;
  /** The directory to create. It must be on the archive's file system. */
  readonly directory: string;
}

/**
 * Builds an archive of only the binlog data that is already in the repository. Uploading it replaces
 * the repository's catalog, and needs almost no space there.
 * @returns the catalog that it contains
 */
export async function stageArchive(options: StageOptions): Promise<Catalog> {
  const { snapshot, archive, directory } = options;
  const [catalogName, binlogs] = UPLOADED;
  await rm(directory, { recursive: true, force: true });
  await mkdir(join(directory, binlogs), { recursive: true, mode: 0o700 });
  const absent = new Set<string>();
  for (const file of filesOf(options.catalog).filter((one) => one.snapshot === undefined)) {
    const from = join(archive, binlogPath(file.name));
    const to = join(directory, binlogPath(file.name));
    const { size } = await stat(from).catch(() => ({ size: -1 }));
    if (size < file.bytes) absent.add(file.name);
    else if (size === file.bytes) await link(from, to);
    else await copyFile(from, to).then(() => truncate(to, file.bytes));
  }
  const catalog = mapFiles(options.catalog, (file) =>
    absent.has(file.name) ? { ...file, snapshot } : file,
  );
  await writeFile(join(directory, catalogName), JSON.stringify(catalog), { mode: 0o600 });
  return catalog;
}
