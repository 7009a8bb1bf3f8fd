import { existsSync, readFileSync, rmSync } from 'node:fs';
import { diskProblem, Problem } from '../../../common/errors/problem.ts';
import { compareSeries, seriesOf } from '../../../common/mysql/series.ts';
import type { MysqlPrograms } from '../../../common/servers/programs/installed.ts';
import { askVersion } from '../../../common/servers/programs/version.ts';
import { writeJson } from '../../../common/system/write-json.ts';
import type { Release, Upgrade } from '../../maintenance/installation.ts';
import { numbered, pathsIn } from '../stack/layout.ts';

/**
 * The content of `mysql-upgrade.json`: which MySQL binaries each member runs. The file is created
 * when an upgrade starts. It is kept until the default MySQL binaries, on PATH or in the download
 * cache, belong to the new release series.
 */
export interface UpgradeRecord {
  readonly from: MysqlPrograms;
  readonly to: MysqlPrograms;
  /** The members that run the new binaries (`to`). */
  readonly assigned: readonly string[];
  readonly isFinished: boolean;
}

interface WithPrograms {
  /** The programs that `holdfast start` found on PATH or downloaded. */
  readonly programs: MysqlPrograms;
  readonly upgrade?: UpgradeRecord | undefined;
}

/**
 * Returns the MySQL binaries that a member must run, taking an upgrade into account. If `member` is
 * omitted, returns the binaries for the backup process, which is upgraded last.
 */
export function mysqlOf({ programs, upgrade }: WithPrograms, member = ''): MysqlPrograms {
  const isNew = upgrade?.isFinished === true || upgrade?.assigned.includes(member) === true;
  const { mysqld, mysql, mysqlbinlog } = (isNew ? upgrade?.to : upgrade?.from) ?? programs;
  return { mysqld, mysql, mysqlbinlog };
}

/**
 * Reads `mysql-upgrade.json`, if it exists.
 * @throws Problem if the file is corrupt
 */
export function readUpgrade(dataDir: string): UpgradeRecord | undefined {
  const path = pathsIn(dataDir).mysqlUpgrade;
  if (!existsSync(path)) return undefined;
  try {
    const record = JSON.parse(readFileSync(path, 'utf8')) as UpgradeRecord;
    const versions = [record.from.mysqld.version, record.to.mysqld.version];
    if (![...versions, ...record.assigned].every((text) => typeof text === 'string'))
      throw new TypeError('Expected strings.');
    return record;
  } catch (cause) {
    throw new Problem(
      `Cannot read ${path}, which records an upgrade of MySQL. Restore the file, or delete it ` +
        'if all members have the series that is on PATH.',
      { code: 'INVALID_DATA_DIRECTORY', cause },
    );
  }
}

export const releaseOf = (programs: MysqlPrograms): Release => ({
  version: programs.mysqld.version,
  name: programs.mysqld.command.at(-1) ?? '',
  programs,
});

export function pendingIn(record: UpgradeRecord | undefined): Upgrade | undefined {
  if (record === undefined || record.isFinished) return undefined;
  return { from: record.from.mysqld.version, to: releaseOf(record.to), assigned: record.assigned };
}

/**
 * The members that still run the old MySQL during an upgrade. If `mysql-upgrade.json` is corrupt,
 * it returns an empty list instead of throwing, so that the operator can still start.
 */
export function outdatedMembers(dataDir: string): readonly string[] {
  try {
    const pending = pendingIn(readUpgrade(dataDir));
    const names = numbered('mysql').map(({ name }) => name);
    return names.filter((name) => pending?.assigned.includes(name) === false);
  } catch {
    return [];
  }
}

/** Writes `mysql-upgrade.json`, or deletes it if `record` is undefined. */
export function writeUpgrade(dataDir: string, record: UpgradeRecord | undefined): void {
  const path = pathsIn(dataDir).mysqlUpgrade;
  try {
    if (record === undefined) return rmSync(path, { force: true });
    writeJson(path, record);
  } catch (error) {
    throw diskProblem(error, 'Recording the upgrade of MySQL', path);
  }
}

/**
 * Whether a recorded mysqld binary still exists, and still has the recorded MySQL release series.
 */
export async function isInstalled({ mysqld }: MysqlPrograms): Promise<boolean> {
  const version = await askVersion('mysql', mysqld);
  return version !== undefined && compareSeries(version, mysqld.version) === 0;
}

/**
 * Updates `mysql-upgrade.json` with the MySQL binaries that were found at startup. They replace the
 * recorded binaries of the same release series.
 * @throws Problem if a series that a member needs is no longer installed
 */
export async function upgradeAtStart(
  dataDir: string,
  programs: MysqlPrograms,
): Promise<UpgradeRecord | undefined> {
  const record = readUpgrade(dataDir);
  if (record === undefined) return undefined;
  const isFound = ({ mysqld }: MysqlPrograms): boolean =>
    compareSeries(mysqld.version, programs.mysqld.version) === 0;
  const current = async (recorded: MysqlPrograms): Promise<MysqlPrograms> => {
    if (isFound(recorded)) return mysqlOf({ programs });
    if (await isInstalled(recorded)) return recorded;
    const { version, command } = recorded.mysqld;
    throw new Problem(
      `Since npx holdfast upgrade-mysql, ${dataDir} needs MySQL ${seriesOf(version)}, which is ` +
        `no longer at ${command.at(-1)}. Install it there again, or put it on PATH.`,
      { code: 'PROGRAM_MISSING' },
    );
  };
  const from = record.isFinished ? record.from : await current(record.from);
  const isObsolete = record.isFinished && isFound(record.to);
  const updated = isObsolete ? undefined : { ...record, from, to: await current(record.to) };
  writeUpgrade(dataDir, updated);
  return updated;
}
