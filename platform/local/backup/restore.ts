import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { CACHE_DIR, WORK_DIR } from '../../../common/paths.ts';
import { type MemberDirectory, memberDirectory } from '../../../common/servers/mysql/files.ts';
import { EXIT, print, UsageError } from '../../../common/terminal/command.ts';
import { progressDisplay } from '../../../common/terminal/display.ts';
import { dataOption } from '../../../common/terminal/location.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { Archive } from '../../../data/backup/binlogs/archive.ts';
import { endLeftMysqld } from '../../../data/backup/private-mysqld.ts';
import { type Catalog, targetOf } from '../../../data/backup/repository/catalog.ts';
import { Lineage } from '../../../data/backup/repository/lineage.ts';
import { predecessorsOf } from '../../../data/backup/repository/succession.ts';
import { type EventsMode, heldEventsNote } from '../../../data/backup/restore/held-events.ts';
import {
  type PlannedRestore,
  announcement,
  carryOut,
  findRestore,
} from '../../../data/backup/restore/restore.ts';
import { settingsReport } from '../../../data/backup/restore/settings-report.ts';
import { STAGING_NOTE } from '../../../data/backup/restore/staging.ts';
import { findMysql } from '../programs/programs.ts';
import { shardDirectory, storedShards, shardDirectories } from '../shards/paths.ts';
import { loadLocalConfig } from '../stack/config.ts';
import { backupPassword, openDataDirectory, readSecrets } from '../stack/data-directory.ts';
import { numbered, pathsIn } from '../stack/layout.ts';
import { directoriesIn, uploadLatest } from './commands.ts';
import { destinationAt } from './destination.ts';
import { lastConfigured } from './last-repository.ts';
import { openRepository, refuseOtherRepository } from './repository.ts';
import {
  type ShardSource,
  announcedShards,
  isUnannounced,
  planShard,
  refuseGtid,
  shardProblem,
} from './restore-shards.ts';
import { changedSettings } from './settings-file.ts';
import { storeNewLogins } from './staging-logins.ts';
import { markAsStaging } from './staging.ts';

interface Options {
  readonly data: string;
  readonly at?: number | 'now';
  readonly before?: string;
  /** The cluster ID of each shard, separated by commas. */
  readonly cluster?: string;
  /**
   * The data directory of the stack that took the backups. The directory may still hold the backup
   * repository's location and password.
   */
  readonly of: string;
  readonly events?: EventsMode;
  readonly staging?: boolean;
}

/** The member into which the backup is restored. */
const FIRST = numbered('mysql')[0]?.name ?? '';

/** A restore in progress. */
interface Job extends ShardSource {
  /** The new data directory, under its temporary name. */
  readonly partial: string;
  readonly events: EventsMode | undefined;
  readonly isStaging: boolean;
  readonly firstShard: Catalog;
  /** Collects what to print at the end. */
  readonly notes: string[];
  readonly signal: AbortSignal;
}

/** `holdfast restore`: restores the backups of all shards into a new data directory. */
export async function restore(options: Options): Promise<number> {
  const { data, of, cluster, events, staging: isStaging = false } = options;
  const { partial, publish } = destinationAt(data);
  const target = targetOf(options);
  refuseGtid(target, storedShards(of));
  // The default of `--of` may be a stack that has nothing to do with the configured repository.
  const isOriginal = of !== join(WORK_DIR, '.data') || lastConfigured(of) !== undefined;
  if (cluster === undefined && isOriginal) refuseOtherRepository(of);
  const repositories = await openRepository(of);
  const clusters = cluster?.split(',').map((id) => id.trim()) ?? [];
  await Promise.all(directoriesIn({ data: of }).map(uploadLatest));
  const notes = isStaging ? [STAGING_NOTE] : [];
  const first = await findRestore(repositories.repository, target, clusters[0]);
  if (cluster === undefined) await refuseFork(first, of);
  try {
    for (const directory of shardDirectories(partial)) endLeftMysqld(memberOf(directory));
    rmSync(partial, { recursive: true, force: true });
    await restoreShards(first, {
      repositories,
      target,
      clusters,
      partial,
      events,
      isStaging,
      firstShard: first.archived.catalog,
      notes,
      signal: interruption(),
    });
  } catch (error) {
    rmSync(partial, { recursive: true, force: true });
    throw error;
  }
  publish();
  for (const line of notes)
    print(line.replaceAll('npx holdfast ', () => `npx holdfast${dataOption(data)} `));
  const unset = isStaging && repositories.password !== undefined ? 'BACKUP_REPOSITORY= ' : '';
  print(`Start the restored installation with: ${unset}npx holdfast start${dataOption(data)}`);
  print(
    'If another installation is running, use other ports: PORT=8100 ' +
      'HOLDFAST_BASE_PORT=19000 npx holdfast start …',
  );
  return EXIT.ok;
}

