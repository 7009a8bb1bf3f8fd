import { createLog } from '../common/log.ts';
import { USERS } from '../common/names.ts';
import { encryptionBy } from '../mysql-client/encryption.ts';
import { WatchedTopology } from '../mysql-client/topology.ts';
import { installerConfig } from './config.ts';
import { installProcedures } from './install.ts';

/* A program of its own, so that the gateway never has the operator's password. */

process.once('disconnect', () => process.exit(1));
try {
  const { members, password, ca, logLevel } = installerConfig(process.env);
  const log = createLog('gateway-procedures', logLevel);
  const login = { user: USERS.operator, password, encryption: encryptionBy(ca) };
  const targets = members.map((member) => ({ member, ...login }));
  await installProcedures(new WatchedTopology({ targets, poolSize: 1, log }), log);
  log.info({}, "The gateway's procedures are installed");
  process.exit(0);
} catch (error) {
  process.stderr.write(`Installing the gateway's procedures failed: ${(error as Error).message}\n`);
  process.exit(1);
}
