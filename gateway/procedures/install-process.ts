/*
 * Installs the gateway's stored routines (`procedures/`) on each shard with `install.ts`, and
 * exits. This is a separate program so that the gateway never has the operator's password.
 */

import { readShards } from '../../common/config/shard-access.ts';
import { createLog } from '../../common/log.ts';
import { installerConfig } from '../config.ts';
import { Topologies } from '../members/topologies.ts';
import { LiveSettings, shardsIn } from '../settings.ts';
import { installProcedures } from './install.ts';

/**
 * With several shards, the installer gives up after this long, so that an outage of shard 0 does
 * not keep a gateway's pod from serving the other shards. Giving up is safe, because the operator's
 * pods also install the procedures when there are several shards.
 */
const SHARDED_TIMEOUT_MS = 10_000;

process.once('disconnect', () => process.exit(1));
try {
  const { variables, files = {} } = new LiveSettings(process.env);
  const { installer, logLevel } = installerConfig(variables);
  if (installer === 'operator') process.exit(0);
  if (shardsIn(files) > 1) setTimeout(() => process.exit(0), SHARDED_TIMEOUT_MS);
  const topologies = new Topologies(1, createLog('gateway-procedures', logLevel));
  const shards = topologies.update(readShards(process.env, 'operator'));
  // Install concurrently, so that a shard that is down does not delay the others.
  await Promise.all(
    shards.map(async ({ topology, log }) => {
      await installProcedures(topology);
      log.info({}, "The gateway's procedures are installed");
    }),
  );
  process.exit(0);
} catch (error) {
  process.stderr.write(`Installing the gateway's procedures failed: ${(error as Error).message}\n`);
  process.exit(1);
}
