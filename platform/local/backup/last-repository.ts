import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { backupMode } from '../../../common/config/sections/backup.ts';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import { NOTED } from '../../../data/backup/repository/repository.ts';
import type { LocalConfig } from '../stack/config.ts';
import { pathsIn } from '../stack/layout.ts';

/* Records which repository a stack has used last, for commands that run without its settings. */

const builtInOf = (dataDir: string): string => builtInPaths(pathsIn(dataDir).backup).directory;
const markIn = (dataDir: string): string => join(builtInOf(dataDir), 'in-use');

export const usesBuiltIn = (dataDir: string): boolean => existsSync(markIn(dataDir));

/** The location of the last configured repository that the stack has written to. */
export function lastConfigured(dataDir: string): string | undefined {
  const noted = join(pathsIn(dataDir).backup, NOTED);
  return existsSync(noted) ? readFileSync(noted, 'utf8') : undefined;
}

export function recordUse(dataDir: string, { settings }: LocalConfig): void {
  if (backupMode(settings) === 'configured') rmSync(markIn(dataDir), { force: true });
  if (backupMode(settings) !== 'built-in') return;
  mkdirSync(builtInOf(dataDir), { recursive: true, mode: 0o700 });
  writeFileSync(markIn(dataDir), '');
}

/** Says what happens to the previous repository, if these settings leave it for the other kind. */
export function movingNotes(dataDir: string, { settings }: LocalConfig): readonly string[] {
  const mode = backupMode(settings);
  if (mode === 'configured' && usesBuiltIn(dataDir))
    return ['The earlier backups stay in this directory until you delete it:', builtInOf(dataDir)];
  const left = mode === 'built-in' && !usesBuiltIn(dataDir) ? lastConfigured(dataDir) : undefined;
  if (left === undefined) return [];
  return ['backup.repository is not set, so this repository gets no further backups:', left];
}
