import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HTTP } from '../../common/names.ts';
import { canonicalizeUrl } from './canonical-url.ts';

test('removes one trailing slash and the parameter _, and nothing else', () => {
  for (const [url, expected, isCacheable] of [
    ['/api/property/', '/api/property', true],
    ['/api/property/7/?limit=1', '/api/property/7?limit=1', true],
    ['/api/property/?_=123', '/api/property', false],
    ['/api/property?start=1&_=1&_&limit=2', '/api/property?start=1&limit=2', false],
    ['/api/property?_x=1&x_=1&after=a/', '/api/property?_x=1&x_=1&after=a/', true],
    ['/api/property//', '/api/property//', true],
    ['/api/', '/api/', true],
    ['/', '/', true],
  ] as const) {
    const request = { url: url as string, headers: { [HTTP.edgeUntil]: '@1' } };
    canonicalizeUrl(request);
    assert.deepEqual(
      [request.url, request.headers[HTTP.edgeUntil] === '@1'],
      [expected, isCacheable],
    );
  }
});
