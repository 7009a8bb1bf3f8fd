import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConfigError } from '../../../common/config/environment.ts';
import { backupMode } from '../../../common/config/sections/backup.ts';
import type { LocalConfig } from '../stack/config.ts';

/*
 * A staging copy is often started with the original's settings. Two locations cannot be proved to be
 * different repositories, so it writes to no configured one at all.
 */

const markIn = (dataDir: string): string => join(dataDir, 'staging');

export const markAsStaging = (dataDir: string): void =>
  writeFileSync(markIn(dataDir), '', { flush: true });

export const isStaging = (dataDir: string): boolean => existsSync(markIn(dataDir));

/** @throws ConfigError if a staging copy would back up to a configured repository */
export function refuseRepositoryOnStaging(dataDir: string, { settings }: LocalConfig): void {
  if (backupMode(settings) !== 'configured' || !isStaging(dataDir)) return;
  throw new ConfigError([
    `backup.repository: ${dataDir} is a staging copy, which must not write to the original's backups: remove the setting, or put BACKUP_REPOSITORY= before the command`,
  ]);
}
