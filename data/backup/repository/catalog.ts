import { DEFAULT_RETENTION } from '../../../common/config/retention.ts';
import {
  type GtidSet,
  contains,
  containsText,
  intersection,
  overlapsText,
  parseGtidSet,
  parseUnion,
} from '../../../common/gtid/set.ts';
import { UsageError } from '../../../common/terminal/command.ts';
import { type StoredCatalog, upgradeCatalog } from '../../../common/upgrades/backup-catalog.ts';
import type { ReplaySettings } from '../restore/replay-settings.ts';

/*
 * The catalog lists one cluster's full backups and binlogs, and determines what can be restored.
 * Times are Unix time in milliseconds, and GTID sets are in MySQL's text format.
 */

/** An archived binlog. */
export interface BinlogFile {
  readonly name: string;
  readonly bytes: number;
  readonly gtids: string;
  /** The commit times of the file's first and last transactions, or 0 while it has none. */
  readonly from: number;
  readonly to: number;
  /**
   * Set once the file is offloaded, that is, deleted from the working directory to free space. Later
   * uploads lack the file, so this is the ID of the last snapshot that has it.
   */
  readonly snapshot?: string | undefined;
}

/** Binlogs that follow each other without a gap. */
export interface Section {
  /** The GTID set of all transactions that precede the first file. */
  readonly before: string;
  readonly files: readonly BinlogFile[];
  /** Every transaction committed up to this time is in `files` or in `before`. */
  readonly until: number;
  /**
   * Identifies the data changes that bypassed the binlog on the members that sent these files. The
   * files are only guaranteed to apply to a backup with the same value (see variant.ts). Empty or
   * absent if there are no such changes.
   */
  readonly variant?: string;
}

/** A full backup that was verified by a test restore. */
export interface Copy {
  /** The snapshot ID in the restic repository. */
  readonly snapshot: string;
  /** The backup contains no transaction that was committed after this time. */
  readonly takenAt: number;
  readonly provenAt: number;
  readonly executed: string;
  /**
   * Identifies the data changes in this backup that were never written to a binlog (see
   * variant.ts). Empty or absent if there are none.
   */
  readonly variant?: string;
  readonly bytes: number;
  /** The settings of the cloned member, if they were recorded. */
  readonly settings?: ReplaySettings;
  /** Its databases and tables, if they were recorded (see table-names.ts). */
  readonly names?: string | undefined;
  /**
   * Set until the binlogs up to `takenAt` are uploaded. The cloned replica may have lagged, so the
   * backup cannot restore a given time, only the latest state.
   */
  readonly lacksBinlogs?: true;
}

/** The settings of the members that sent the binlogs, until the next change. */
interface SettingsChange {
  /** The number of the first stream with these settings. A binlog's name begins with its stream. */
  readonly stream: number;
  readonly settings: ReplaySettings;
}

/** The settings that differ from their defaults, by path. Each MySQL option has its own entry. */
export type Changed = Readonly<Record<string, unknown>>;

/** An installation's settings from the time `at` until the next record. */
export interface SettingsRecord {
  readonly at: number;
  readonly values: Changed;
}

/** The cluster from which another one has branched off. See succession.ts. */
export interface Origin {
  readonly cluster: string;
  readonly at: number;
  /** Whether the branch began in another place. Otherwise it found uploads that were not its own. */
  readonly isElsewhere: boolean;
}

/** A cluster that was declared to have moved to another one. */
interface Predecessor {
  readonly origin: Origin;
  readonly adoptedAt: number;
  /** Its last upload at that time. */
  readonly snapshot: string;
}

/** The number of days of point-in-time recovery, and the number of weekly full backups to keep. */
export interface Retention {
  readonly days: number;
  readonly weeks: number;
}

/** The retention in force. See retention-change.ts. */
export interface StoredRetention extends Retention {
  /** Earlier binlogs had already expired when the retention was extended. */
  readonly binlogsFrom?: number;
  /** What the settings ask for. It applies at the first full backup after `from`. */
  readonly shorter?: Retention & { readonly from: number };
}

