import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { pathFrom } from '../terminal/command.ts';

/**
 * Releases up to 0.2.0 took `backup.repository` literally, and so stored backups in directories with names
 * such as `~` or `$VAR`.
 * @returns the directory that has this literal path, if there is one
 */
export function literalBackupDirectory(written: string): string | undefined {
  const literal = resolve(pathFrom('.'), written);
  return existsSync(literal) ? literal : undefined;
}

/** Warns if backups were left in a directory that is literally named `~` or `$HOME`. */
export function leftBackupWarnings(written: string, expanded: string): readonly string[] {
  const literal = literalBackupDirectory(written);
  if (literal === undefined) return [];
  return [
    `An earlier release stored backups in ${literal}, but backup.repository now means ${expanded}. ` +
      `Move that directory there, or set backup.repository to ./${written}.`,
  ];
}
