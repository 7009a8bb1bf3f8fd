import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

/**
 * The header for the CSRF token from the dashboard's HTML. Other origins cannot read or send it.
 */
const TOKEN_HEADER = 'x-holdfast-token';

/** The loopback host names. Any port is allowed, so that the dashboard works through a tunnel. */
const HOST = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/;

/**
 * Returns the reason for refusing a request, or undefined to accept it. The dashboard can kill
 * databases, so only pages from this server are accepted:
 * - `Host` must be a loopback name, which prevents DNS rebinding.
 * - `Origin`, if present, must match `Host`.
 * - The token must match. It is generated at each start and embedded in the HTML.
 * @param token null for static files, which any local user may read
 */
export function refusal(headers: IncomingHttpHeaders, token: string | null): string | undefined {
  const { host = '', origin, [TOKEN_HEADER]: given } = headers;
  if (!HOST.test(host)) {
    const name = JSON.stringify(host);
    return `The host ${name} is not allowed. Open the dashboard at localhost or 127.0.0.1.`;
  }
  if (origin !== undefined && origin !== `http://${host}`) {
    return `Cross-origin requests from ${origin} are not allowed.`;
  }
  if (token === null || isSame(String(given ?? ''), token)) return undefined;
  return 'The dashboard token is missing or expired. Reload the page.';
}

/**
 * Whether a request has the administrator's key. Every local user can read the token from the HTML,
 * but only the CLI prints the key.
 */
export const hasAdminKey = (headers: IncomingHttpHeaders, key = ''): boolean =>
  key !== '' && isSame(String(headers['x-holdfast-key'] ?? ''), key);

/** Compares tokens in constant time. `timingSafeEqual` throws unless the byte lengths are equal. */
const isSame = (given: string, token: string): boolean =>
  Buffer.byteLength(given) === Buffer.byteLength(token) &&
  timingSafeEqual(Buffer.from(given), Buffer.from(token));