/** `archive.json`, which is uploaded together with the binlogs. */
export interface Catalog {
  readonly format: 1;
  /** The ID of the cluster in the repository. */
  readonly cluster: string;
  /** The MySQL version of the cluster. */
  readonly mysql: string;
  /**
   * The highest epoch (a counter that increases with each new primary) that the cluster has
   * reached.
   */
  readonly epoch: number;
  /** Archived transactions that a failover with data loss discarded. A restore skips them. */
  readonly undone: string;
  /** Both `sections` and `copies` are sorted oldest first. */
  readonly sections: readonly Section[];
  readonly copies: readonly Copy[];
  /** Sorted oldest first. */
  readonly settingsChanges: readonly SettingsChange[];
  /** holdfast's own settings, oldest first. */
  readonly installation: readonly SettingsRecord[];
  /** Set while this cluster counts as a copy. */
  readonly origin?: Origin | undefined;
  readonly predecessors: readonly Predecessor[];
  /** Read it with {@link retentionOf}. */
  readonly retention?: StoredRetention;
}

export const parseCatalog = (json: string): Catalog =>
  upgradeCatalog(JSON.parse(json) as StoredCatalog<Catalog>);

/** Returns the settings with which to replay a binlog, if they were recorded. */
export const settingsOf = (
  { settingsChanges }: Catalog,
  name: string,
): ReplaySettings | undefined =>
  settingsChanges.findLast(({ stream }) => stream <= Number.parseInt(name, 10))?.settings;

/** Drops the changes of settings that were superseded before the oldest binlog. */
export function withoutUnusedSettings(catalog: Catalog): Catalog {
  const { sections, settingsChanges: changes } = catalog;
  const [oldest] = sections.flatMap(({ files }) => files);
  if (oldest === undefined) return catalog;
  const first = changes.findLastIndex(({ stream }) => stream <= Number.parseInt(oldest.name, 10));
  return { ...catalog, settingsChanges: changes.slice(Math.max(0, first)) };
}

/** A period in which every point in time can be restored, including both ends. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** The recovery target: a time (inclusive), a transaction (exclusive), or the latest state. */
export type Target = { readonly at: number } | { readonly before: string } | 'newest';

/**
 * Returns the recovery target just before a transaction.
 * @param text the transaction's GTID, as `holdfast backup changes` prints it
 */
export function stateBefore(text: string): Target {
  const before = text.trim().toLowerCase();
  if (/^[0-9a-f-]{36}(?::[a-z_]\w{0,31})?:\d+$/.test(before)) return { before };
  throw new UsageError(
    `Expected a GTID in the form UUID:NUMBER or UUID:TAG:NUMBER, not ${text}. To find one, ` +
      'run npx holdfast backup changes.',
  );
}

/** Returns the recovery target that `--at` or `--before` names. */
export function targetOf({
  at,
  before,
}: {
  readonly at?: number | 'now';
  readonly before?: string;
}): Target {
  if (at !== undefined && before !== undefined)
    throw new UsageError('Specify either --at or --before, not both.');
  // The backups always end a little before the present, so no restore could reach that time.
  if (at === 'now') return 'newest';
  if (at !== undefined) return { at };
  return before === undefined ? 'newest' : stateBefore(before);
}

/** A restore plan: a full backup and the binlogs to apply to it. */
export interface Plan {
  readonly copy: Copy;
  /** The binlogs to apply, in order. The last file is applied only up to the recovery target. */
  readonly files: readonly BinlogFile[];
  readonly undone: GtidSet;
}

/** Formats a time in a form that the CLI also accepts as input. */
export const timeText = (ms: number): string =>
  new Date(Math.floor(ms)).toISOString().replace('.000Z', 'Z');

export const rangeText = ({ from, to }: Range): string =>
  from === to ? timeText(from) : `${timeText(from)} to ${timeText(to)}`;

export const gtidsOf = (section: Section): GtidSet =>
  parseUnion([section.before, ...section.files.map(({ gtids }) => gtids)]);

/** Returns all binlogs, oldest first. */
export const filesOf = ({ sections }: Catalog): readonly BinlogFile[] =>
  sections.flatMap(({ files }) => files);

