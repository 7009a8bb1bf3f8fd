import type { IncomingMessage } from 'node:http';
import { HTTP } from '../../common/names.ts';

const TRAILING_SLASH = /^(\/api\/.*[^/])\/$/;
/** The parameter that jQuery and other clients add to bypass caches. */
const CACHE_BUSTER = /^_(?:=|$)/;

/**
 * Removes a trailing slash and the parameter `_` from an API request's URL. It runs before anything
 * else reads the URL, so all spellings share their route, shard, idempotency keys and cache entry.
 */
export function canonicalizeUrl(request: Pick<IncomingMessage, 'url' | 'headers'>): void {
  const { url = '' } = request;
  const mark = url.indexOf('?');
  const path = (mark < 0 ? url : url.slice(0, mark)).replace(TRAILING_SLASH, '$1');
  const parameters = mark < 0 ? [] : url.slice(mark + 1).split('&');
  const kept = parameters.filter((parameter) => !CACHE_BUSTER.test(parameter));
  request.url = kept.length === 0 ? path : `${path}?${kept.join('&')}`;
  // The URL will not be requested again, so nginx need not store its response.
  if (kept.length < parameters.length) request.headers[HTTP.edgeUntil] = undefined;
}
