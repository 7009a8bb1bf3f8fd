import { isIP } from 'node:net';
import type { Middleware } from 'koa';
import { Problem } from '../http/errors.ts';

const hostnameOf = (url: string): string => URL.parse(url)?.hostname ?? '';

/** Whether the name is localhost or an IP address, which an attacker's DNS cannot control. */
const isLocalName = (name: string): boolean =>
  /(?:^|\.)localhost\.?$/.test(name) || isIP(name.replaceAll(/[[\]]/g, '')) !== 0;

/** A Service's host name, and its shorter forms, which a pod's DNS search path completes. */
const formsOf = (host: string): readonly string[] =>
  host.split('.').map((_, last, labels) => labels.slice(0, last + 1).join('.'));

/**
 * Refuses DNS rebinding attacks, in which a website points its own host name at 127.0.0.1. The
 * browser treats such requests as same-origin, so CORS does not block them. Its reads have no
 * `Origin` header, so only `Host` tells them from other clients' requests. A request that has been
 * authenticated needs no check.
 * @param serviceHosts the host names of the Kubernetes Services in front of this process
 */
export function refuseRebinding(
  corsOrigins: readonly string[],
  serviceHosts: readonly string[],
): Middleware {
  const names = [...corsOrigins.map(hostnameOf), ...serviceHosts.flatMap(formsOf)];
  const listed = new Set(names.filter((name) => name !== ''));
  return (ctx, next) => {
    if (ctx.state.client !== undefined || corsOrigins.includes('*')) return next();
    const name = hostnameOf(`http://${ctx.get('host') || 'localhost'}`);
    if (
      isLocalName(name) ||
      listed.has(name.replace(/\.$/, '')) ||
      corsOrigins.includes(ctx.get('origin'))
    )
      return next();
    throw new Problem(403, {
      code: 'ORIGIN_NOT_ALLOWED',
      detail:
        'Without a token, this API responds only to localhost or an IP address. ' +
        'To allow this host name, add its origin to api.corsOrigins',
    });
  };
}
