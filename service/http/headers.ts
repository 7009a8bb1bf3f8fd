import { createHmac, randomUUID, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import type { Context } from 'koa';
import type { Position } from '../../common/mysql-client/index.ts';
import { HTTP } from '../../common/names.ts';
import { Problem } from './errors.ts';

/**
 * Headers on every Koa response. Those of nginx's own errors are set in `common/servers/nginx/conf.ts`.
 */
export const commonHeaders = (requestId: string): Readonly<Record<string, string>> => ({
  [HTTP.requestId]: requestId,
});

/**
 * Headers of cacheable responses. Browsers must revalidate; nginx gets a separate expiry header.
 */
export const PAGE_HEADERS = { 'cache-control': 'no-cache' };

/** The metadata that nginx adds to a proxied request. */
export interface NginxRequest {
  /** The request ID, which stays the same across nginx's retries. */
  readonly id: string;
  /** The time that the request has already spent in nginx. */
  readonly waitedMs: number;
}

const NGINX_ID = /^[0-9a-f]{32}$/;
const SECONDS = /^\d{1,6}(?:\.\d{1,6})?$/;

/**
 * Reads the X-Request-Id and X-Waited headers. nginx always sets both, overwriting the client's
 * values, so a request that lacks either has bypassed nginx.
 */
export function readNginx(headers: IncomingHttpHeaders): NginxRequest | undefined {
  const { [HTTP.requestId]: id, [HTTP.waited]: waited } = headers;
  if (typeof id !== 'string' || typeof waited !== 'string') return undefined;
  return NGINX_ID.test(id) && SECONDS.test(waited)
    ? { id, waitedMs: Number(waited) * 1000 }
    : undefined;
}

/** The request ID for the response and the log: the one from nginx, or else a new one. */
export const requestIdOf = (headers: IncomingHttpHeaders): string =>
  readNginx(headers)?.id ?? randomUUID();

const PRINTABLE = /^[\x20-\x7E]{1,255}$/;

/**
 * Matches a quoted string (RFC 8941), the form that the IETF draft prescribes for Idempotency-Key.
 */
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"$/;

/**
 * Builds the idempotency keys of a write. A key is based on the client's Idempotency-Key header, or
 * else on nginx's request ID, or else on a random ID. A random ID deduplicates only retries within
 * this process. The key also contains the kind of ID, the method and the path, so that no client
 * can pass off one request as another.
 *
 * An authenticated client's key also contains the client's name. The keys are stored, so their
 * format must not change.
 *
 * A quoted header value yields two keys. `once` keeps the quotes. `alias` omits them, so that it
 * matches the same value sent unquoted.
 * @throws Problem 400 for a malformed Idempotency-Key
 */
export function requestKeys({ method, path, headers, state }: Context): {
  readonly once: string;
  readonly alias?: string;
} {
  const given = headers[HTTP.idempotencyKey]?.toString();
  const nginx = readNginx(headers);
  const scope = state.client === undefined ? [] : [state.client];
  const name = (kind: 'client' | 'edge' | 'own', key: string): string =>
    JSON.stringify([kind, method, path, key, ...(kind === 'client' ? scope : [])]);
  if (given === undefined)
    return { once: nginx ? name('edge', nginx.id) : name('own', randomUUID()) };
  const key = QUOTED.exec(given)?.[1]?.replaceAll(/\\(.)/g, '$1') ?? given;
  if (!PRINTABLE.test(key)) {
    const detail = 'Idempotency-Key must be 1 to 255 printable ASCII characters';
    throw new Problem(400, { code: 'INVALID_HEADER', detail });
  }
  // For a quoted Idempotency-Key, also return the unquoted value as `alias`, so that both spellings
  // identify the same write. Omit `alias` if the value is still in quotes after unquoting, because
  // it would then equal the quoted spelling of a different key.
  const hasAlias = key !== given && !QUOTED.test(key);
  return { once: name('client', given), ...(hasAlias && { alias: name('client', key) }) };
}

/** Preconditions of a write: ETags in upper-case hexadecimal, or `*` for any. */
export interface Preconditions {
  readonly ifMatch?: '*' | readonly string[] | undefined;
  readonly ifNoneMatch?: '*' | readonly string[] | undefined;
}

/**
 * Parses If-Match and If-None-Match.
 * @throws Problem 400 for a value that is neither `*` nor a list of ETags
 */
export const readPreconditions = (headers: IncomingHttpHeaders): Preconditions => ({
  // Strip the weak prefix only for If-None-Match: a weak ETag never satisfies If-Match (RFC 9110,
  // 13.1.1).
  ifMatch: readEtags('If-Match', headers['if-match']),
  ifNoneMatch: readEtags('If-None-Match', headers['if-none-match']?.replaceAll('W/"', '"')),
});

/**
 * Matches one ETag in a list. Splitting at commas would not work, since an ETag may contain one.
 */
const ETAG = /(?:W\/)?"[^"]*"/g;
const OURS = /^"([0-9a-f]{32})"$/;

