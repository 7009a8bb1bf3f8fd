import type { Context, Middleware } from 'koa';
import type { AuthMode } from '../../common/config/sections/api.ts';
import { Problem } from '../http/errors.ts';
import type { Tokens } from './tokens.ts';

/**
 * Matches an Authorization header. Keep it in sync with common/servers/nginx/access.ts, where the rate
 * limit parses the same header.
 */
const BEARER = /^bearer +(\S+)$/i;

/**
 * The health probe paths, which need no token. They expose no data, and the kubelet and load
 * balancers have no token to send.
 */
const PROBES = new Set(['/healthz', '/readyz', '/startupz']);

const isWrite = ({ method }: Context): boolean => !['GET', 'HEAD', 'OPTIONS'].includes(method);

/**
 * Whether a request needs a token. OPTIONS never does, because a CORS preflight has no credentials.
 */
const isProtected = (ctx: Context, mode: AuthMode): boolean =>
  isWrite(ctx) || (mode === 'all' && ctx.method !== 'OPTIONS' && !PROBES.has(ctx.path));

const unauthorized = (code: 'TOKEN_REQUIRED' | 'INVALID_TOKEN'): Problem =>
  new Problem(401, {
    code,
    detail:
      code === 'TOKEN_REQUIRED'
        ? 'This request needs a token. Send the header Authorization: Bearer TOKEN'
        : 'The token is unknown or was revoked. Send a valid token',
    headers: {
      'www-authenticate': `Bearer realm="holdfast"${code === 'INVALID_TOKEN' ? ', error="invalid_token"' : ''}`,
      'cache-control': 'no-store',
    },
  });

/**
 * Middleware that verifies the bearer token and sets `ctx.state.client`, or responds with 401. It
 * must run before every cache, so that cached responses are protected too.
 */
export const authenticate =
  (mode: Exclude<AuthMode, 'none'>, tokens: Tokens): Middleware =>
  (ctx, next) => {
    if (!isProtected(ctx, mode)) return next();
    const token = BEARER.exec(ctx.get('authorization'))?.[1];
    if (token === undefined) throw unauthorized('TOKEN_REQUIRED');
    const client = tokens.clientOf(token);
    if (client === undefined) throw unauthorized('INVALID_TOKEN');
    ctx.state.client = client;
    return next();
  };
