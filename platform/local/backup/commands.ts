import { onEachShard } from '../../../common/deployment/each-shard.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { EXIT, print } from '../../../common/terminal/command.ts';
import { adopt as adoptOne } from '../../../data/backup/commands/adopt.ts';
import { changes as changesIn } from '../../../data/backup/commands/changes.ts';
import { list as listIn, listEntry } from '../../../data/backup/commands/list.ts';
import { copyNow, requestUpload } from '../../../data/backup/commands/now.ts';
import { remove as removeFrom, type RemoveOptions } from '../../../data/backup/commands/remove.ts';
import { repair as repairOne } from '../../../data/backup/commands/repair.ts';
import type { Repository } from '../../../data/backup/repository/repository.ts';
import { requireStatus } from '../commands/running.ts';
import { shardDirectory, storedShards, shardDirectories } from '../shards/paths.ts';
import { isDataDirectory, readSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import { openRepository, workDirectoryOf } from './repository.ts';

interface Scope {
  readonly data: string;
  /**
   * Restricts the command to one shard, in which case `data` is that shard's directory. Default:
   * all shards.
   */
  readonly shard?: number | undefined;
}

export const directoriesIn = ({ data, shard }: Scope): readonly string[] =>
  shard === undefined ? shardDirectories(data) : [data];

/** `holdfast backup`: takes a full backup now, and shows its progress until it is verified. */
export async function now(scope: Scope): Promise<number> {
  // Fails early if the stack is stopped or backups are off, so that the error is not
  // repeated for every shard.
  await backupPort(scope.data);
  return await onEachShard(directoriesIn(scope), async (data) =>
    copyNow(await backupPort(data), readSecrets(pathsIn(data).secrets).mysql.replication),
  );
}

/** Has the stack's backup process upload what it has, if it runs. */
export async function uploadLatest(data: string): Promise<void> {
  const port = await backupPort(data).catch(() => undefined);
  if (port !== undefined)
    await requestUpload(port, readSecrets(pathsIn(data).secrets).mysql.replication);
}

async function backupPort(data: string): Promise<number> {
  const { processes } = await requireStatus(data);
  const port = processes.find(({ kind }) => kind === 'backup')?.port;
  if (port === undefined) {
    throw new Problem('Backups are off. Set backup.enabled to true, and run npx holdfast reload.', {
      code: 'BACKUP_NOT_CONFIGURED',
    });
  }
  return port;
}

/**
 * Opens the repository of each shard. If the data directory is gone, the shards are discovered by
 * probing for their repositories.
 */
async function repositoriesIn(scope: Scope): Promise<readonly Repository[]> {
  const { repository, ofShard } = await openRepository(scope.data, scope.shard);
  const found = directoriesIn(scope).map((_, shard) => (shard === 0 ? repository : ofShard(shard)));
  if (scope.shard !== undefined || isDataDirectory(scope.data)) return found;
  await repository.find();
  for (;;) {
    const next = ofShard(found.length);
    // An unreadable repository is included, so that its error is reported after the others'
    // results.
    const exists = await next.exists().catch(() => undefined);
    if (exists !== false) found.push(next);
    if (exists !== true) return found;
  }
}

/** `holdfast backup list`: lists the backups of each shard. */
export async function list(options: Scope & { readonly json?: boolean }): Promise<number> {
  const repositories = await repositoriesIn(options);
  if (repositories.length === 1 || options.json !== true)
    return await onEachShard(repositories, (repository) => listIn(repository, options));
  const entries = [];
  for (const [shard, repository] of repositories.entries()) {
    const archived = await repository.archived();
    entries.push(...archived.map((one) => ({ shard, ...listEntry(one, archived) })));
  }
  print(JSON.stringify(entries, undefined, 2));
  return EXIT.ok;
}

/** `holdfast backup remove`. */
export const remove = async (options: Scope & RemoveOptions): Promise<number> =>
  onEachShard(await repositoriesIn(options), (repository) => removeFrom(repository, options));

/** `holdfast backup adopt`. */
export const adopt = (scope: Scope): Promise<number> =>
  onEachShard(directoriesIn(scope), async (data) =>
    adoptOne(await backupPort(data), readSecrets(pathsIn(data).secrets).mysql.replication),
  );

/** `holdfast backup repair`. */
export const repair = async (scope: Scope): Promise<number> =>
  onEachShard(await repositoriesIn(scope), repairOne);

/**
 * The restore command to suggest for a sharded installation. It uses `--at TIME`, because a GTID
 * identifies a position in only one shard.
 */
const BY_TIME = { remedy: 'npx holdfast restore --data NEW_DIRECTORY --at TIME_JUST_BEFORE_IT' };

/** `holdfast backup changes`. */
export async function changes(
  options: Scope & { readonly from: number; readonly to: number },
): Promise<number> {
  const { data, from, to } = options;
  await Promise.all(directoriesIn(options).map(uploadLatest));
  // If the data directory exists, open the backup repository only on demand. The repository is
  // rarely needed then, because the directory normally has local copies of the binary logs.
  const openers = isDataDirectory(data)
    ? directoriesIn(options).map((one) => async () => (await openRepository(one)).repository)
    : (await repositoriesIn(options)).map((one) => () => Promise.resolve(one));
  const isSharded = openers.length > 1 || (options.shard ?? 0) > 0 || storedShards(data) > 1;
  return await onEachShard(openers, (open, shard) =>
    changesIn({
      from,
      to,
      directory: workDirectoryOf(shardDirectory(data, shard)),
      openRepository: open,
      ...(isSharded && BY_TIME),
    }),
  );
}
