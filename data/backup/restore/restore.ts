import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { gtidOf } from '../../../common/binlog/gtid-event.ts';
import { summaryOf, type Transaction, holds } from '../../../common/binlog/reader.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { contains, parseGtidSet, parseUnion } from '../../../common/gtid/set.ts';
import { promiserOf } from '../../../common/mysql/promiser.ts';
import { TWO_SITES_TABLE } from '../../../common/mysql/sites.ts';
import { EPOCH_CHANNEL, EPOCH_TABLE, lastCopyHost, USERS } from '../../../common/names.ts';
import type { Passwords } from '../../../common/servers/mysql/accounts.ts';
import type { MemberDirectory } from '../../../common/servers/mysql/files.ts';
import { checkVersion } from '../../../common/servers/mysql/initialize.ts';
import { freeBytes } from '../../../common/system/directories.ts';
import type { Program } from '../../../common/system/run.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import { printable } from '../../../common/terminal/printable.ts';
import { binlogPath } from '../binlogs/archive.ts';
import { type TableNames, tableNamesOn, unpackNames } from '../full/table-names.ts';
import {
  PRIVATE_FILES,
  type PrivateMysqld,
  SMALL_POOL_MIB,
  startPrivateMysqld,
} from '../private-mysqld.ts';
import {
  type Catalog,
  type Changed,
  type Plan,
  type Target,
  gapText,
  gapsOf,
  lastCommitOf,
  latestOf,
  plansFor,
  rangeText,
  rangesOf,
  timeText,
} from '../repository/catalog.ts';
import type { Archived, Repository } from '../repository/repository.ts';
import { DamagedError } from '../repository/restic-errors.ts';
import { originOf, predecessorsOf, relationsOf, withoutMoved } from '../repository/succession.ts';
import { type EventsMode, holdEvents } from './held-events.ts';
import { settingsAt } from './installation-settings.ts';
import { type CutBinlogs, cutBinlogs, replay } from './replay.ts';
import { pauseRestoredMigration } from './restored-migration.ts';
import { keepOptions, type RestoredOptions } from './restored-options.ts';
import { revokePasswords } from './staging.ts';

/*
 * Plans and performs a restore. It is called from platform/local/backup/restore.ts locally, and
 * from restore-volume.ts on Kubernetes.
 */

/** A recovery target, and the backups that were found to cover it. */
export interface PlannedRestore {
  readonly repository: Repository;
  readonly archived: Archived;
  readonly target: Target;
  readonly plan: Plan;
  /** Fallback plans for the same recovery target, used if a full backup is corrupt. */
  readonly others: readonly Plan[];
}

/**
 * Finds the backups that are needed to reach a recovery target.
 * @param cluster if undefined, the only cluster whose backups cover the recovery target is used
 * @throws Problem or UsageError that lists the restorable ranges
 */
export async function findRestore(
  repository: Repository,
  target: Target,
  cluster: string | undefined,
): Promise<PlannedRestore> {
  const archived = choose(await repository.archived(), cluster, target);
  const { catalog } = archived;
  const [plan, ...others] = plansFor(catalog, target);
  if (plan !== undefined) return { repository, archived, target, plan, others };
  const isGtid = typeof target === 'object' && 'before' in target;
  const isFuture = typeof target === 'object' && 'at' in target && target.at > Date.now();
  const early = isFuture ? ' That time is in the future, so add the date.' : '';
  const check = isGtid
    ? ' Check with npx holdfast backup changes that the GTID exists, and that its time is in a restorable range.'
    : early;
  throw new Problem(
    `Cannot restore the data ${wordsOf(target, archived)}: no full backup with ` +
      `continuous binary logs covers that point.${gapNote(archived, target)}${check} ` +
      `Restorable ranges: ${momentsOf(archived)}.`,
    { code: 'BACKUP_NOT_FOUND' },
  );
}

/** Describes the gaps in the archived binlogs in which the recovery target may fall. */
function gapNote({ catalog }: Archived, target: Target): string {
  const gaps = gapsOf(catalog).filter(({ from, to }) => {
    if (target === 'newest') return to === null;
    return 'before' in target || (from < target.at && target.at < (to ?? Infinity));
  });
  return gaps.length === 0 ? '' : ` The backups have ${gaps.map(gapText).join(', and ')}.`;
}

/**
 * Whether a shard has a full backup from before the recovery target. A shard without such a backup
 * is restored empty.
 * @param cluster the cluster ID that the user chose for this shard, if any. The result is then
 * always true, so that the chosen cluster is never replaced by an empty shard.
 * @throws Problem when the repository cannot be read
 */
