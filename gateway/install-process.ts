import { createLog } from '../common/log.ts';
import { installerConfig } from './config.ts';
import { installProcedures } from './install.ts';
import { watchShards } from './topologies.ts';

/* A program of its own, so that the gateway never has the operator's password. */

process.once('disconnect', () => process.exit(1));
try {
  const { installer, logLevel } = installerConfig(process.env);
  if (installer === 'operator') process.exit(0);
  const shards = watchShards('operator', 1, createLog('gateway-procedures', logLevel));
  // Concurrently, so that a shard that is down delays no other.
  await Promise.all(
    shards.map(async ({ topology, log }) => {
      await installProcedures(topology, log);
      log.info({}, "The gateway's procedures are installed");
    }),
  );
  process.exit(0);
} catch (error) {
  process.stderr.write(`Installing the gateway's procedures failed: ${(error as Error).message}\n`);
  process.exit(1);
}
