/*
 * The gateway is a MySQL protocol proxy that keeps client sessions alive across failovers. Its write
 * port leads to the primary, and its read port to the replicas. See docs/internals/gateway.md.
 *
 * - `gateway.ts` accepts clients, and `router.ts` finds the shard of each account.
 * - `session/` runs the commands of a client, records its state, and recovers it after a failover.
 * - `decide/` classifies statements and makes the recovery decisions, without I/O.
 * - `protocol/` reads and writes packets, and `login/` handles authentication.
 * - `tags/` assigns the GTID tags that show whether a commit in flight succeeded.
 * - `procedures/` defines the stored routines that the gateway calls on the members.
 * - `sites/` forwards the write port of a standby site to the other site's members.
 * - `flow/` throttles writes while the replicas lag, and `binlog/` streams the binary log.
 */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Variables } from '../common/config/environment.ts';
import { readShards } from '../common/config/shard-access.ts';
import { passwordVariable } from '../common/deployment/gateway-settings.ts';
import { createLog } from '../common/log.ts';
import type { Log } from '../common/mysql-client/log.ts';
import { gatewayIndex } from '../common/mysql/sites.ts';
import type { PemFiles } from '../common/servers/certificate.ts';
import { gatewayConfig } from './config.ts';
import { Gateway } from './gateway.ts';
import { ServedCertificate } from './listener/certificate.ts';
import { SqlPorts } from './listener/ports.ts';
import { sessionsEndpoint } from './listing/endpoint.ts';
import { POOL_SIZE } from './members/primary.ts';
import { Topologies } from './members/topologies.ts';
import { createMetrics } from './monitoring/metrics.ts';
import { gatewayStatusServer } from './monitoring/status-server.ts';
import { selfTestRoutes } from './self-test.ts';
import { LiveSettings } from './settings.ts';

const CERTIFICATE_POLL_MS = 10_000;

const pemFiles = ({ certificate, key }: PemFiles): PemFiles => ({
  certificate,
  key: key || certificate,
});

function followCertificate(files: PemFiles, log: Log): ServedCertificate | undefined {
  if (files.certificate === '') return undefined;
  const served = new ServedCertificate(files, log);
  setInterval(() => served.refresh(), CERTIFICATE_POLL_MS);
  return served;
}

async function main(): Promise<void> {
  const settings = new LiveSettings(process.env);
  let config = gatewayConfig(settings.variables);
  // Each small buffer that a session keeps retains the whole pool that it came from, by default 64 KiB.
  Buffer.poolSize = 8 * 1024;
  const { host } = config;
  const index = gatewayIndex(config.site, config.index);
  const log = createLog(`gateway-${config.index}`, config.logLevel);
  const metrics = createMetrics();
  const tls = followCertificate(pemFiles(config), log);
  const topologies = new Topologies(POOL_SIZE, log);
  const gateway = new Gateway({ index, config: () => config, tls, metrics, log });

  const apply = (variables: Variables): void => {
    const next = gatewayConfig(variables);
    const shards = readShards(variables);
    tls?.use(pemFiles(next));
    config = next;
    log.level = next.logLevel;
    for (const shard of topologies.update(shards)) {
      const siteCa = (): string => shard.ca || readFileSync(config.caFile, 'utf8');
      gateway.addShard({ ...shard, siteCa, siteLog: shard.log.child({ site: 'other' }) });
    }
  };
  apply(settings.variables);
  settings.follow(apply, log);

  const ports = new SqlPorts(gateway, config, log);
  await ports.open();
  const selfTest = selfTestRoutes({
    shards: () => gateway.shards.map(({ readContext }) => readContext),
    password: () => settings.variables[passwordVariable(0)] ?? '',
    setInService: (isInService) => ports.setInService(isInService),
    closeIdleClients: (which) => gateway.closeIdleClients(which),
  });
  const sessions = sessionsEndpoint(gateway, settings, log);
  const status = gatewayStatusServer(metrics.registry, settings, selfTest, {
    sessions,
    failovers: () => gateway.failovers(),
    certificate: () => ({ chain: tls?.chain ?? '' }),
  });
  await once(status.listen(config.metricsPort, host), 'listening');
  log.info({ port: config.port, readPort: config.readPort }, 'The gateway is listening');

  // SIGINT skips the shutdown's grace period, even if a SIGTERM has already started that period.
  const hurry = new AbortController();
  process.on('SIGINT', () => hurry.abort());
  await new Promise((resolve) => void process.on('SIGTERM', resolve).on('SIGINT', resolve));
  log.info('The gateway is draining');
  await gateway.stop(hurry.signal);
}

try {
  await main();
  process.exit(0);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exit(1);
}
