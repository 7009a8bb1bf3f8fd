import type { SentinelGroup } from '../../../common/servers/redis/sentinel-group.ts';
import { readSecrets } from '../stack/data-directory.ts';
import { pathsIn } from '../stack/layout.ts';
import type { StackDependencies } from '../stack/specs/dependencies.ts';
import { endpointsOf } from '../stack/specs/redis.ts';
import { askRedis } from './client.ts';

/**
 * The timeout for a Sentinel's reply. It is long because a Sentinel syncs its configuration file to
 * disk before confirming a change.
 */
const REPLY_MS = 5000;

/** The configured Sentinels and Redis servers of a local stack. */
export function localSentinels(
  { config, dataDir }: StackDependencies,
  progress: Pick<SentinelGroup, 'report' | 'signal'>,
): SentinelGroup {
  const sentinels = endpointsOf('sentinel', config);
  return {
    ...progress,
    sentinels: sentinels.map(({ name }) => name),
    servers: endpointsOf('redis', config),
    ask: async (name, command) => {
      const sentinel = sentinels.find((one) => one.name === name);
      if (sentinel === undefined) throw new RangeError(`There is no process ${name}.`);
      const { password } = readSecrets(pathsIn(dataDir).secrets).redis;
      const reply = await askRedis(sentinel, {
        commands: [command],
        password,
        timeoutMs: REPLY_MS,
      });
      return [reply].flat().map(String);
    },
  };
}
