import { once } from 'node:events';
import { createServer } from 'node:http';
import { setFlagsFromString } from 'node:v8';
import { createLog } from '../common/log.ts';
import { USERS } from '../common/names.ts';
import { encryptionBy } from '../mysql-client/encryption.ts';
import type { Log } from '../mysql-client/log.ts';
import { WatchedTopology } from '../mysql-client/topology.ts';
import type { PemFiles } from '../servers/certificate.ts';
import { ServedCertificate } from './certificate.ts';
import { gatewayConfig } from './config.ts';
import { Gateway } from './gateway.ts';
import { createMetrics } from './metrics.ts';

const CERTIFICATE_POLL_MS = 10_000;

function followCertificate(
  { certificate, key }: PemFiles,
  log: Log,
): ServedCertificate | undefined {
  if (certificate === '') return undefined;
  const served = new ServedCertificate({ certificate, key: key === '' ? certificate : key }, log);
  setInterval(() => served.refresh(), CERTIFICATE_POLL_MS);
  return served;
}

async function main(): Promise<void> {
  const config = gatewayConfig(process.env);
  // V8 frees the buffers of a streamed result only when they reach a multiple of this: 90 MB by
  // default. On the command line, the flag would be fatal for a version of Node that lacks it.
  setFlagsFromString('--scavenger-max-new-space-capacity-mb=4');
  const { index, host, ca, password } = config;
  const log = createLog(`gateway-${index}`, config.logLevel);
  const login = { user: USERS.service, password, encryption: encryptionBy(ca) };
  const targets = config.members.map((member) => ({ member, ...login }));
  const topology = new WatchedTopology({ targets, poolSize: 2, log });
  const metrics = createMetrics();
  const tls = followCertificate(config, log);
  const holdMs = config.holdSeconds * 1000;
  const gateway = new Gateway({ index, ca, holdMs, topology, tls, metrics, log });
  await gateway.listen(host, config.port, false);
  await gateway.listen(host, config.readPort, true);

  const { registry } = metrics;
  const status = createServer(({ url }, response) => {
    if (url !== '/metrics') response.writeHead(url === '/healthz' ? 200 : 404).end();
    else
      void registry
        .metrics()
        .then((page) =>
          response.writeHead(200, { 'content-type': registry.contentType }).end(page),
        );
  });
  await once(status.listen(config.metricsPort, host), 'listening');
  log.info({ port: config.port, readPort: config.readPort }, 'The gateway is listening');

  await Promise.race([once(process, 'SIGTERM'), once(process, 'SIGINT')]);
  log.info('The gateway is draining');
  await gateway.drain(config.drainSeconds * 1000);
}

try {
  await main();
  process.exit(0);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exit(1);
}