export const mapFiles = (catalog: Catalog, change: (file: BinlogFile) => BinlogFile): Catalog => ({
  ...catalog,
  sections: catalog.sections.map((section) => ({ ...section, files: section.files.map(change) })),
});

/** Returns the IDs of the snapshots that a catalog refers to, which a prune must keep. */
export const snapshotsOf = (catalog: Catalog): readonly string[] => [
  ...new Set([...catalog.copies, ...filesOf(catalog)].flatMap(({ snapshot }) => snapshot ?? [])),
];

/** Returns the last commit time in the files, or 0 if they contain no transaction. */
export const lastCommitOf = (files: readonly BinlogFile[]): number =>
  files.findLast(({ to }) => to > 0)?.to ?? 0;

/**
 * Returns the gapless run of binlogs that can be applied to a full backup, or undefined if there is
 * none.
 */
export function sectionOf({ sections, undone }: Catalog, copy: Copy): Section | undefined {
  const executed = parseGtidSet(copy.executed);
  // If a full backup contains transactions that a failover later discarded, apply no binlogs on top
  // of that backup. A restore cannot remove the discarded transactions, and the transactions in the
  // binlogs may conflict with them.
  if (intersection(parseGtidSet(undone), executed).size > 0) return undefined;
  return sections.findLast(
    ({ before, variant = '' }) =>
      variant === (copy.variant ?? '') && contains(executed, parseGtidSet(before)),
  );
}

/** Whether the binlogs that are being archived cannot be restored without a new full backup. */
export function needsCopy(catalog: Catalog): boolean {
  const copy = catalog.copies.at(-1);
  return copy === undefined || sectionOf(catalog, copy) !== catalog.sections.at(-1);
}

const endOf = (catalog: Catalog, copy: Copy): number =>
  Math.max(copy.takenAt, sectionOf(catalog, copy)?.until ?? 0);

/** Returns the periods that are available for point-in-time recovery, oldest first. */
export function rangesOf(catalog: Catalog): readonly Range[] {
  const ranges: Range[] = [];
  for (const copy of catalog.copies.filter(({ lacksBinlogs }) => !lacksBinlogs)) {
    const range = { from: copy.takenAt, to: endOf(catalog, copy) };
    const last = ranges.at(-1);
    if (last === undefined || last.to < range.from) ranges.push(range);
    else ranges[ranges.length - 1] = { from: last.from, to: Math.max(last.to, range.to) };
  }
  return ranges;
}

/** A period that cannot be restored. Its bounds are exclusive. */
export interface Gap {
  readonly from: number;
  /** The end of the gap. Null while the gap is ongoing; the next full backup ends it. */
  readonly to: number | null;
}

/**
 * Returns the periods that cannot be restored, oldest first. Periods between old weekly backups are
 * omitted, because their binlogs expired as intended.
 */
export function gapsOf(catalog: Catalog): readonly Gap[] {
  const ranges = rangesOf(catalog);
  const { copies, sections } = catalog;
  const isOpen = !copies.some((copy) => sectionOf(catalog, copy) === sections.at(-1));
  const retainedFrom = Math.max(
    dailyOf(catalog)[0]?.takenAt ?? 0,
    retentionOf(catalog).binlogsFrom ?? 0,
  );
  return ranges.flatMap(({ to }, index) => {
    const next = ranges[index + 1];
    const isGap = next === undefined ? isOpen : to >= retainedFrom;
    return isGap ? [{ from: to, to: next?.from ?? null }] : [];
  });
}

/** Returns the time up to which a restore of the latest state has every transaction. */
export function latestOf(catalog: Catalog): number | undefined {
  const copy = catalog.copies.at(-1);
  return copy?.lacksBinlogs ? sectionOf(catalog, copy)?.until : rangesOf(catalog).at(-1)?.to;
}

export const gapText = ({ from, to }: Gap): string =>
  `a gap from ${timeText(from)} to ${to === null ? 'the next full backup' : timeText(to)}`;

/**
 * Plans a restore from one full backup. Returns undefined if the recovery target cannot be reached
 * from that backup.
 */
