import assert from 'node:assert/strict';
import { readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { formatGtidSet, parseGtidSet, subtract } from '../../common/gtid/set.ts';
import { Archive, binlogPath, UPLOADED } from '../../data/backup/binlogs/archive.ts';
import {
  type BinlogFile,
  type Catalog,
  type Copy,
  copiesToKeep,
  retentionOf,
} from '../../data/backup/repository/catalog.ts';
import { Lineage } from '../../data/backup/repository/lineage.ts';
import { openRepository } from '../../platform/local/backup/repository.ts';
import { pathsIn } from '../../platform/local/stack/layout.ts';
import { uuidsIn } from './members.ts';
import { committed, DAY_MS, DAYS } from './tags.ts';

/** With 128 MiB in each, this is about 37 KB of binary log a second. */
export const ARCHIVED_PER_DAY = 24;

/** The first bytes of a binary log, up to the end of its format description. */
function headerOf(path: string): Buffer {
  const bytes = readFileSync(path);
  return bytes.subarray(0, 4 + bytes.readUInt32LE(13));
}

/**
 * Extends the backups of a stopped stack, which has taken its first, back to their full retention.
 * The catalog has its real size, and each full backup has a snapshot. But those snapshots have the
 * first backup's data, and the earlier binary logs have no events: only restore a later time.
 */
export async function ageBackups(dataDir: string, signal: AbortSignal): Promise<void> {
  const { backup } = pathsIn(dataDir);
  const directory = join(backup, 'archive');
  const catalog = Archive.read(directory);
  const { cluster, copies, sections } = catalog;
  const [copy, section] = [copies.at(-1), sections.at(-1)];
  assert.ok(copy !== undefined && section?.files[0] !== undefined, 'There is no backup to extend');
  const [uuid = ''] = uuidsIn(dataDir);
  const timeOf = (day: number): number => Math.round(copy.takenAt - (DAYS - day) * DAY_MS);
  const onDay = (set: string, day: number): string =>
    formatGtidSet(subtract(parseGtidSet(set), parseGtidSet(committed(uuid, day, DAYS))));

  const firstDay = DAYS - retentionOf(catalog).days;
  const header = headerOf(join(directory, binlogPath(section.files[0].name)));
  const files = Array.from({ length: (DAYS - firstDay) * ARCHIVED_PER_DAY }, (_, n): BinlogFile => {
    const [from = 0, to = 0] = [n, n + 1].map((one) => firstDay + one / ARCHIVED_PER_DAY);
    const name = `000000-mysql-1-binlog.${String(n + 1).padStart(6, '0')}`;
    const path = join(directory, binlogPath(name));
    writeFileSync(path, header);
    // The archiver parses a file again if it was among the last to be written.
    utimesSync(path, new Date(timeOf(from)), new Date(timeOf(from)));
    const gtids = committed(uuid, from, to);
    return { name, bytes: header.length, gtids, from: timeOf(from), to: timeOf(to) };
  });

  const days = Array.from(
    { length: 7 * retentionOf(catalog).weeks },
    (_, n) => DAYS - 1 - n,
  ).toReversed();
  const daily = days.map((day): Copy => {
    const [takenAt, executed] = [timeOf(day), onDay(copy.executed, day)];
    return { ...copy, takenAt, provenAt: takenAt + 60_000, executed };
  });
  const before = onDay(section.before, firstDay);
  const aged: Catalog = {
    ...catalog,
    sections: [{ ...section, before, files: [...files, ...section.files] }],
    copies: [...daily, copy],
  };

  const { repository } = await openRepository(dataDir);
  const scratch = join(backup, 'aged');
  await repository.restore(copy.snapshot, { directory: scratch }, signal);
  const upload = { cluster, report: (): void => {} };
  const snapshotted = async (one: Copy): Promise<Copy> => {
    const what = { ...upload, kind: 'copy', directory: scratch, names: ['.'] } as const;
    return one === copy ? one : { ...one, snapshot: (await repository.upload(what, signal)).id };
  };
  const kept = await Array.fromAsync(copiesToKeep(aged), snapshotted);
  rmSync(scratch, { recursive: true });
  writeFileSync(join(directory, UPLOADED[0]), JSON.stringify({ ...aged, copies: kept }));
  const tag = new Lineage(backup).nextTag();
  await repository.upload({ ...upload, kind: 'binlogs', tag, directory, names: UPLOADED }, signal);
}
