import { renameSync, writeFileSync } from 'node:fs';
import { diskProblem } from '../../../common/errors/problem.ts';
import { redisAddresses } from '../links/addresses.ts';
import type { LocalConfig } from '../stack/config.ts';
import { pathsIn } from '../stack/layout.ts';

/**
 * Writes the files in which the Koa processes find the Redis servers or the Sentinels.
 * @throws Problem when one cannot be written
 */
export function publishRedisAddresses(config: LocalConfig, dataDir: string): void {
  for (const isLinked of config.linkPort === undefined ? [false] : [false, true]) {
    const path = pathsIn(dataDir).redisAddresses(isLinked);
    try {
      writeFileSync(`${path}.next`, `${redisAddresses(config, config.counts, isLinked)}\n`);
      renameSync(`${path}.next`, path);
    } catch (error) {
      throw diskProblem(error, 'Writing the Redis addresses', dataDir);
    }
  }
}
