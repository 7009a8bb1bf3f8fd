import type { RequestListener, Server } from 'node:http';
import type { Registry } from 'prom-client';
import { APPLIED_PATH, digestsOf, type Applied } from '../../common/deployment/gateway-settings.ts';
import { SESSIONS_PATH } from '../../common/deployment/sessions-api.ts';
import { RequestError } from '../../common/errors/api-error.ts';
import { CERTIFICATE_PATH, type ServedChain } from '../../common/expiry/certificates.ts';
import type { SelfTestRoutes } from '../../common/health/self-test-routes.ts';
import { SELF_TEST_PATH, TEST_READ_PATH } from '../../common/health/self-test.ts';
import { FAILOVERS_PATH, type GatewayReport } from '../../common/history/gateway-report.ts';
import { LOOPBACK } from '../../common/names.ts';
import {
  jsonRoute,
  metricsRoute,
  probeRoute,
  statusServer,
  type Route,
} from '../../common/system/status-server.ts';
import { shardsIn, type LiveSettings } from '../settings.ts';

/** Only loopback clients may read the settings, which include password digests. */
const LOCAL_ADDRESSES: ReadonlySet<unknown> = new Set([LOOPBACK, `::ffff:${LOOPBACK}`]);

/** Serves the health checks, the metrics, the sessions, the certificate, and which settings are in effect. */
export const gatewayStatusServer = (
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
): Server => {
  const selfTestRoute: Route = (request, response) =>
    selfTest.handle(request, response) || response.writeHead(404).end();
  return statusServer({
    '/healthz': probeRoute(),
    '/readyz': probeRoute(() => (selfTest.isWithdrawn ? 'withdrawn' : undefined)),
    '/metrics': metricsRoute(() => registry.metrics()),
    [SELF_TEST_PATH]: selfTestRoute,
    [TEST_READ_PATH]: selfTestRoute,
    [SESSIONS_PATH]: sessions,
    [FAILOVERS_PATH]: jsonRoute(failovers),
    [CERTIFICATE_PATH]: jsonRoute(certificate),
    [APPLIED_PATH]: jsonRoute(({ socket }): Applied => {
      const { files } = settings;
      if (!files || !LOCAL_ADDRESSES.has(socket.remoteAddress))
        throw new RequestError(
          'NOT_FOUND',
          'Only settings files are reported, and only on loopback.',
        );
      return { shards: shardsIn(files), digests: digestsOf(files) };
    }),
  });
};
