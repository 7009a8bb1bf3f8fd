import { type GtidSet, contains, intersection, parseGtidSet, union } from '../common/gtid/set.ts';
import { UsageError } from '../common/terminal/command.ts';

/*
 * What a repository has of one cluster, and what can be restored from it. Times are milliseconds
 * since 1970, sets of transactions are in MySQL's text form.
 */

/** An archived binlog. */
export interface BinlogFile {
  readonly name: string;
  readonly bytes: number;
  readonly gtids: string;
  /** Commits of its first and last transaction; 0 while it has none. */
  readonly from: number;
  readonly to: number;
}

/** Binlogs that follow each other without a gap. */
export interface Section {
  /** Every transaction before the first file. */
  readonly before: string;
  readonly files: readonly BinlogFile[];
  /** Every transaction that was committed up to then is in the files, or before them. */
  readonly until: number;
  /** Of the members that applied them: see variant.ts. Default: empty. */
  readonly variant?: string;
}

/** A full copy that was restored and compared. */
export interface Copy {
  /** Its id in the repository. */
  readonly snapshot: string;
  /** It has nothing that was committed later. */
  readonly takenAt: number;
  readonly provenAt: number;
  readonly executed: string;
  /** Of the member that was cloned. Default: empty. */
  readonly variant?: string;
  readonly bytes: number;
}

/** `archive.json`, which is uploaded together with the binlogs. */
export interface Catalog {
  readonly format: 1;
  /** Names the cluster in the repository. */
  readonly cluster: string;
  /** Version of its MySQL. */
  readonly mysql: string;
  /** The highest epoch that it has had. */
  readonly epoch: number;
  /** Archived transactions that a failover with loss has undone: a restore skips them. */
  readonly undone: string;
  /** Oldest first, as are the copies. */
  readonly sections: readonly Section[];
  readonly copies: readonly Copy[];
}

/** A time from which on everything can be restored, and the last such time. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** Up to where to restore: a time, included; a transaction, excluded; or everything there is. */
export type Target = { readonly at: number } | { readonly before: string } | 'newest';

/**
 * The moment before a transaction.
 * @param text its name, as `holdfast backup changes` shows it
 */
export function stateBefore(text: string): Target {
  const before = text.trim().toLowerCase();
  if (/^[0-9a-f-]{36}(?::[a-z_]\w{0,31})?:\d+$/.test(before)) return { before };
  throw new UsageError(
    `Expected a GTID in the form UUID:NUMBER or UUID:TAG:NUMBER, not ${text}. To find one, ` +
      'run npx holdfast backup changes.',
  );
}

/** One way to restore. */
export interface Plan {
  readonly copy: Copy;
  /** Binlogs to apply, in this order; the last one up to the target. */
  readonly files: readonly BinlogFile[];
  readonly undone: GtidSet;
}

/** A time that can be typed in again. */
export const timeText = (ms: number): string =>
  new Date(Math.floor(ms)).toISOString().replace('.000Z', 'Z');

export const rangeText = ({ from, to }: Range): string =>
  from === to ? timeText(from) : `${timeText(from)} to ${timeText(to)}`;

export const gtidsOf = (section: Section): GtidSet =>
  union(parseGtidSet(section.before), ...section.files.map(({ gtids }) => parseGtidSet(gtids)));

/** 0 if they have no transaction. */
export const lastCommitOf = (files: readonly BinlogFile[]): number =>
  files.findLast(({ to }) => to > 0)?.to ?? 0;

/** The binlogs that go on where a copy ends; none where those were removed already. */
export function sectionOf({ sections, undone }: Catalog, copy: Copy): Section | undefined {
  const executed = parseGtidSet(copy.executed);
  // Later transactions may conflict with undone ones, which a restore cannot remove from a copy.
  if (intersection(parseGtidSet(undone), executed).size > 0) return undefined;
  return sections.findLast(
    ({ before, variant = '' }) =>
      variant === (copy.variant ?? '') && contains(executed, parseGtidSet(before)),
  );
}

/** Whether the binlogs that are being archived cannot be restored without a new copy. */
export function needsCopy(catalog: Catalog): boolean {
  const copy = catalog.copies.at(-1);
  return copy === undefined || sectionOf(catalog, copy) !== catalog.sections.at(-1);
}

