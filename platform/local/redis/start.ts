import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diskProblem } from '../../../common/errors/problem.ts';
import type { Endpoint } from '../../../common/mysql/members.ts';
import {
  renderRedis,
  renderSentinel,
  type RedisSettings,
  type SentinelSettings,
} from '../../../common/servers/redis/settings.ts';
import { argvOf, type Program } from '../../../common/system/run.ts';
import { currentMaster } from './client.ts';

export interface RedisStart {
  readonly redisServer: Program;
  /** The absolute path of the server's directory, which is created if missing. */
  readonly directory: string;
  readonly self: Endpoint;
  readonly settings: Omit<RedisSettings, 'port' | 'replicaOf'>;
  readonly sentinels: readonly Endpoint[];
  /** The master to assume when no Sentinel responds, as at the first start. */
  readonly firstMaster: Endpoint;
}

/**
 * Writes a Redis server's configuration before the server starts. This function asks the Sentinels
 * for the current master, so that a replaced master restarts as a replica.
 * @returns the command line that starts the server
 * @throws Problem if the directory cannot be written
 */
export async function prepareRedis(start: RedisStart): Promise<readonly string[]> {
  const { redisServer, directory, self, settings, sentinels, firstMaster } = start;
  const master = (await currentMaster(sentinels, settings.password)) ?? firstMaster;
  const isMaster = master.host === self.host && master.port === self.port;
  const role = isMaster ? {} : { replicaOf: master };
  return inDirectory(directory, 'Preparing a Redis server', () => {
    rmSync(join(directory, 'dump.rdb'), { force: true });
    const text = renderRedis({ ...settings, port: self.port, ...role });
    return argvOf(redisServer, [writeConf(directory, 'redis.conf', text)]);
  });
}

export interface SentinelStart {
  readonly redisServer: Program;
  /** The absolute path of the Sentinel's directory, which is created if missing. */
  readonly directory: string;
  readonly settings: SentinelSettings;
}

/**
 * Creates a Sentinel's configuration file. An existing file is kept, because the Sentinel records
 * the current Redis master in it.
 * @returns the command line that starts the Sentinel
 * @throws Problem if the directory cannot be written
 */
export function prepareSentinel({
  redisServer,
  directory,
  settings,
}: SentinelStart): readonly string[] {
  const file = join(directory, SENTINEL_CONF);
  return inDirectory(directory, 'Preparing a Sentinel', () => {
    if (!existsSync(file)) writeConf(directory, SENTINEL_CONF, renderSentinel(settings));
    return argvOf(redisServer, [file, '--sentinel']);
  });
}

const SENTINEL_CONF = 'sentinel.conf';

/**
 * Deletes a Sentinel's persisted state, for example when the whole stack starts with empty Redis
 * servers.
 */
export const forgetMaster = (directory: string): void =>
  rmSync(join(directory, SENTINEL_CONF), { force: true });

function writeConf(directory: string, name: string, text: string): string {
  const file = join(directory, name);
  // Writes atomically. With a truncated file, a Sentinel would start on the wrong port and without
  // a password.
  writeFileSync(`${file}.next`, `${text}dir ${JSON.stringify(directory)}\n`, { mode: 0o600 });
  renameSync(`${file}.next`, file);
  return file;
}

function inDirectory<T>(directory: string, operation: string, action: () => T): T {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return action();
  } catch (error) {
    throw diskProblem(error, operation, directory);
  }
}
