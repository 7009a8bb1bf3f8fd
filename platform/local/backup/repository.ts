import { existsSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { shardRepository } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import { builtInPaths } from '../../../data/backup/built-in.ts';
import { Repository } from '../../../data/backup/repository/repository.ts';
import { findRestic } from '../programs/programs.ts';
import { shardDirectory } from '../shards/paths.ts';
import { loadLocalConfig, type LocalConfig, localConfig } from '../stack/config.ts';
import { isDataDirectory } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import { lastConfigured, usesBuiltIn } from './last-repository.ts';
import { isStaging } from './staging.ts';

const textOf = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8') : undefined;

/** The backups of an installation. */
export interface Repositories {
  /** The repository of the shard whose data directory was given. */
  readonly repository: Repository;
  /** The password that all shards of a configured repository share. Undefined for built-in ones. */
  readonly password: string | undefined;
  readonly ofShard: (shard: number) => Repository;
}

/** Which shard of an installation a data directory belongs to. */
function shardIn(dataDir: string): number {
  const [, number] = /^shard-([1-9]\d*)$/.exec(basename(dataDir)) ?? [];
  return number !== undefined && isDataDirectory(dirname(dataDir)) ? Number(number) : 0;
}

const rootOf = (dataDir: string, shard: number): string =>
  shard === 0 ? dataDir : dirname(dataDir);

/**
 * Whether commands use the built-in repository of a data directory. An empty BACKUP_REPOSITORY
 * selects it also after the stack has changed to another one.
 */
function isBuiltIn(root: string, { backupRepository }: LocalConfig): boolean {
  if (isStaging(root)) return true;
  if (backupRepository !== undefined) return false;
  if (usesBuiltIn(root)) return true;
  const isSelected = process.env['BACKUP_REPOSITORY'] === '' || lastConfigured(root) === undefined;
  return isSelected && existsSync(builtInPaths(pathsIn(root).backup).directory);
}

/**
 * Refuses a configured repository for a stack that backs up to its built-in one, because the former
 * has older data, or another installation's.
 * @throws UsageError
 */
export function refuseOtherRepository(dataDir: string): void {
  const root = rootOf(dataDir, shardIn(dataDir));
  if (isStaging(root)) return;
  if (!usesBuiltIn(root) || loadLocalConfig().backupRepository === undefined) return;
  throw new UsageError(
    `${root} backs up to its built-in repository, but backup.repository names another one. ` +
      'To restore from the built-in one, put BACKUP_REPOSITORY= before the command. To restore ' +
      'from the other, add --cluster ID; npx holdfast backup list shows the IDs.',
  );
}

/** The directory with the local binlog archive of the repository that {@link openRepository} opens. */
export function workDirectoryOf(dataDir: string): string {
  const { backup } = pathsIn(dataDir);
  const root = rootOf(dataDir, shardIn(dataDir));
  return isBuiltIn(root, loadLocalConfig()) ? builtInPaths(backup).directory : backup;
}

/** Returns the location and the password of a shard's repository. */
type Access = (shard: number) => { readonly location: string; readonly password: string };

function builtInAccess(root: string): Access {
  const pathsOf = (shard: number) => builtInPaths(pathsIn(shardDirectory(root, shard)).backup);
  const first = textOf(pathsOf(0).passwordFile);
  if (first === undefined || !existsSync(pathsOf(0).location)) {
    throw new Problem(
      `${root} has no backup yet. The first one is taken after startup; check its progress ` +
        'with npx holdfast status.',
      { code: 'BACKUP_NOT_FOUND' },
    );
  }
  return (shard) => {
    const { location, passwordFile } = pathsOf(shard);
    // restic needs some password even to find out that a shard has no repository.
    return { location, password: textOf(passwordFile) ?? first };
  };
}

function configuredAccess(root: string, config: LocalConfig): Access {
  const { secrets } = pathsIn(root);
  const location = config.backupRepository ?? lastConfigured(root);
  if (location === undefined) {
    throw new UsageError(
      `${root} has no backups, and no backup repository is configured. Set BACKUP_REPOSITORY to ` +
        'a directory, s3:… or sftp:…, or name the original data directory with restore --of.',
      { code: 'BACKUP_NOT_CONFIGURED' },
    );
  }
  const known = JSON.parse(textOf(secrets) ?? '{}') as { readonly backup?: string };
  const password = config.backupPassword ?? known.backup;
  if (password === undefined) {
    throw new UsageError(
      `The backup password was not found in ${secrets}. Set BACKUP_PASSWORD to the ` +
        '"backup" entry in secrets.json of the installation that took the backups.',
      { code: 'BACKUP_PASSWORD_INVALID' },
    );
  }
  return (shard) => ({ location: shardRepository(location, shard), password });
}

/**
 * Opens the configured repository, or else the one that the stack in the data directory has used last.
 * @param dataDir the data directory of the stack or of one of its shards. It need not exist.
 * @throws UsageError that says which setting is missing, or Problem if there is no backup yet
 */
export async function openRepository(
  dataDir: string,
  shard: number = shardIn(dataDir),
): Promise<Repositories> {
  const config = localConfig();
  const root = rootOf(dataDir, shard);
  const isConfigured = !isBuiltIn(root, config);
  const accessTo = isConfigured ? configuredAccess(root, config) : builtInAccess(root);
  const restic = await findRestic();
  const cacheDir = join(CACHE_DIR, 'restic');
  const ofShard = (number: number): Repository =>
    new Repository({ restic, ...accessTo(number), cacheDir });
  const password = isConfigured ? accessTo(0).password : undefined;
  return { repository: ofShard(shard), password, ofShard };
}
