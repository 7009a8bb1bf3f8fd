import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Problem } from '../../common/errors/problem.ts';
import { formatGtidSet } from '../../common/gtid/set.ts';
import { USERS } from '../../common/names.ts';
import { freeBytes, LEAST_FREE_BYTES } from '../../common/system/directories.ts';
import type { Program } from '../../common/system/run.ts';
import type { Member } from '../../mysql-client/connections/connections.ts';
import { memberDirectory } from '../../servers/mysql/files.ts';
import { makeData } from '../../servers/mysql/initialize.ts';
import { markLowerCaseNames } from '../../servers/mysql/name-case.ts';
import type { Archive } from '../binlogs/archive.ts';
import type { Follower } from '../binlogs/follow.ts';
import { checkEngines, readDonorSettings, sizeOf } from '../members/inspect.ts';
import type { Access } from '../members/members.ts';
import { type PrivateMysqld, startPrivateMysqld } from '../private-mysqld.ts';
import type { Copy } from '../repository/catalog.ts';
import type { Repository } from '../repository/repository.ts';
import type { ReplaySettings } from '../restore/replay-settings.ts';
import { executedOn } from '../restore/replay.ts';
import { verifyBackup } from './verify.ts';

/** The bandwidth limit of the clone. At this rate, the donor's clients are not affected. */
const MIB_PER_S = 100;
const POLL_MS = 500;
/**
 * The number of consecutive polls that may find a member unavailable before the clone is canceled.
 * A brief outage must not waste hours of work.
 */
const MAX_UNHEALTHY_POLLS = 30;
/** The free disk space required in addition to the size of the backup, in bytes. */
const HEADROOM_BYTES = 1_000_000_000;
/** Below this many free bytes, a full backup is canceled, well before binlog archiving pauses. */
const MIN_FREE_BYTES = 2 * LEAST_FREE_BYTES.later;

export interface CopyOptions {
  readonly mysqld: Program;
  readonly access: Access;
  readonly archive: Archive;
  readonly follower: Follower;
  readonly repository: Repository;
  /** Absolute path of a scratch directory that nothing else uses. */
  readonly directory: string;
  /** Receives progress messages. */
  readonly report: (text: string) => void;
  /** Cancels the backup, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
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
  const { member: donor, variant, settings } = options.follower.replica;
  const path = await cloneReplica(options, donor);
  const takenAt = Date.now();
  const { cluster } = archive.catalog;
  const upload = { cluster, kind: 'copy', directory: path, names: ['.'], report } as const;
  const { id, bytes } = await repository.upload(upload, signal);
  await clear(directory);
  const executed = await restoreAndVerify(options, id, settings);
  return { snapshot: id, takenAt, provenAt: Date.now(), executed, bytes, variant, settings };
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
async function checkDiskSpace({ follower, access, directory, signal }: CopyOptions): Promise<void> {
  const needed =
    (await sizeOf({ member: follower.replica.member, access, signal })) + HEADROOM_BYTES;
  const disk = dirname(directory);
  const free = freeBytes(disk);
  if (free >= needed) return;
  throw new Problem(
    `A full backup needs ${mega(needed)} MB of temporary space, but ${disk} has only ` +
      `${mega(free)} MB free. Free disk space. The backup is retried automatically.`,
    { code: 'DISK_FULL' },
  );
}

const LIMITS = `SET GLOBAL clone_max_data_bandwidth = ${MIB_PER_S},
  GLOBAL clone_max_concurrency = 1, GLOBAL clone_autotune_concurrency = OFF`;
const MATCH_DONOR = 'SET GLOBAL collation_server = ?, GLOBAL character_set_filesystem = ?';

/**
 * Clones a replica through a temporary mysqld. The replica needs no extra disk space, and neither
 * writes nor DDL are blocked.
 * @returns the path of the cloned data directory
 */
async function cloneReplica(options: CopyOptions, member: Member): Promise<string> {
  const { mysqld, follower, access, signal } = options;
  const own = memberDirectory(options.directory);
  const { name, host, port } = member;
  const { lowerCaseNames, collation, fileCharacterSet } = await readDonorSettings({
    member,
    access,
    signal,
  });
  const copy = join(options.directory, 'copy');
  const over = new AbortController();
  const either = AbortSignal.any([signal, over.signal]);
  await makeData(own.data, { mysqld, lowerCaseNames, signal: either });
  const server = await startPrivateMysqld({ mysqld, directory: own, signal: either });
  const from = `'${USERS.replication}'@?:${port} IDENTIFIED BY ?`;
  try {
    await server.query(LIMITS);
    await server.query(MATCH_DONOR, [collation, fileCharacterSet]);
    await server.query('SET GLOBAL clone_valid_donor_list = ?', [`${host}:${port}`]);
    const report = (text: string): void => options.report(`cloning ${name}: ${text}`);
    void watch(server, { follower, report }, over);
    const tls = access.encryption === undefined ? 'NO SSL' : 'SSL';
    await server.query('SET GLOBAL clone_ssl_ca = ?', [access.caFile]);
    const clone = `CLONE INSTANCE FROM ${from} DATA DIRECTORY = ? REQUIRE ${tls}`;
    await server.query(clone, [host, access.replication, copy]);
    if (lowerCaseNames) markLowerCaseNames(copy);
    return copy;
  } catch (error) {
    either.throwIfAborted();
    throw new Problem(`Cloning ${name} for a full backup failed: ${(error as Error).message}`, {
      code: 'BACKUP_FAILED',
      cause: error,
    });
  } finally {
    over.abort();
    await server.kill();
  }
}

const PROGRESS = `SELECT SUM(DATA) AS done, SUM(ESTIMATE) AS estimate
  FROM performance_schema.clone_progress`;

/**
 * Reports the progress of the backup's CLONE. Cancels the CLONE if a member stays unhealthy, since
 * that member may need a re-seed. The backup could block the re-seed, because a MySQL donor serves
 * only one CLONE at a time.
 */
async function watch(
  { query }: PrivateMysqld,
  { follower, report }: Pick<CopyOptions, 'follower' | 'report'>,
  over: AbortController,
): Promise<void> {
  const { signal } = over;
  for (let missed = 0; !signal.aborted; missed = follower.isWhole ? 0 : missed + 1) {
    if (missed > MAX_UNHEALTHY_POLLS) {
      over.abort(
        new Problem(
          'The full backup was canceled because a member is not replicating and may need ' +
            'to be re-seeded first. It is retried when all members are healthy.',
          { code: 'BACKUP_FAILED' },
        ),
      );
    }
    void query(PROGRESS).then(
      ([row]) => {
        if (!signal.aborted) report(`${mega(row?.['done'])} of ${mega(row?.['estimate'])} MB`);
      },
      () => undefined,
    );
    await sleep(POLL_MS, undefined, { signal }).catch(() => undefined);
  }
}

/**
 * Restores a full backup into a temporary mysqld, and verifies the data.
 * @returns the backup's `gtid_executed`
 */
async function restoreAndVerify(
  options: CopyOptions,
  snapshot: string,
  settings: ReplaySettings,
): Promise<string> {
  const { mysqld, repository, report, signal } = options;
  const directory = memberDirectory(options.directory);
  report('restoring the full backup to verify it');
  await repository.restore(snapshot, { directory: directory.data, mayRepair: true }, signal);
  const server = await startPrivateMysqld({ mysqld, directory, settings, signal });
  try {
    const executed = await executedOn(server);
    await verifyBackup({ ...options, server, directory });
    return formatGtidSet(executed);
  } finally {
    await server.kill();
  }
}
