import { parseOrigins } from '../../config/sections/api.ts';
import type { Settings } from '../../config/settings.ts';
import { quoted } from './syntax.ts';

/*
 * Rate limiting and CORS. Both are implemented in nginx because they must also cover cached
 * responses. In addition, only nginx sees each request exactly once, so only nginx can guarantee
 * that a write rejected with 429 was not applied.
 */

/** The settings of `api` that nginx uses. */
export type AccessSettings = Pick<Settings['api'], 'auth' | 'rateLimit' | 'corsOrigins'>;

/**
 * The HTTP methods for which the service verifies tokens, by auth mode. nginx applies the per-token
 * rate limit only to these methods. With other methods, a client could evade that limit by
 * inventing a new token for each request.
 */
const VERIFIED_METHODS = { writes: String.raw`(?!GET |HEAD )\S+`, all: String.raw`\S+` } as const;

function rateLimitZone({ auth, rateLimit: { perSecond } }: AccessSettings): string {
  if (perSecond === 0) return '';
  const byToken =
    auth === 'none'
      ? ''
      : `\n    ${quoted(String.raw`~*^${VERIFIED_METHODS[auth]} bearer +(?<token>\S{1,512})$`)} "token $token";`;
  return `
  map "$request_method $http_authorization" $client {
    # A browser hides the status of a failed preflight from the script.
    "~^OPTIONS " "";${byToken}
    default $remote_addr;
  }
  limit_req_zone $client zone=clients:10m rate=${perSecond}r/s;`;
}

const PREFLIGHT = {
  'Allow-Methods': 'GET, HEAD, POST, PUT, DELETE',
  'Allow-Headers':
    'Authorization, Cache-Control, Content-Type, Idempotency-Key, If-Match, If-None-Match',
  'Max-Age': '600',
};

const EXPOSED =
  'ETag, Link, Location, Retry-After, WWW-Authenticate, X-Cache, X-Freshness, X-Request-Id';

const variableOf = (header: string): string => `$cors_${header.toLowerCase().replace('-', '_')}`;

const map = (source: string, variable: string, entries: readonly string[]): string =>
  `\n  map ${source} ${variable} {\n${entries.map((entry) => `    ${entry};\n`).join('')}  }`;

function corsMaps({ corsOrigins }: AccessSettings): string {
  const origins = parseOrigins(corsOrigins);
  if (origins.length === 0) return '';
  // Use regular expressions, because a long origin would not fit in the map's hash bucket.
  const allowed = origins.map((origin) =>
    origin === '*'
      ? 'default "*"'
      : `${quoted(`~^${origin.replaceAll(/[.[\]]/g, String.raw`\$&`)}$`)} $http_origin`,
  );
  return [
    map('$http_origin', variableOf('Allow-Origin'), [...new Set(allowed)]),
    // Allow credentials for explicitly listed origins, so that browsers send the read-your-writes
    // cookie. Browsers reject credentials with the origin `*`.
    map(variableOf('Allow-Origin'), variableOf('Allow-Credentials'), ['~^http true']),
    map(variableOf('Allow-Origin'), variableOf('Expose-Headers'), [`~. "${EXPOSED}"`]),
    ...Object.entries(PREFLIGHT).map(([header, value]) =>
      map(`"$request_method ${variableOf('Allow-Origin')}"`, variableOf(header), [
        `"~^OPTIONS ." "${value}"`,
      ]),
    ),
  ].join('');
}

/** The directives for the `http` block. */
export const accessMaps = (access: AccessSettings | undefined): string =>
  access === undefined ? '' : rateLimitZone(access) + corsMaps(access);

/** Rate limit directives for the `server` block. Internal redirects and retries are not counted. */
export const rateLimitLines = (access: AccessSettings | undefined): string =>
  access === undefined || access.rateLimit.perSecond === 0
    ? ''
    : `
    limit_req zone=clients burst=${access.rateLimit.burst} nodelay;
    limit_req_status 429;
    limit_req_log_level info;`;

/** CORS directives, to repeat in each block that uses `add_header`. nginx omits empty headers. */
export function corsHeaders(access: AccessSettings | undefined, indent: string): string {
  if (access === undefined || access.corsOrigins === '') return '';
  const names = ['Allow-Origin', 'Allow-Credentials', 'Expose-Headers', ...Object.keys(PREFLIGHT)];
  return ['Vary Origin', ...names.map((name) => `Access-Control-${name} ${variableOf(name)}`)]
    .map((header) => `\n${indent}add_header ${header} always;`)
    .join('');
}
