import { existsSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { diskProblem } from '../../../common/errors/problem.ts';
import type { Endpoint } from '../../../common/mysql/members.ts';
import { argvOf, type Program } from '../../../common/system/run.ts';
import {
  renderRedis,
  renderSentinel,
  type RedisSettings,
  type SentinelSettings,
} from '../../../servers/redis/settings.ts';
import { currentMaster } from './ask.ts';

export interface RedisStart {
  readonly redisServer: Program;
  /** Absolute path of the server's own directory; it is made when missing. */
  readonly directory: string;
  readonly self: Endpoint;
  readonly settings: Omit<RedisSettings, 'port' | 'replicaOf'>;
  readonly sentinels: readonly Endpoint[];
  /** The master when no Sentinel answers, as at the first start. */
  readonly firstMaster: Endpoint;
}

/**
 * Prepares a start of a Redis server. The Sentinels say who is the master: a server that was
 * replaced while it was down comes back as a replica.
 * @returns program and arguments
 * @throws Problem when the directory cannot be written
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
  /** Absolute path of the Sentinel's own directory; it is made when missing. */
  readonly directory: string;
  readonly settings: SentinelSettings;
}

/**
 * Prepares a start of a Sentinel. Its settings are written only once: it keeps in the same file
 * what it knows of the master.
 * @returns program and arguments
 * @throws Problem when the directory cannot be written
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

/** Makes a Sentinel forget the master, for a start of the whole stack with empty servers. */
export const forgetMaster = (directory: string): void =>
  rmSync(join(directory, SENTINEL_CONF), { force: true });

function writeConf(directory: string, name: string, text: string): string {
  const file = join(directory, name);
  // A Sentinel would start with half of its settings, on another port and without a password.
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
