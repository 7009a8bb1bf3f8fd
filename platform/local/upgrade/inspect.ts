import { resolve } from 'node:path';
import { ConfigError } from '../../../common/config/environment.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { compareSeries } from '../../../common/mysql/series.ts';
import { CACHE_DIR } from '../../../common/paths.ts';
import { fetchedProduct } from '../../../common/servers/programs/fetched.ts';
import {
  NAMES,
  programsIn,
  programsOnPath,
  type MysqlPrograms,
} from '../../../common/servers/programs/installed.ts';
import type { Progress } from '../../../common/terminal/progress.ts';
import { primaryIn } from '../../maintenance/health.ts';
import type { Candidate } from '../../maintenance/upgrade/check.ts';
import { tellSupervisor } from '../commands/control.ts';
import { requireStatus } from '../commands/running.ts';
import { hasApt } from '../programs/apt.ts';
import { canFetch, fetchProducts } from '../programs/fetch.ts';
import { releaseOf } from './record.ts';

/**
 * Finds the MySQL binaries to upgrade to, and has the supervisor validate the stack's settings with
 * them.
 * @param directory the value of `--to`
 */
export async function inspectPrograms(
  dataDir: string,
  directory: string | undefined,
  progress: Progress,
): Promise<Candidate> {
  const to = await (directory === undefined ? findNewer(dataDir, progress) : findIn(directory));
  try {
    await tellSupervisor(dataDir, 'upgrade', { check: to }, () => undefined);
    return { ...releaseOf(to), problems: [] };
  } catch (error) {
    if (error instanceof ConfigError) return { ...releaseOf(to), problems: error.problems };
    throw error;
  }
}

async function findIn(directory: string): Promise<MysqlPrograms> {
  const directories = ['.', 'bin', 'sbin'].map((name) => resolve(directory, name));
  const found = await programsIn(directories, 'mysql', NAMES.mysql);
  if (found !== undefined) return found as unknown as MysqlPrograms;
  throw new Problem(
    `${directory} is not an installation of MySQL 8.4 or later. With --to, name the directory ` +
      `that contains ${NAMES.mysql.join(', ')}, or its parent.`,
    { code: 'PROGRAM_MISSING' },
  );
}

/**
 * Finds the MySQL binaries to upgrade to when `--to` is omitted: those on PATH if their release
 * series is newer than the running one, or else a downloaded copy.
 */
async function findNewer(dataDir: string, progress: Progress): Promise<MysqlPrograms> {
  const running = primaryIn((await requireStatus(dataDir)).operator)?.version ?? '';
  const onPath = await programsOnPath('mysql', NAMES.mysql);
  const isNewer = compareSeries(onPath?.['mysqld']?.version ?? running, running) > 0;
  const download = async (): Promise<typeof onPath> => {
    // Only apt can offer an upgrade: the pinned build is of the oldest supported series.
    if (!hasApt() || !canFetch('mysql')) return undefined;
    const report = ({ text }: { readonly text: string }): void => progress.busy('check', text);
    return (await fetchProducts({ mysql: NAMES.mysql }, { cacheDir: CACHE_DIR, report })).get(
      'mysql',
    );
  };
  const found = isNewer
    ? onPath
    : (fetchedProduct(CACHE_DIR, 'mysql', NAMES.mysql) ?? (await download()) ?? onPath);
  if (found !== undefined) return found as unknown as MysqlPrograms;
  throw new Problem(
    'No newer MySQL was found. Install it beside the old one, and name its directory with --to.',
    { code: 'PROGRAM_MISSING' },
  );
}
