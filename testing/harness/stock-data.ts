import { hash, randomUUID } from 'node:crypto';
import { existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { CACHE_DIR } from '../../common/paths.ts';
import { argvOf, run, type Program } from '../../common/system/run.ts';

/** Matches the options that change what `mysqld --initialize` creates. */
const AFFECTS_DATA = /lower.case|page.size|data.file|early.plugin|authentication|encrypt/;

interface StockSettings {
  readonly mysqld: Program;
  readonly optionFile: string;
  readonly options: readonly string[];
}

/**
 * Creates the data directory of a stock MySQL server by copying a cached template, because `mysqld
 * --initialize` takes several times as long as a start. The template is not used if an option
 * affects the initialization.
 */
export async function createStockData(directory: string, settings: StockSettings): Promise<void> {
  if (settings.options.some((one) => AFFECTS_DATA.test(one))) await initialize(directory, settings);
  else await cp(await templateFor(settings), directory, { recursive: true });
}

async function initialize(
  directory: string,
  { mysqld, optionFile, options }: StockSettings,
): Promise<void> {
  const args = [`--defaults-file=${optionFile}`, `--datadir=${directory}`, ...options];
  await run(argvOf(mysqld, [...args, '--initialize-insecure']), { env: mysqld.env });
}

async function templateFor({ mysqld, optionFile }: StockSettings): Promise<string> {
  const key = hash('sha256', mysqld.command.join() + readFileSync(optionFile, 'utf8')).slice(0, 8);
  const template = join(CACHE_DIR, `stock-data-${mysqld.version}-${key}`);
  if (existsSync(template)) return template;
  const partial = `${template}-${randomUUID()}`;
  try {
    mkdirSync(CACHE_DIR, { recursive: true });
    await initialize(partial, {
      mysqld,
      optionFile,
      options: ['--loose-innodb-redo-log-capacity=8M'],
    });
    // Delete the server UUID, certificates and keys from the template, so that each server copied
    // from it generates its own.
    for (const name of globSync(['auto.cnf', '*.pem'], { cwd: partial }))
      rmSync(join(partial, name));
    renameSync(partial, template);
  } catch (error) {
    // Another caller may have created the template first.
    if (!existsSync(template)) throw error;
  } finally {
    rmSync(partial, { recursive: true, force: true });
  }
  return template;
}
