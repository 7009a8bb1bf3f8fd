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
 * Refuses DNS rebinding attacks, in which a website points its own host name at 127.0.0.1. The
 * browser treats such requests as same-origin, so CORS does not block them. Browsers are recognized
 * by the `Origin` header, which they send with every write. Other clients omit the header, and may
 * use any host name.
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
