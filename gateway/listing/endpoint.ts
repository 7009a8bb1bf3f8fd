import type { RequestListener } from 'node:http';
import { passwordVariable } from '../../common/deployment/gateway-settings.ts';
import { sessionsToken } from '../../common/deployment/sessions-api.ts';
import type { Log } from '../../common/mysql-client/log.ts';
import { LOOPBACK } from '../../common/names.ts';
import { isSame } from '../../common/system/status-server.ts';
import type { Gateway } from '../gateway.ts';
import type { LiveSettings } from '../settings.ts';
import { listSessions } from './list.ts';

/**
 * Serves the list of sessions to administrators. The token keeps out the machine's other users, and
 * requests that a sidecar proxies. The loopback check keeps out the API's pods, which have the
 * password from which the token is derived.
 */
export const sessionsEndpoint =
  (
    gateway: Pick<Gateway, 'sessions'>,
    settings: Pick<LiveSettings, 'variables'>,
    log: Log,
  ): RequestListener =>
  ({ headers, socket }, response) => {
    const password = settings.variables[passwordVariable(0)] ?? '';
    const isAllowed =
      socket.remoteAddress?.replace(/^::ffff:/, '') === LOOPBACK &&
      password !== '' &&
      isSame(headers.authorization ?? '', `Bearer ${sessionsToken(password)}`);
    if (!isAllowed) {
      response.writeHead(401).end();
      return;
    }
    listSessions(gateway.sessions).then(
      (body) => response.writeHead(200, { 'content-type': 'application/json' }).end(body),
      (error: unknown) => {
        log.error({ stack: (error as Error).stack }, 'Listing the sessions failed');
        response.writeHead(500).end();
      },
    );
  };