function planFrom(catalog: Catalog, copy: Copy, target: Target): Plan | undefined {
  const executed = parseGtidSet(copy.executed);
  const files = (sectionOf(catalog, copy)?.files ?? []).filter(
    ({ gtids }) => !containsText(executed, gtids),
  );
  const upTo = (last: number): Plan => ({
    copy,
    files: files.slice(0, last + 1),
    undone: parseGtidSet(catalog.undone),
  });
  const end = endOf(catalog, copy);
  if (target === 'newest')
    return catalog.copies.every((one) => endOf(catalog, one) <= end)
      ? upTo(files.length)
      : undefined;
  if ('at' in target) {
    if (copy.lacksBinlogs || target.at < copy.takenAt || target.at > end) return undefined;
    const last = files.findIndex(({ to }) => to > target.at);
    return upTo(last < 0 ? files.length : last);
  }
  const gtid = parseGtidSet(target.before);
  const last = files.findIndex(({ gtids }) => overlapsText(gtid, gtids));
  return last < 0 || contains(executed, gtid) ? undefined : upTo(last);
}

/**
 * Returns all restore plans for a recovery target, starting with the one that replays the least.
 */
export const plansFor = (catalog: Catalog, target: Target): readonly Plan[] =>
  catalog.copies
    .toReversed()
    .map((copy) => planFrom(catalog, copy, target))
    .filter((plan) => plan !== undefined);

export const retentionOf = ({ retention }: Catalog): StoredRetention =>
  retention ?? DEFAULT_RETENTION;

const DAY_MS = 24 * 3600 * 1000;

type Dated = Pick<Copy, 'takenAt'>;

const dayOf = ({ takenAt }: Dated): number => Math.floor(takenAt / DAY_MS);
const weekOf = (copy: Dated): number => Math.floor(dayOf(copy) / 7);

/** Whether all the days and weeks that the retention covers are later than those of a time. */
export function isBeyondRetention(takenAt: number, catalog: Catalog): boolean {
  const { days, weeks } = retentionOf(catalog);
  const later = (period: typeof dayOf): number =>
    new Set(catalog.copies.map(period).filter((one) => one > period({ takenAt }))).size;
  return later(dayOf) > days && later(weekOf) >= weeks;
}

/**
 * Returns the full backups of the last day and the retained days before it, not counting days
 * without a backup.
 * Binlogs are retained from the oldest returned backup onward.
 */
export function dailyOf(catalog: Catalog): readonly Copy[] {
  const { copies } = catalog;
  const first = [...new Set(copies.map(dayOf))].slice(-retentionOf(catalog).days - 1)[0] ?? 0;
  // An extra backup early in a day must not shorten the retention. A catalog without a retention is
  // from a release that has already deleted those binlogs.
  const from = (copies.at(-1)?.takenAt ?? 0) - (catalog.retention?.days ?? 0) * DAY_MS;
  const start = copies.findLast(({ takenAt }) => takenAt <= from) ?? copies[0];
  return copies.filter((copy) => dayOf(copy) >= Math.min(first, dayOf(start ?? copy)));
}

/**
 * Returns the full backups to retain. These include the last backup of each retained day and week.
 * For each gapless sequence of binlogs, the earliest backup in the retained days is kept too,
 * because point-in-time recovery can only roll forward from a backup.
 */
export function copiesToKeep(catalog: Catalog): readonly Copy[] {
  const { copies } = catalog;
  const daily = dailyOf(catalog);
  const weeks = [...new Set(copies.map(weekOf))].toReversed().slice(0, retentionOf(catalog).weeks);
  return copies.filter((copy, index) => {
    const later = copies.slice(index + 1);
    const isLastOf = (period: typeof dayOf): boolean =>
      !later.some((one) => period(one) === period(copy));
    if (weeks.includes(weekOf(copy)) && isLastOf(weekOf)) return true;
    const section = sectionOf(catalog, copy);
    const isFirst = daily.find((one) => sectionOf(catalog, one) === section) === copy;
    return daily.includes(copy) && (isLastOf(dayOf) || (section !== undefined && isFirst));
  });
}
