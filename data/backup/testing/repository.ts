import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { findRestic } from '../../../platform/local/programs/programs.ts';
import { Archive } from '../binlogs/archive.ts';
import { Repository } from '../repository/repository.ts';
import { Uploader, type UploaderOptions } from '../repository/uploader.ts';

export const restic = await findRestic();

export const BINLOG = join(import.meta.dirname, 'three-transactions.binlog');

/** A repository that has its cache in a test's directory and, by default, its files too. */
export const repositoryIn = (
  directory: string,
  location = join(directory, 'restic'),
  password = 'a',
): Repository => new Repository({ restic, location, password, cacheDir: join(directory, 'cache') });

/** Opens or begins the archive in a working directory, as a backup process does at its start. */
export function openUploader(
  directory: string,
  repository: Repository,
  options: Partial<UploaderOptions> = {},
) {
  const archive = Archive.open(join(directory, 'archive'), '9.7.4');
  if (archive.catalog.sections.length === 0) archive.begin(new Map());
  const uploader = new Uploader({ archive, repository, directory, uploadMs: 5000, ...options });
  return { archive, uploader };
}

/** Adds {@link BINLOG} to an archive, as if a member had sent it. */
export function receiveBinlog(archive: Archive, member = 'mysql-1'): void {
  copyFileSync(BINLOG, `${archive.nextPrefix(member)}binlog.000001`);
  archive.poll();
}
