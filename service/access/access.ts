import type { Middleware } from 'koa';
import type { Logger } from 'pino';
import { type Config, oneOf, textSetting } from '../../common/config/environment.ts';
import { AUTH_MODES, type AuthMode, parseOrigins } from '../../common/config/sections/api.ts';
import { builtInToken } from '../../common/security/api-token.ts';
import { authenticate } from './authenticate.ts';
import { refuseRebinding } from './rebinding.ts';
import { Tokens } from './tokens.ts';

/** The service's environment variables for access control. */
export const ACCESS_SETTINGS = {
  auth: {
    variable: 'API_AUTH',
    parse: oneOf(AUTH_MODES),
    fallback: 'none',
    meaning: 'which requests need a bearer token',
  },
  tokensFile: textSetting('API_TOKENS_FILE', 'path of the token file', ''),
  corsOrigins: {
    variable: 'API_CORS_ORIGINS',
    parse: parseOrigins,
    fallback: [] as readonly string[],
    meaning: 'websites that may use a service on loopback or on kind, separated by commas',
  },
  serviceHosts: {
    variable: 'API_SERVICE_HOSTS',
    parse: (list: string): readonly string[] => list.split(','),
    fallback: [] as readonly string[],
    meaning: "the Services' host names, separated by commas; if set, other names are refused",
  },
} as const;

/** The API's access control. */
export interface Access {
  readonly mode: AuthMode;
  /** Throws a Problem for a request that is not allowed. */
  readonly guard: Middleware;
}

export const OPEN_ACCESS: Access = { mode: 'none', guard: (_ctx, next) => next() };

type AccessConfig = Config<typeof ACCESS_SETTINGS> & {
  /** The address that the service listens on. */
  readonly host: string;
  readonly cookieSecret: string;
};

/** Creates the access guard. If tokens are required, it also starts to watch the token file. */
export function createAccess(config: AccessConfig, log: Logger): Access {
  const { auth: mode, tokensFile: file, corsOrigins, serviceHosts, host, cookieSecret } = config;
  const isPrivate = /^(?:127\.|::1$|localhost$)/.test(host) || serviceHosts.length > 0;
  const checkHost =
    isPrivate && mode !== 'all' ? refuseRebinding(corsOrigins, serviceHosts) : OPEN_ACCESS.guard;
  if (mode === 'none') return { mode, guard: checkHost };
  const tokens = new Tokens({ file, builtIn: builtInToken(cookieSecret), log });
  void tokens.follow();
  const checkToken = authenticate(mode, tokens);
  const guard: Middleware = (ctx, next) =>
    checkToken(ctx, async () => {
      await checkHost(ctx, next);
    });
  return { mode, guard };
}
