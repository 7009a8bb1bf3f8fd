import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { Problem } from '../../../common/errors/problem.ts';
import { compareSeries, seriesOf } from '../../../common/mysql/series.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import {
  memberDirectory,
  runOnFiles,
  type MemberDirectory,
} from '../../../common/servers/mysql/files.ts';
import { askVersion, compareVersions } from '../../../common/servers/programs/version.ts';
import type { Program } from '../../../common/system/run.ts';
import { numbered, pathsIn } from '../stack/layout.ts';

const versionIn = async (directory: MemberDirectory): Promise<string | undefined> =>
  existsSync(directory.data) ? (await runOnFiles(directory, 'data_version')).lines[0] : undefined;

/** The newest MySQL version among the members' data, or undefined if none is recorded. */
export async function dataVersion(dataDir: string): Promise<string | undefined> {
  const versions = await Promise.all(
    numbered('mysql').map(({ name }) => versionIn(memberDirectory(pathsIn(dataDir).process(name)))),
  );
  return versions
    .filter((version) => version !== undefined)
    .toSorted(compareVersions)
    .at(-1);
}

/**
 * Rejects a downloaded MySQL of an older patch release than the one that last ran on a member's data.
 * An administrator may install one to roll back an update, which MySQL supports within an LTS series.
 * `checkVersion` rejects other series.
 * @throws Problem
 */
export async function refuseOlderPatch(directory: MemberDirectory, mysqld: Program): Promise<void> {
  if (mysqld.command.at(-1)?.startsWith(join(CACHE_DIR, 'programs/')) !== true) return;
  const found = await versionIn(directory);
  if (found === undefined) return;
  const isOlder = (version: string): boolean =>
    compareSeries(version, found) === 0 && compareVersions(version, found) < 0;
  if (!isOlder(mysqld.version)) return;
  // The version that upgrade-mysql has recorded is stale if the binary was since updated in place.
  const installed = (await askVersion('mysql', mysqld)) ?? mysqld.version;
  if (!isOlder(installed)) return;
  throw new Problem(
    `${directory.data} holds data of MySQL ${found}, but ${mysqld.command.at(-1)} is the older ` +
      `${installed}. Put MySQL ${found} or a later ${seriesOf(found)} release on PATH, or choose ` +
      'another directory with --data.',
    { code: 'UNSUPPORTED_VERSION' },
  );
}
