import {
  type GtidSet,
  containsText,
  formatGtidSet,
  parseGtidSet,
  subtract,
  union,
} from '../../../common/gtid/set.ts';
import {
  type Catalog,
  type Copy,
  type Section,
  dailyOf,
  gtidsOf,
  sectionOf,
  withoutUnusedSettings,
} from './catalog.ts';

/**
 * Returns a catalog with these full backups, and without the binlogs that no daily backup needs.
 * @param isGrowing whether a stream may still append to the newest binlog, which then never expires
 */
export function withCopies(catalog: Catalog, copies: readonly Copy[], isGrowing = true): Catalog {
  const daily = dailyOf({ ...catalog, copies });
  const [first] = daily;
  // A binlog expires once the oldest daily backup contains all of the binlog's transactions.
  // Transactions that a failover discarded will never be in a new backup, so count them as
  // contained.
  const undone = parseGtidSet(catalog.undone);
  const oldest: GtidSet =
    first === undefined ? new Map() : union(parseGtidSet(first.executed), undone);
  const isLast = (section: Section): boolean => section === catalog.sections.at(-1);
  // Keep each daily backup's section (a gapless run of binlogs), even if the section has no
  // files. The section records the latest time to which the backup can be restored.
  const used = new Set(daily.map((copy) => sectionOf(catalog, copy)));
  const sections = catalog.sections.flatMap((section): readonly Section[] => {
    const old = isGrowing && isLast(section) ? section.files.slice(0, -1) : section.files;
    const needed = old.findIndex(({ gtids }) => !containsText(oldest, gtids));
    const gone = needed < 0 ? old : old.slice(0, needed);
    const files = section.files.slice(gone.length);
    const before = formatGtidSet(subtract(gtidsOf({ ...section, files: gone }), undone));
    const isKept = files.length > 0 || isLast(section) || used.has(section);
    return isKept ? [{ ...section, before, files }] : [];
  });
  return withoutUnusedSettings({ ...catalog, copies, sections });
}

/**
 * Returns the oldest full backup if it may be deleted early, for lack of space. That needs a later
 * one from which a restore reaches at least as far.
 */
export function dispensableCopy(catalog: Catalog): Copy | undefined {
  const [oldest, ...later] = catalog.copies;
  if (oldest === undefined) return undefined;
  const rank = (copy: Copy): number =>
    catalog.sections.findIndex((section) => section === sectionOf(catalog, copy));
  return later.some((copy) => rank(copy) >= Math.max(0, rank(oldest))) ? oldest : undefined;
}

/**
 * Returns the repository's catalog without the full backups that the local one has dropped; undefined
 * if there are none, or if no usable backup would remain. Its newest binlog can expire too: once
 * the local archive has deleted that file, listing it would keep the whole last upload.
 */
export function withoutDiscarded(uploaded: Catalog, local: Catalog): Catalog | undefined {
  const kept = new Set(local.copies.map(({ snapshot }) => snapshot));
  const copies = uploaded.copies.filter(({ snapshot }) => kept.has(snapshot));
  if (copies.length === uploaded.copies.length) return undefined;
  const catalog = { ...uploaded, undone: local.undone, epoch: local.epoch };
  const isUsable = (copy: Copy): boolean => sectionOf(catalog, copy) !== undefined;
  if (copies.some(isUsable)) return withCopies(catalog, copies, false);
  // The latest backup has filled the volume, so the upload that would list it has failed.
  const latest = local.copies.at(-1);
  if (latest === undefined || !isUsable(latest)) return undefined;
  return withCopies(catalog, [...copies, { ...latest, lacksBinlogs: true }], false);
}
