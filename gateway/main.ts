import { once } from 'node:events';
import { createServer } from 'node:http';
import { createSecureContext, type SecureContext } from 'node:tls';
import { USERS } from '../common/names.ts';
import { encryptionBy } from '../mysql-client/encryption.ts';
import { WatchedTopology } from '../mysql-client/topology.ts';
import { readCertificate } from '../servers/nginx/certificate.ts';
import { createLog } from '../service/log.ts';
import { gatewayConfig } from './config.ts';
import { Gateway } from './gateway.ts';
import { createMetrics } from './metrics.ts';

/** For open transactions to end, after SIGTERM. */
const DRAIN_MS = 10_000;

function secureContext(certificate: string, key: string): SecureContext | undefined {
  if (certificate === '') return undefined;
  const { pem } = readCertificate({ certificate, key: key === '' ? certificate : key });
  return createSecureContext({ cert: pem, key: pem });
}

async function main(): Promise<void> {
  const config = gatewayConfig(process.env);
  const { index, host, ca, password } = config;
  const log = createLog(`gateway-${index}`, config.logLevel);
  const login = { user: USERS.service, password, encryption: encryptionBy(ca) };
  const targets = config.members.map((member) => ({ member, ...login }));
  const topology = new WatchedTopology({ targets, poolSize: 2, log });
  const metrics = createMetrics();
  const tls = secureContext(config.certificate, config.key);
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
  await gateway.drain(DRAIN_MS);
}

try {
  await main();
  process.exit(0);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n`);
  process.exit(1);
}