export async function hasBackupBefore(
  repository: Repository,
  target: Target,
  cluster?: string,
): Promise<boolean> {
  if (cluster !== undefined) return true;
  const archived = (await repository.exists()) ? await repository.archived() : [];
  const at = target !== 'newest' && 'at' in target ? target.at : Infinity;
  return archived.some(({ catalog }) => catalog.copies.some(({ takenAt }) => takenAt <= at));
}

/**
 * Selects the named cluster, or else the only cluster whose backups cover the recovery target. A
 * cluster includes those that have moved to it. A copy is selected only by name.
 * @throws Problem if there is no backup, or UsageError that lists the available clusters
 */
function choose(found: readonly Archived[], cluster: string | undefined, target: Target): Archived {
  const all = found.filter(({ catalog }) => catalog.copies.length > 0);
  if (all.length === 0) {
    throw new Problem(
      'Cannot restore: the repository has no verified full backup yet. The first one is ' +
        'taken after startup; check its progress with npx holdfast status.',
      { code: 'BACKUP_NOT_FOUND' },
    );
  }
  const own = found.find(({ catalog }) => catalog.cluster === cluster);
  const history = own === undefined ? [] : [own, ...predecessorsOf(own.catalog, found)];
  const eligible = cluster === undefined ? found : history;
  const named = all.filter((one) => eligible.includes(one));
  const able = named.filter(({ catalog }) => plansFor(catalog, target).length > 0);
  // A single cluster is selected even if its backups do not cover the recovery target. The caller
  // can then report which time ranges are restorable.
  const [only, ...others] = withoutMoved(able.length > 0 ? able : named);
  const isClear = only && (cluster !== undefined || originOf(only.catalog, found) === undefined);
  const isOutdated = only && only !== own && target === 'newest' && hasNewer(only, eligible);
  if (isClear && !isOutdated && others.length === 0) return only;
  const each = found.map((one) => {
    const moments = one.catalog.copies.length > 0 ? momentsOf(one) : 'no full backup';
    return [`${one.catalog.cluster} (${moments})`, ...relationsOf(one, found)].join(', which is ');
  });
  throw new UsageError(
    'Choose the cluster to restore with --cluster (on Kubernetes, restore.cluster). The ' +
      `repository contains: ${each.join('; ')}.`,
  );
}

/** Whether a cluster that cannot be restored, for lack of a full backup, was running later. */
const hasNewer = ({ catalog }: Archived, others: readonly Archived[]): boolean =>
  others.some(
    ({ catalog: { copies, sections } }) =>
      copies.length === 0 && sections.some(({ until }) => until > (latestOf(catalog) ?? 0)),
  );

const momentsOf = ({ catalog }: Archived): string => rangesOf(catalog).map(rangeText).join(', ');

function wordsOf(target: Target, { catalog }: Archived): string {
  if (target !== 'newest' && 'before' in target) return `before ${target.before}`;
  const at = target === 'newest' ? latestOf(catalog) : target.at;
  return `up to ${timeText(at ?? 0)}`;
}

/** Describes for the user which transactions the restore will include and exclude. */
export function announcement({ archived, plan, target }: PlannedRestore): readonly string[] {
  const { copy, files } = plan;
  const binlogs = files.length === 1 ? '1 binary log' : `${files.length} binary logs`;
  const gap = target === 'newest' ? gapNote(archived, target) : '';
  return [
    `Restores:  all transactions committed ${wordsOf(target, archived)}`,
    `Excludes:  later transactions${target === 'newest' ? ', if any' : ''}`,
    `Source:    the full backup of ${timeText(copy.takenAt)} (${mega(copy.bytes)}) and ` + binlogs,
    ...(gap === '' ? [] : [`Warning:  ${gap}`]),
  ];
}

const mega = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;

/** What a restore has decided besides the rows. */
export interface Restored {
  /** The installation's settings at the recovery point, if the backup has a record of them. */
  readonly settings: Changed | undefined;
  /** The MySQL options that the new installation has by default. */
  readonly options: RestoredOptions;
  readonly holdsEvents: boolean;
}

/** The destination and options of a restore. */
export interface Place {
  /** The member to restore into. Its cluster must never have been started. */
  readonly member: { readonly name: string; readonly directory: MemberDirectory };
  readonly mysqld: Program;
  /** The passwords of the new cluster. */
  readonly passwords: Passwords;
  /** Default: as much as helps, if the memory is free. */
  readonly bufferPoolMiB?: number;
  /** Whether no password of the original may work. */
  readonly isStaging?: boolean;
  /** Default: `hold` after a point-in-time recovery, and on a staging copy. */
  readonly events?: EventsMode | undefined;
  /** For a further shard, the catalog of shard 0. Only that one records the settings. */
  readonly firstShard?: Catalog | undefined;
  readonly onRestored?: (restored: Restored) => void;
  /** Gets the full backup's names and the paths of the binlogs as early as possible. It may throw. */
  readonly checkNames?: (names: TableNames, binlogs: readonly string[]) => void;
  /** Uses the restored data, before its temporary server stops. */
  readonly inspect?: (server: PrivateMysqld) => Promise<void>;
  readonly report: (text: string) => void;
  readonly signal: AbortSignal;
}

