import { existsSync } from 'node:fs';
import { ConfigError } from '../../../common/config/environment.ts';
import { memberDirectory } from '../../../common/servers/mysql/files.ts';
import { hasLowerCaseNames, wantsLowerCaseNames } from '../../../common/servers/mysql/name-case.ts';
import { numbered, pathsIn } from '../stack/layout.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';

type Shard = Pick<StackDependencies, 'dataDir' | 'config'>;

/**
 * Whether a shard runs with `lower_case_table_names = 1`. If any member has a data directory, the
 * value with which that directory was initialized overrides `mysql.config`.
 * @param inherited the result if the shard has no data and `mysql.config` does not set the option
 */
export function usesLowerCaseNames({ dataDir, config }: Shard, inherited = false): boolean {
  const directories = numbered('mysql')
    .map(({ name }) => memberDirectory(pathsIn(dataDir).process(name)).data)
    .filter((data) => existsSync(data));
  if (directories.length > 0) return directories.some(hasLowerCaseNames);
  return wantsLowerCaseNames(config.settings.mysql.config) ?? inherited;
}

/**
 * Checks the configured `lower_case_table_names` against the shard's data.
 * @throws ConfigError if the data was initialized with a different value
 */
export function checkNameCase(shard: Shard): void {
  const wanted = wantsLowerCaseNames(shard.config.settings.mysql.config);
  if (wanted === undefined || wanted === usesLowerCaseNames(shard)) return;
  throw new ConfigError([
    `mysql.config.lower_case_table_names cannot change to ${Number(wanted)}: MySQL fixed it when ` +
      `the data in ${shard.dataDir} was initialized. Remove the option, or import a dump into a ` +
      'new installation',
  ]);
}
