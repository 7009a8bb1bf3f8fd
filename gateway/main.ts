import { once } from 'node:events';
import { createServer } from 'node:http';
import { setFlagsFromString } from 'node:v8';
import { createLog } from '../common/log.ts';
import type { Log } from '../mysql-client/log.ts';
import type { PemFiles } from '../servers/certificate.ts';
import { ServedCertificate } from './certificate.ts';
import { gatewayConfig } from './config.ts';
import { Gateway } from './gateway.ts';
import { createMetrics } from './metrics.ts';
import { watchShards } from './topologies.ts';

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
  const { index, host } = config;
  const log = createLog(`gateway-${index}`, config.logLevel);
  const shards = watchShards('service', 2, log);
  const metrics = createMetrics();
  const tls = followCertificate(config, log);
  const holdMs = config.holdSeconds * 1000;
  const gateway = new Gateway({ index, holdMs, shards, tls, metrics, log });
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
