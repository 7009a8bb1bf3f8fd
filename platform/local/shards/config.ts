import { shardBasePort, shardConflict } from '../../../common/config/sections/shards.ts';
import { whyNoSite } from '../../../common/config/sections/site.ts';
import { setAt } from '../../../common/config/tree.ts';
import { furtherShards, shardRepository } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { membersText } from '../../../common/mysql/members.ts';
import { NO_API, type LocalConfig } from '../stack/config.ts';
import { checkPath, readSecrets, hasOtherSite } from '../stack/data-directory.ts';
import { membersFrom, pathsIn } from '../stack/layout.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import { shardDirectory, storedShards } from './paths.ts';
import { hasJoined } from './status.ts';

/**
 * The configuration of an additional shard: a database-only stack with the MySQL settings of shard
 * 0. The shard runs no API processes, but those of shard 0 connect to it. So it keeps shard 0's
 * process counts (`configuredCounts`), from which `max_connections` is derived.
 */
export function shardConfig(
  { config, backupPassword }: Pick<StackDependencies, 'config' | 'backupPassword'>,
  shard: number,
): LocalConfig {
  const basePort = shardBasePort(config.basePort, shard);
  const settings = structuredClone(config.settings);
  const effective = new Map(config.effective);
  const overrides = {
    databaseOnly: true,
    databases: [],
    accounts: [],
    'gateway.replicas': 0,
    'readers.replicas': 0,
    'local.basePort': basePort,
    'mysql.shards': 1,
  };
  for (const [path, value] of Object.entries(overrides)) {
    setAt(settings, path, value);
    effective.set(path, { value, source: `shard ${shard}` });
  }
  const { backupRepository: repository } = config;
  return {
    ...config,
    settings,
    effective,
    basePort,
    shard: { number: shard, installation: config.settings },
    linkPort: undefined,
    counts: NO_API,
    backupRepository: repository === undefined ? undefined : shardRepository(repository, shard),
    backupPassword,
  };
}

/**
 * Checks that the stack can run `count` shards.
 * @param count defaults to the number of shards that `holdfast start` would run
 * @throws Problem if a shard is missing, or the settings or the path length do not allow that
 * number
 */
export function checkShards(
  dataDir: string,
  { settings }: LocalConfig,
  count = Math.max(storedShards(dataDir), settings.mysql.shards),
): void {
  const next = shardDirectory(dataDir, storedShards(dataDir));
  if (hasJoined(next))
    throw new Problem(
      `The shard in ${next} has had data, and is missing. Put that directory back, or see "A lost shard" in docs/guides/shards.md.`,
      { code: 'INVALID_DATA_DIRECTORY' },
    );
  const mysql = { ...settings.mysql, shards: count };
  const why = hasOtherSite(dataDir) ? whyNoSite({ ...settings, mysql }) : undefined;
  if (why !== undefined)
    throw new Problem(`There is another site, and ${why}.`, { code: 'INVALID_CONFIG' });
  const conflict = shardConflict(settings, count);
  if (conflict !== undefined)
    throw new Problem(`${count} ${conflict}.`, { code: 'INVALID_CONFIG' });
  checkPath(dataDir, shardDirectory(dataDir, count - 1));
}

/**
 * The environment variables for connecting to the additional shards, with their current passwords.
 */
export function shardVariables(parts: StackDependencies): Readonly<Record<string, string>> {
  const { dataDir, config, shards = 1 } = parts;
  const wanted = config.settings.mysql.shards;
  // At the first start, the API processes start before the additional shards exist.
  // MYSQL_SHARDS_WANTED tells them how many shards to expect.
  const pending = wanted > shards && { MYSQL_SHARDS_WANTED: String(wanted) };
  if (shards === 1) return { ...pending };
  const numbered = furtherShards(shards).flatMap((shard): [string, string][] => [
    [`MYSQL_MEMBERS_${shard}`, membersText(membersFrom(shardBasePort(config.basePort, shard)))],
    [
      `MYSQL_SERVICE_PASSWORD_${shard}`,
      readSecrets(pathsIn(shardDirectory(dataDir, shard)).secrets).mysql.service,
    ],
  ]);
  return { ...pending, MYSQL_SHARDS: String(shards), ...Object.fromEntries(numbered) };
}