/**
 * Restores a backup into one member's data directory. That member is marked as having the only copy
 * of the data, so that the other members are cloned from it when the cluster starts.
 * @returns a summary of the restore for the user
 * @throws Problem if the restore fails
 */
export async function carryOut(planned: PlannedRestore, place: Place): Promise<string> {
  const { plan } = planned;
  const [next, ...others] = planned.others;
  const { directory } = place.member;
  mkdirSync(directory.root, { recursive: true, mode: 0o700 });
  checkDiskSpace(directory, plan);
  try {
    return conclusion(plan, await restoreFiles(planned, place));
  } catch (error) {
    if (!(error instanceof DamagedError) || next === undefined) throw error;
    place.report(
      `the full backup of ${timeText(plan.copy.takenAt)} is corrupt; using an earlier one`,
    );
    for (const path of [directory.data, join(directory.root, 'archive')])
      rmSync(path, { recursive: true, force: true });
    return await carryOut({ ...planned, plan: next, others }, place);
  }
}

/** The free disk space required in addition to the restored data, in bytes. */
const HEADROOM_BYTES = 1_000_000_000;

function checkDiskSpace({ root }: MemberDirectory, { copy, files }: Plan): void {
  const binlogs = files.reduce((sum, { bytes }) => sum + bytes, 0);
  const free = freeBytes(root);
  const needed = copy.bytes + binlogs * 2 + HEADROOM_BYTES;
  if (free >= needed) return;
  throw new Problem(
    `The restore needs ${mega(needed)}, but ${root} has only ${mega(free)} free. Free ` +
      'disk space, or restore to another disk.',
    { code: 'DISK_FULL' },
  );
}

/** Enough for all data, within a quarter of the memory that the machine or the container has left. */
function bufferPoolFor({ copy, files }: Plan): number {
  const most = files.reduce((sum, { bytes }) => sum + bytes, copy.bytes);
  const bytes = Math.min(most, process.availableMemory() / 4);
  return Math.max(SMALL_POOL_MIB, Math.floor(bytes / 2 ** 27) * 128);
}

async function restoreFiles(planned: PlannedRestore, place: Place): Promise<CutBinlogs> {
  const { copy, undone } = planned.plan;
  const { catalog } = planned.archived;
  const { mysqld, report, signal } = place;
  const { directory } = place.member;
  const binlogs = await fetchBinlogs(planned, place);
  if (copy.names !== undefined) place.checkNames?.(unpackNames(copy.names), binlogs.paths);
  report('downloading the full backup');
  await planned.repository.restore(copy.snapshot, { directory: directory.data, report }, signal);
  await checkVersion(directory, mysqld.version);
  report('starting MySQL');
  const { bufferPoolMiB = bufferPoolFor(planned.plan) } = place;
  const { settings } = copy;
  const server = await startPrivateMysqld({ mysqld, directory, settings, bufferPoolMiB, signal });
  try {
    if (copy.names === undefined) place.checkNames?.(await tableNamesOn(server), binlogs.paths);
    await replay({ server, directory, binlogs, catalog, undone, signal, report });
    await introduce(server, planned, place);
    await pauseRestoredMigration(server.query);
    if (place.isStaging === true) await revokePasswords(server);
    const isContinuation = planned.target === 'newest' && place.isStaging !== true;
    const events = place.events ?? (isContinuation ? undefined : 'hold');
    const holdsEvents = await holdEvents(server, events);
    const recorded = settingsAt(place.firstShard ?? catalog, timeOf(planned.target, binlogs));
    const options = await keepOptions(server, recorded);
    await place.inspect?.(server);
    await server.stop();
    place.onRestored?.({ settings: recorded, options, holdsEvents });
  } catch (error) {
    await server.kill();
    signal.throwIfAborted();
    throw error;
  }
  for (const name of [...PRIVATE_FILES, 'archive'])
    rmSync(join(directory.root, name), { recursive: true, force: true });
  return binlogs;
}

const timeOf = (target: Target, { next }: CutBinlogs): number =>
  target !== 'newest' && 'at' in target ? target.at : (next?.committedAt ?? Infinity);

const isBehind =
  (target: Target) =>
  (transaction: Transaction): boolean => {
    if (target === 'newest') return false;
    if ('at' in target) return transaction.committedAt > target.at;
    return gtidOf(transaction) === target.before;
  };

/**
 * Downloads the binlogs that the restore needs, and truncates them at the time or transaction to
 * recover to.
 * @throws Problem if a binlog is missing or incomplete, because the restore must not skip
 * transactions
 */