/**
 * Parses a precondition header. Rejects a malformed one, so that no write ignores its condition.
 */
function readEtags(name: string, header: string | undefined): '*' | readonly string[] | undefined {
  if (header === undefined) return undefined;
  if (header.trim() === '*') return '*';
  const elements = header
    .replaceAll(ETAG, '""')
    .split(',')
    .map((element) => element.trim());
  const etags = header.match(ETAG) ?? [];
  if (etags.length === 0 || elements.some((element) => element !== '""' && element !== ''))
    throw new Problem(400, {
      code: 'INVALID_HEADER',
      detail: `${name} must be * or a comma-separated list of quoted ETags`,
    });
  // ETags in another format were not issued by this service, so they match nothing.
  return etags.flatMap((etag) => OURS.exec(etag)?.[1]?.toUpperCase() ?? []);
}

/** Formats a hexadecimal hash as an ETag header value: lowercase, in double quotes. */
export const quoteEtag = (hex: string): string => `"${hex.toLowerCase()}"`;

/**
 * Whether If-None-Match matches the ETag, so the client already has the response (RFC 9110,
 * 13.1.2).
 * @param ifNoneMatch the header's value, or empty if it is absent
 */
export const isKnown = (ifNoneMatch: string, etag: string): boolean =>
  ifNoneMatch.trim() === '*' ||
  (ifNoneMatch.match(ETAG) ?? []).some((known) => known.replace('W/', '') === etag);

/** Cookie lifetime in seconds. For this long, a client bypasses caches that may lack its write. */
const SEEN_S = 10;
const SEEN = /^(\d{1,15})\.(\d{1,15})\.([0-9a-f-]{36})\.([\w-]{22})$/;

/**
 * The read-your-writes cookie, which holds the replication position of the client's last write. It
 * is signed, so that no client can make the service wait for writes that never happened.
 */
export class SeenCookie {
  readonly #key: string;
  readonly #name: string;

  /**
   * @param secret the signing key, which must be the same in all service processes
   * @param suffix appended to the cookie's name
   */
  constructor(secret: string, suffix = '') {
    this.#key = `seen${suffix}:${secret}`;
    this.#name = HTTP.seenCookie + suffix;
  }

  /** The value of `Set-Cookie`. */
  write({ epoch, n, serverUuid }: Position, isHttps = false): string {
    const text = `${epoch}.${n}.${serverUuid}`;
    const value = `${this.#name}=${text}.${this.#sign(text)}`;
    return `${value}; Path=/; Max-Age=${SEEN_S}; HttpOnly; SameSite=Lax${isHttps ? '; Secure' : ''}`;
  }

  /** Reads the position from a `Cookie` header. A malformed or forged cookie counts as absent. */
  read(header: string | undefined): Position | undefined {
    const name = `${this.#name}=`;
    const pairs = header?.split(';').map((pair) => pair.trim());
    const value = pairs?.find((pair) => pair.startsWith(name))?.slice(name.length);
    const [, epoch, n, serverUuid, signature] = SEEN.exec(value ?? '') ?? [];
    if (serverUuid === undefined || signature === undefined) return undefined;
    const expected = this.#sign(`${epoch}.${n}.${serverUuid}`);
    return timingSafeEqual(Buffer.from(signature), Buffer.from(expected))
      ? { epoch: Number(epoch), serverUuid, n: Number(n) }
      : undefined;
  }

  #sign(text: string): string {
    return createHmac('sha256', this.#key).update(text).digest('base64url').slice(0, 22);
  }
}
