import type { BackupWarning } from '../status.ts';
import {
  type Catalog,
  type Copy,
  type Retention,
  type StoredRetention,
  copiesToKeep,
  dailyOf,
  retentionOf,
  timeText,
} from './catalog.ts';

/*
 * A longer retention applies at once. A shorter one is announced first, because it may be a mistake,
 * such as a start without the settings file, and no deleted backup comes back.
 */

const DAY_MS = 24 * 3600 * 1000;
const NOTICE_MS = DAY_MS;

const isSame = (a: Retention, b: Retention): boolean => a.days === b.days && a.weeks === b.weeks;

/** Returns the catalog's retention once the settings ask for `wanted`. It keeps all that it kept. */
export function requestRetention(
  catalog: Catalog,
  wanted: Retention,
  now: number,
): StoredRetention {
  if (catalog.copies.length === 0) return wanted;
  const { shorter, ...present } = retentionOf(catalog);
  const longer: StoredRetention = {
    ...present,
    days: Math.max(present.days, wanted.days),
    weeks: Math.max(present.weeks, wanted.weeks),
    ...((wanted.days > present.days || catalog.retention === undefined) && {
      binlogsFrom: Math.max(present.binlogsFrom ?? 0, dailyOf(catalog)[0]?.takenAt ?? 0),
    }),
  };
  if (isSame(longer, wanted)) return longer;
  const isAnnounced = shorter !== undefined && isSame(shorter, wanted);
  return { ...longer, shorter: isAnnounced ? shorter : { ...wanted, from: now + NOTICE_MS } };
}

/** Returns the catalog with a new, verified full backup, and without those that it makes expire. */
export function afterCopy(catalog: Catalog, copy: Copy): Catalog {
  const { shorter, ...rest } = retentionOf(catalog);
  const isDue = shorter !== undefined && shorter.from <= copy.takenAt;
  const next: Catalog = {
    ...catalog,
    ...(isDue && { retention: { ...rest, days: shorter.days, weeks: shorter.weeks } }),
    copies: [...catalog.copies, copy],
  };
  return { ...next, copies: copiesToKeep(next) };
}

/** Adds the daily backups that are expected up to the first one after `time`. */
function expectedUntil(catalog: Catalog, last: Copy, time: number): Catalog {
  const copies = [...catalog.copies];
  let takenAt = Math.max(last.takenAt, time - NOTICE_MS - DAY_MS);
  do {
    takenAt += DAY_MS;
    copies.push({ ...last, takenAt });
  } while (takenAt < time);
  return { ...catalog, copies };
}

/** Says what an announced shorter retention will delete; undefined if it deletes nothing. */
export function expiryWarning(catalog: Catalog): BackupWarning | undefined {
  const { shorter, ...present } = retentionOf(catalog);
  const last = catalog.copies.at(-1);
  if (shorter === undefined || last === undefined) return undefined;
  const before = expectedUntil(catalog, last, shorter.from);
  const after = { ...before, retention: shorter };
  const kept = new Set(copiesToKeep(after));
  const lost = copiesToKeep(before).filter((copy) => !kept.has(copy));
  const startOf = (one: Catalog): number =>
    Math.max(dailyOf(one)[0]?.takenAt ?? 0, present.binlogsFrom ?? 0);
  const [oldest, newest] = [lost[0], lost.at(-1)].map((copy) => copy && timeText(copy.takenAt));
  const losses = [
    lost.length === 1 && `delete the full backup of ${oldest}`,
    lost.length > 1 && `delete ${lost.length} full backups, taken from ${oldest} to ${newest}`,
    startOf(after) > startOf(before) &&
      `end point-in-time recovery to times before ${timeText(startOf(after))}`,
    catalog.predecessors.length > 0 && 'delete the backups of adopted clusters earlier',
  ].filter((text) => text !== false);
  if (losses.length === 0) return undefined;
  return {
    cause:
      `The shorter retention (days: ${shorter.days}, weeks: ${shorter.weeks}) applies at the first ` +
      `full backup after ${timeText(shorter.from)}. It will ${losses.join(', and ')}.`,
    remedy:
      `To prevent that, set backup.retentionDays to ${present.days} and backup.retentionWeeks to ` +
      `${present.weeks} before then.`,
  };
}
