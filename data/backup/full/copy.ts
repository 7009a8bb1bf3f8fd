import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { formatGtidSet } from '../../../common/gtid/set.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { freeBytes, LEAST_FREE_BYTES } from '../../../common/system/directories.ts';
import type { Archive } from '../binlogs/archive.ts';
import { checkEngines, sizeOf } from '../members/inspect.ts';
import { startPrivateMysqld } from '../private-mysqld.ts';
import type { Copy } from '../repository/catalog.ts';
import type { Repository } from '../repository/repository.ts';
import type { ReplaySettings } from '../restore/replay-settings.ts';
import { executedOn } from '../restore/replay.ts';
import type { Quota } from '../space/quota.ts';
import { cloneAnyReplica, type CloneOptions } from './clone.ts';
import { guardMemory } from './memory-guard.ts';
import { packNames, tableNamesOn } from './table-names.ts';
import { verifyBackup } from './verify.ts';

const POLL_MS = 500;
/** The free disk space required in addition to the size of the backup, in bytes. */
const HEADROOM_BYTES = 1_000_000_000;
/** Below this many free bytes, a full backup is canceled, well before binlog archiving pauses. */
const MIN_FREE_BYTES = 2 * LEAST_FREE_BYTES.later;

export interface CopyOptions extends CloneOptions {
  readonly archive: Archive;
  readonly repository: Repository;
  readonly quota?: Quota | undefined;
}

/**
 * Takes and uploads a full backup. Then verifies the backup by restoring it and comparing the
 * result with the live data.
 * @throws Problem if any step fails, in which case there is no new backup
 */
export async function makeCopy(options: CopyOptions): Promise<Copy> {
  const { directory } = options;
  const full = new AbortController();
  const signal = AbortSignal.any([options.signal, full.signal]);
  const guard = setInterval(() => guardDiskSpace(dirname(directory), full), POLL_MS);
  using _memory = guardMemory(full);
  try {
    await clear(directory);
    return await copyAndVerify({ ...options, signal });
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    clearInterval(guard);
    await clear(directory);
  }
}

/** Removes a directory, with retries because a just-killed process may still create a file. */
const clear = (directory: string): Promise<void> =>
  rm(directory, { recursive: true, force: true, maxRetries: 3 });

async function copyAndVerify(options: CopyOptions): Promise<Copy> {
  const { archive, repository, directory, signal } = options;
  const report = (share: number): void =>
    options.report(`uploading the full backup: ${Math.round(share * 100)} %`);
  for (const { member } of options.follower.members) await checkEngines({ ...options, member });
  await checkDiskSpace(options);
  const { path, donor } = await cloneAnyReplica(options);
  const { variant, settings } = donor;
  const takenAt = Date.now();
  const { cluster } = archive.catalog;
  const upload = { cluster, kind: 'copy', directory: path, names: ['.'], report } as const;
  const { id, bytes } = await repository.upload(upload, signal);
  await clear(directory);
  const contents = await restoreAndVerify(options, id, settings);
  return { snapshot: id, takenAt, provenAt: Date.now(), ...contents, bytes, variant, settings };
}

/**
 * Cancels the backup when disk space runs low. The initial size estimate omits undo logs, unused
 * pages, and the binlogs that arrive during the backup.
 */
function guardDiskSpace(disk: string, full: AbortController): void {
  if (!existsSync(disk) || freeBytes(disk) >= MIN_FREE_BYTES) return;
  full.abort(
    new Problem(
      `The full backup was canceled because ${disk} has less than ${mega(MIN_FREE_BYTES)} MB free. ` +
        'Free disk space. The backup is retried automatically.',
      { code: 'DISK_FULL' },
    ),
  );
}

const mega = (bytes: unknown): string => (Number(bytes ?? 0) / 1e6).toFixed(0);

/**
 * Checks that the backup fits on the disk. The disk must never fill up, because the MySQL members
 * may also use it.
 */
async function checkDiskSpace(options: CopyOptions): Promise<void> {
  const { follower, access, directory, quota, signal } = options;
  const bytes = await sizeOf({ member: follower.replica.member, access, signal });
  await quota?.admit(bytes);
  const needed = bytes + HEADROOM_BYTES;
  const disk = dirname(directory);
  const free = freeBytes(disk);
  if (free >= needed) return;
  throw new Problem(
    `A full backup needs ${mega(needed)} MB of temporary space, but ${disk} has only ` +
      `${mega(free)} MB free. Free disk space. The backup is retried automatically.`,
    { code: 'DISK_FULL' },
  );
}

/**
 * Restores a full backup into a temporary mysqld, and verifies the data.
 * @returns what the backup contains
 */
async function restoreAndVerify(
  options: CopyOptions,
  snapshot: string,
  settings: ReplaySettings,
): Promise<Pick<Copy, 'executed' | 'names'>> {
  const { mysqld, repository, report, signal } = options;
  const directory = memberDirectory(options.directory);
  report('restoring the full backup to verify it');
  await repository.restore(snapshot, { directory: directory.data, mayRepair: true }, signal);
  const server = await startPrivateMysqld({ mysqld, directory, settings, signal });
  try {
    const executed = await executedOn(server);
    const names = packNames(await tableNamesOn(server));
    await verifyBackup({ ...options, server, directory });
    return { executed: formatGtidSet(executed), names };
  } finally {
    await server.kill();
  }
}