const endOf = (catalog: Catalog, copy: Copy): number =>
  Math.max(copy.takenAt, sectionOf(catalog, copy)?.until ?? 0);

/** From when to when every moment can be restored, oldest first. */
export function rangesOf(catalog: Catalog): readonly Range[] {
  const ranges: Range[] = [];
  for (const copy of catalog.copies) {
    const range = { from: copy.takenAt, to: endOf(catalog, copy) };
    const last = ranges.at(-1);
    if (last === undefined || last.to < range.from) ranges.push(range);
    else ranges[ranges.length - 1] = { from: last.from, to: Math.max(last.to, range.to) };
  }
  return ranges;
}

/** A period that cannot be restored. Both of its ends can. */
export interface Gap {
  readonly from: number;
  /** Null: it lasts until the next full backup. */
  readonly to: number | null;
}

/** Oldest first. The periods after weekly copies, whose binlogs have expired, are not included. */
export function gapsOf(catalog: Catalog): readonly Gap[] {
  const ranges = rangesOf(catalog);
  const { copies, sections } = catalog;
  const isOpen = !copies.some((copy) => sectionOf(catalog, copy) === sections.at(-1));
  const retainedFrom = dailyOf(copies)[0]?.takenAt ?? 0;
  return ranges.flatMap(({ to }, index) => {
    const next = ranges[index + 1];
    const isGap = next === undefined ? isOpen : to >= retainedFrom;
    return isGap ? [{ from: to, to: next?.from ?? null }] : [];
  });
}

export const gapText = ({ from, to }: Gap): string =>
  `a gap from ${timeText(from)} to ${to === null ? 'the next full backup' : timeText(to)}`;

/** How to get from one copy to a target; undefined where its binlogs do not lead there. */
function planFrom(catalog: Catalog, copy: Copy, target: Target): Plan | undefined {
  const executed = parseGtidSet(copy.executed);
  const files = (sectionOf(catalog, copy)?.files ?? []).filter(
    ({ gtids }) => !contains(executed, parseGtidSet(gtids)),
  );
  const upTo = (last: number): Plan => ({
    copy,
    files: files.slice(0, last + 1),
    undone: parseGtidSet(catalog.undone),
  });
  const end = endOf(catalog, copy);
  if (target === 'newest')
    return end === rangesOf(catalog).at(-1)?.to ? upTo(files.length) : undefined;
  if ('at' in target) {
    if (target.at < copy.takenAt || target.at > end) return undefined;
    const last = files.findIndex(({ to }) => to > target.at);
    return upTo(last < 0 ? files.length : last);
  }
  const gtid = parseGtidSet(target.before);
  const last = files.findIndex(({ gtids }) => contains(parseGtidSet(gtids), gtid));
  return last < 0 || contains(executed, gtid) ? undefined : upTo(last);
}

/** All ways to a target. The first one leaves least to apply. */
export const plansFor = (catalog: Catalog, target: Target): readonly Plan[] =>
  catalog.copies
    .toReversed()
    .map((copy) => planFrom(catalog, copy, target))
    .filter((plan) => plan !== undefined);

/** Any moment of the last so many days can be restored, and one of each of so many weeks. */
export const RETENTION = { days: 7, weeks: 4 } as const;

const DAY_MS = 24 * 3600 * 1000;

const dayOf = ({ takenAt }: Copy): number => Math.floor(takenAt / DAY_MS);
const weekOf = (copy: Copy): number => Math.floor(dayOf(copy) / 7);

/** The copies of the last days that have any: every moment since the first of them is kept. */
export function dailyOf(copies: readonly Copy[]): readonly Copy[] {
  const first = [...new Set(copies.map(dayOf))].slice(-RETENTION.days)[0] ?? 0;
  return copies.filter((copy) => dayOf(copy) >= first);
}

/**
 * The copies that stay: the last one of each day and of each week, and those with which binlogs
 * begin. Without these a new copy would take away the hours before it.
 */
export function copiesToKeep(catalog: Catalog): readonly Copy[] {
  const { copies } = catalog;
  const daily = dailyOf(copies);
  const weeks = [...new Set(copies.map(weekOf))].slice(-RETENTION.weeks);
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