const memberOf = (dataDir: string): MemberDirectory =>
  memberDirectory(pathsIn(dataDir).process(FIRST));

const loginsNote = (users: readonly string[]): string =>
  `New passwords are stored for: ${printable(users.join(', '))}. Show one with npx holdfast account url USER.`;

function interruption(): AbortSignal {
  const over = new AbortController();
  process.once('SIGINT', () =>
    over.abort(
      new Problem('The restore was interrupted. Nothing was restored.', { code: 'RESTORE_FAILED' }),
    ),
  );
  return over.signal;
}

/** Restores shard 0, and then every other shard that may have rows. */
async function restoreShards(first: PlannedRestore, job: Job): Promise<void> {
  const plans = [first];
  // A restored shard's routing table can list further shards, so `plans` grows during the loop.
  // Plan the restores of all those shards immediately, to detect a missing backup before the next
  // download starts.
  for (const [shard, planned] of plans.entries()) {
    if (shard > 0) print(`\nShard ${shard}`);
    const announced = await restoreShard(shard, planned, job).catch((error: unknown) => {
      throw shard === 0 || job.signal.aborted ? error : shardProblem(shard, error);
    });
    refuseGtid(job.target, announced ?? 1);
    while (plans.length < (announced ?? 1)) plans.push(await planShard(plans.length, job));
    if (shard + 1 === plans.length && (await isUnannounced(plans.length, job, print)))
      plans.push(await planShard(plans.length, job));
  }
  if (plans.length > 1) print(`\nRestored ${plans.length} shards.`);
}

/**
 * Restores one shard's backup into the data directory of that shard's first member.
 * @returns the shard count from the restored routing table, or undefined if the backup records none
 */
async function restoreShard(
  shard: number,
  planned: PlannedRestore,
  { partial, repositories, events, isStaging, firstShard, notes, signal }: Job,
): Promise<number | undefined> {
  for (const line of announcement(planned)) print(line);
  const dataDir = shardDirectory(partial, shard);
  const { secrets } = pathsIn(dataDir);
  const { progress, close } = progressDisplay(process.stdout);
  const report = (text: string): void => progress.busy('restore', text);
  let announced: number | undefined;
  try {
    openDataDirectory(dataDir);
    if (isStaging) markAsStaging(dataDir);
    const finding = ({ text }: { readonly text: string }): void => report(text);
    const { mysqld } = await findMysql({ cacheDir: CACHE_DIR, report: finding, signal });
    const reached = await carryOut(planned, {
      report,
      signal,
      mysqld,
      member: { name: FIRST, directory: memberOf(dataDir) },
      passwords: readSecrets(secrets).mysql,
      events,
      isStaging,
      firstShard,
      onRestored: ({ holdsEvents, ...restored }) => {
        const present = changedSettings(loadLocalConfig());
        if (shard === 0) notes.push(...settingsReport(restored, present, 'local'));
        const held = heldEventsNote(isStaging);
        if (holdsEvents && !notes.includes(held)) notes.push(held);
      },
      inspect: async (server) => {
        announced = await announcedShards(server, shard);
        const users = isStaging ? await storeNewLogins(server, dataDir) : [];
        if (users.length > 0) notes.push(loginsNote(users));
      },
    });
    if (repositories.password !== undefined && !isStaging)
      backupPassword(secrets, repositories.password);
    progress.done('restore', reached);
    return announced;
  } finally {
    close();
  }
}

/** The original's cluster ID does not prove whose data it is, if a copy has continued its backups. */
async function refuseFork({ repository, archived }: PlannedRestore, of: string): Promise<void> {
  const { backup } = pathsIn(of);
  const archive = join(backup, 'archive');
  const { cluster } = archived.catalog;
  if (!Archive.isIn(archive)) return;
  const own = Archive.read(archive);
  if (predecessorsOf(own, [archived]).length > 0) return;
  const snapshots = own.cluster === cluster ? await repository.uploadsOf(cluster) : [];
  // Read after the listing, because a running backup process records each upload before it begins.
  const lineage = new Lineage(backup);
  if (!lineage.hasLeft(cluster) && !lineage.isForked(snapshots)) return;
  throw new UsageError(
    `Another installation than ${of} has continued the backups of the cluster ${cluster}, so their ` +
      `later part has its data. To restore from them anyway, add --cluster ${cluster}. For the data of ` +
      `${of}, also give --at with a time before one was copied from the other.`,
  );
}
