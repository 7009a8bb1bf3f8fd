import { existsSync, linkSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { newSecret } from '../../common/security/secrets.ts';

/*
 * Without `backup.repository`, backups go to the built-in repository. Its directory also has its
 * password and its own binlog archive. Changing to a configured repository or back therefore leaves
 * the other one as it is, like turning its backups off.
 */

/** The paths of the built-in repository in a backup directory. */
export function builtInPaths(backupDirectory: string) {
  const directory = join(backupDirectory, 'built-in');
  return {
    /** The working directory of the backup process. */
    directory,
    location: join(directory, 'restic'),
    passwordFile: join(directory, 'password'),
  } as const;
}

/** Returns the built-in repository's password, and generates it at the first call. */
export function builtInPassword(backupDirectory: string): string {
  const { directory, passwordFile } = builtInPaths(backupDirectory);
  if (!existsSync(passwordFile)) {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    const draft = `${passwordFile}.${process.pid}`;
    try {
      writeFileSync(draft, newSecret(), { mode: 0o600, flush: true });
      // Unlike a rename, a link fails if another process was faster.
      linkSync(draft, passwordFile);
    } catch (error) {
      if (!existsSync(passwordFile)) throw error;
    } finally {
      rmSync(draft, { force: true });
    }
  }
  return readFileSync(passwordFile, 'utf8').trim();
}
