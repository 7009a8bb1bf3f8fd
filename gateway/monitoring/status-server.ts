import { createServer, type RequestListener, type Server } from 'node:http';
import type { Registry } from 'prom-client';
import { APPLIED_PATH, digestsOf, type Applied } from '../../common/deployment/gateway-settings.ts';
import { SESSIONS_PATH } from '../../common/deployment/sessions-api.ts';
import { CERTIFICATE_PATH, type ServedChain } from '../../common/expiry/certificates.ts';
import type { SelfTestRoutes } from '../../common/health/self-test-routes.ts';
import { FAILOVERS_PATH, type GatewayReport } from '../../common/history/gateway-report.ts';
import { LOOPBACK } from '../../common/names.ts';
import { shardsIn, type LiveSettings } from '../settings.ts';

/** Only loopback clients may read the settings, which include password digests. */
const LOCAL_ADDRESSES: ReadonlySet<unknown> = new Set([LOOPBACK, `::ffff:${LOOPBACK}`]);

/** Serves the health checks, the metrics, the sessions, the certificate, and which settings are in effect. */
export const statusServer = (
  registry: Registry,
  settings: LiveSettings,
  selfTest: SelfTestRoutes,
  {
    sessions,
    failovers,
    certificate = () => ({ chain: '' }),
  }: {
    readonly sessions: RequestListener;
    readonly failovers: () => GatewayReport;
    readonly certificate?: () => ServedChain;
  },
): Server =>
  createServer((request, response) => {
    if (selfTest.handle(request, response)) return;
    const { url, socket } = request;
    const { files } = settings;
    const send = (type: string, body: string): void =>
      void response.writeHead(200, { 'content-type': type }).end(body);
    if (url === '/metrics')
      void registry.metrics().then((page) => send(registry.contentType, page));
    else if (url === SESSIONS_PATH) sessions(request, response);
    else if (url === FAILOVERS_PATH) send('application/json', JSON.stringify(failovers()));
    else if (url === CERTIFICATE_PATH) send('application/json', JSON.stringify(certificate()));
    else if (url === APPLIED_PATH && files && LOCAL_ADDRESSES.has(socket.remoteAddress)) {
      const applied: Applied = { shards: shardsIn(files), digests: digestsOf(files) };
      send('application/json', JSON.stringify(applied));
    } else if (url === '/readyz') response.writeHead(selfTest.isWithdrawn ? 503 : 200).end();
    else response.writeHead(url === '/healthz' ? 200 : 404).end();
  });
