import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';

/** The loopback host names. Any port is allowed, so that the dashboard works through a tunnel. */
const HOST = /^(localhost|127\.0\.0\.1|\[::1\])(:\d+)?$/;

/**
 * Returns the reason for refusing a request from another website, or undefined to accept it.
 * - `Host` must be a loopback name, which prevents DNS rebinding.
 * - `Origin`, if present, must match `Host`.
 */
export function refusal({ host = '', origin }: IncomingHttpHeaders): string | undefined {
  if (!HOST.test(host)) {
    const name = JSON.stringify(host);
    return `The host ${name} is not allowed. Open the dashboard at localhost or 127.0.0.1.`;
  }
  if (origin === undefined || origin === `http://${host}`) return undefined;
  return `Cross-origin requests from ${origin} are not allowed.`;
}

/** Whether a request has the key. Browsers never add this header by themselves, so it also prevents CSRF. */
export function hasKeyIn(headers: IncomingHttpHeaders, key: string): boolean {
  const [given, wanted] = [Buffer.from(String(headers['x-holdfast-key'] ?? '')), Buffer.from(key)];
  return key !== '' && given.length === wanted.length && timingSafeEqual(given, wanted);
}