async function fetchBinlogs(
  { repository, archived, plan, target }: PlannedRestore,
  { member, report, signal }: Place,
): Promise<CutBinlogs> {
  const directory = join(member.directory.root, 'archive');
  const names = plan.files.map(({ name }) => binlogPath(name));
  const paths = names.map((name) => join(directory, name));
  if (paths.length > 0) {
    report(`downloading ${paths.length} binary log${paths.length === 1 ? '' : 's'}`);
    // Download from the latest restic snapshot, which has the same binlogs. The snapshot that the
    // restore was planned from may have been pruned since.
    await repository
      .restore({ binlogsOf: archived.catalog.cluster }, { directory, names, report }, signal)
      .catch((error: unknown) => {
        // Ignore corruption here. The check below finds the corrupt file, and reports how much can
        // still be restored.
        if (!(error instanceof DamagedError)) throw error;
      });
  }
  for (const [index, { gtids }] of plan.files.entries()) {
    signal.throwIfAborted();
    report(`checking binary logs: ${index + 1} of ${paths.length}`);
    if (!(await has(paths[index] ?? '', gtids))) throw gapAt(plan, index);
  }
  // An uploaded binlog may end with transactions that were streamed from the primary that wrote
  // them (`isOwn`). No replica has shown that those transactions apply cleanly, so they could make
  // the restore fail. Stop before the first of them, ignoring any that the backup catalog lists as
  // restorable.
  const listed = parseUnion(plan.files.map(({ gtids }) => gtids));
  const isLate = isBehind(target);
  return cutBinlogs(paths, (one) => isLate(one) || (one.isOwn && !holds(listed, one)));
}

/** Whether a binlog is readable and contains at least the transactions in its catalog entry. */
async function has(path: string, gtids: string): Promise<boolean> {
  try {
    return contains((await cutBinlogs([path], () => false)).gtids, parseGtidSet(gtids));
  } catch {
    return false;
  }
}

function gapAt({ files, copy }: Plan, index: number): Problem {
  const until = timeText(Math.max(copy.takenAt, lastCommitOf(files.slice(0, index))));
  return new Problem(
    `The archived binary log ${files[index]?.name ?? ''} is missing or corrupt. To ` +
      `restore the transactions before it, use --at ${until}.`,
    { code: 'BACKUP_CORRUPT' },
  );
}

/**
 * A restored cluster's epoch (the counter of primary changes) starts this far above the backup's
 * epoch. The margin covers any failovers of the old cluster after the last backup upload.
 */
const EPOCHS_LEFT_OUT = 1000;
const EPOCH_ROW = `REPLACE INTO ${EPOCH_TABLE}
  (id, epoch, member, server_uuid, promoted_at) VALUES (1, ?, ?, @@global.server_uuid, NOW(6))`;
/**
 * Stores the new epoch on the restored member. Members keep their failover state in the options of
 * an unused replication channel. There, `SOURCE_SSL_CRLPATH` names the peer that has any
 * transactions that this member has not synced to disk (see docs/internals/durability.md). The
 * statement clears that option, because the peer belongs to the old cluster.
 */
const PROMISE = `CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?, SOURCE_USER = ?,
  SOURCE_SSL_CRLPATH = '' FOR CHANNEL '${EPOCH_CHANNEL}'`;

/** Prepares restored data for a new cluster: sets its passwords and records its first primary. */
async function introduce(
  { query }: PrivateMysqld,
  { archived }: PlannedRestore,
  { passwords, member }: Place,
): Promise<void> {
  for (const [account, user] of Object.entries(USERS) as readonly [keyof typeof USERS, string][]) {
    await query("ALTER USER ?@'%' IDENTIFIED BY ?", [user, passwords[account]]);
  }
  await query("ALTER USER 'root'@'localhost' IDENTIFIED BY ?", [passwords.root]);
  // A restored installation is a site of its own.
  await query(`DROP TABLE IF EXISTS ${TWO_SITES_TABLE}`);
  await query("RESET REPLICA ALL FOR CHANNEL ''");
  const epoch = archived.catalog.epoch + EPOCHS_LEFT_OUT;
  await query(EPOCH_ROW, [epoch, member.name]);
  const [row] = await query('SELECT @@global.server_uuid AS uuid');
  await query(PROMISE, [lastCopyHost(epoch), promiserOf(String(row?.['uuid']))]);
}

function conclusion({ copy }: Plan, { last, next }: CutBinlogs): string {
  const until =
    last === undefined
      ? `the full backup of ${timeText(copy.takenAt)}`
      : `${timeText(last.committedAt)}, ${gtidOf(last)}`;
  const left = next?.statement === undefined ? undefined : summaryOf(next.statement).slice(0, 100);
  return `restored up to ${until}${left === undefined ? '' : `; first excluded statement: ${printable(left)}`}`;
}
