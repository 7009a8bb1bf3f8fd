import assert from 'node:assert/strict';
import { randomBytes, randomUUID } from 'node:crypto';
import type { Certified } from '../../../common/security/certificate.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { type ApiResponse, type Ask, ask, sameResponse } from '../../testing/http.ts';
import { issue, overHttp1, serialOf, startHttpsLoad } from './https.ts';

/* Test scenarios for both platforms, on an installation with HTTPS and `api.auth: all`. */

export interface SecuredStack {
  readonly httpUrls: readonly string[];
  readonly httpsUrls: readonly string[];
  readonly setCertificate: (certified: Certified) => Promise<void>;
  /** Replaces the token file, and resolves once every Koa process has loaded `count` tokens. */
  readonly setTokens: (text: string, count: number) => Promise<void>;
  /** The logs of all components. */
  readonly logs: () => Promise<string>;
  /** Timeout for a configuration change to take effect, in milliseconds. */
  readonly patienceMs: number;
}

const newToken = (): string => randomBytes(32).toString('hex');
const OLD = newToken();
const NEW = newToken();
const OTHER = newToken();
const WRONG = newToken();

/** The token file to start with. */
export const FIRST_TOKENS = `shop: ${OLD} ${NEW}\nreports: ${OTHER}\n`;

const bearer = (token: string): Record<string, string> => ({ authorization: `Bearer ${token}` });

/**
 * Replaces the HTTPS certificate while clients send requests.
 * @returns the number of requests sent
 */
export async function replaceCertificateUnderLoad(stack: SecuredStack): Promise<number> {
  const served = (): Promise<readonly string[]> =>
    Promise.all(stack.httpsUrls.map(async (url) => (await overHttp1(url)).serial));
  const first = await served();
  const renewed = await issue();
  const end = await startHttpsLoad(stack.httpsUrls, bearer(OTHER));
  try {
    await stack.setCertificate({ certificate: renewed.certificate, key: (await issue()).key });
    const isRejected = async (): Promise<boolean> =>
      /does not match.*stays in use/.test(await stack.logs());
    await waitFor('the warning', isRejected, stack.patienceMs, 500);
    assert.deepEqual(await served(), first);
    await stack.setCertificate(renewed);
    const isServed = async (): Promise<boolean> =>
      (await served()).every((serial) => serial === serialOf(renewed));
    await waitFor('the new certificate', isServed, stack.patienceMs, 200);
    const { headers } = await overHttp1(stack.httpsUrls[0] ?? '', 'POST', bearer(OTHER));
    assert.match(String(headers['set-cookie']), /; Secure$/);
  } finally {
    await end();
  }
  const { requests, failures } = await end();
  assert.deepEqual(failures, []);
  return requests;
}

function assertRefused({ status, headers, body }: ApiResponse, code: string, method: string): void {
  assert.equal(status, 401);
  assert.equal(headers['content-type'], 'application/problem+json');
  assert.match(headers['www-authenticate'] ?? '', /^Bearer realm="holdfast"/);
  for (const name of ['etag', 'link', 'set-cookie']) assert.equal(headers[name], undefined, name);
  if (method !== 'HEAD') assert.equal((JSON.parse(body) as { code: string }).code, code);
  assert.doesNotMatch(body, /Confidential/);
}

export async function refuseBadTokens(stack: SecuredStack): Promise<void> {
  const [url = ''] = stack.httpUrls;
  const write = { method: 'POST', body: { address: 'Confidential Lane' } };
  const key = { 'idempotency-key': randomUUID() };
  const create = (token: string): Promise<ApiResponse> =>
    ask(url, '/api/property', { ...write, headers: { ...key, ...bearer(token) } });
  const created = await create(OLD);
  assert.equal(created.status, 201);
  const path = created.headers.location ?? '';
  const requests: readonly (readonly [string, Ask])[] = [
    [path, {}],
    [path, { method: 'HEAD' }],
    [path, { headers: { 'if-none-match': created.headers.etag ?? '' } }],
    ['/api/property', {}],
    ['/api/property', { ...write, headers: key }],
    [path, { method: 'DELETE' }],
  ];
  const refuses = async (credentials: Record<string, string>, code: string): Promise<void> => {
    for (const edge of stack.httpUrls)
      for (const [target, request] of requests) {
        // Warm every cache with authorized reads just before each unauthorized request.
        for (let read = 0; read < 4; read += 1) {
          const headers = { ...bearer(OTHER), ...(read === 0 && { 'cache-control': 'no-cache' }) };
          assert.equal((await ask(edge, target, { headers })).status, 200);
        }
        const headers = { ...request.headers, ...credentials };
        assertRefused(
          await ask(edge, target, { ...request, headers }),
          code,
          request.method ?? 'GET',
        );
      }
  };
  await refuses({}, 'TOKEN_REQUIRED');
  await refuses(bearer(WRONG), 'INVALID_TOKEN');
  await stack.setTokens(`shop: ${NEW}\nreports: ${OTHER}\n`, 2);
  await refuses(bearer(OLD), 'INVALID_TOKEN');

  assert.deepEqual(
    sameResponse(await create(NEW)),
    sameResponse(created),
    'a key survives rotation',
  );
  const foreign = await create(OTHER);
  assert.equal(foreign.status, 201);
  assert.notEqual(foreign.headers.location, path, 'keys are scoped by client');
  const logs = await stack.logs();
  for (const token of [OLD, NEW, OTHER, WRONG]) assert.ok(!logs.includes(token), 'a logged token');
}
