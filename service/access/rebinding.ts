import { isIP } from 'node:net';
import type { Middleware } from 'koa';
import { Problem } from '../http/errors.ts';
import { isWrite } from './authenticate.ts';

/** Whether the host is localhost or an IP address, which an attacker's DNS cannot control. */
function isLocalName(host: string): boolean {
  const name = URL.parse(`http://${host}`)?.hostname ?? '';
  return /(?:^|\.)localhost\.?$/.test(name) || isIP(name.replaceAll(/[[\]]/g, '')) !== 0;
}

/**
 * Refuses DNS rebinding: a website that points its own name at 127.0.0.1 is same-origin for the
 * browser, so CORS does not stop it. Browsers send `Origin` with every write. Other clients do not,
 * and may use any host name.
 */
export const refuseRebinding =
  (corsOrigins: readonly string[]): Middleware =>
  (ctx, next) => {
    const origin = ctx.get('origin');
    if (origin === '' || !isWrite(ctx) || isLocalName(ctx.get('host'))) return next();
    if (corsOrigins.includes(origin) || corsOrigins.includes('*')) return next();
    throw new Problem(403, {
      code: 'ORIGIN_NOT_ALLOWED',
      detail:
        'A browser may write to a local stack only through localhost or an IP address. ' +
        'To allow this website, add its origin to api.corsOrigins',
    });
  };
