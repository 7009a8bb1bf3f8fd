import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { API_PATH as PATH } from '../../../common/names.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { type ApiResponse, type Ask, ask } from '../http.ts';
import { stack, webs, metric } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };
const [web] = webs;

let cookie = '';
/** Sends a request with the cookie of the last write, as a browser does, for read-your-writes. */
async function call(
  method: string,
  path: string,
  more: Omit<Ask, 'method'> = {},
): Promise<ApiResponse> {
  const headers = { ...(cookie && { cookie }), ...more.headers };
  const response = await ask(web.url, path, { ...more, method, headers });
  cookie = response.headers['set-cookie']?.[0]?.split(';')[0] ?? cookie;
  return response;
}
const post = (body: NonNullable<Ask['body']>, headers: Ask['headers'] = {}): Promise<ApiResponse> =>
  call('POST', PATH, { headers, body });
const put = (path: string, body: object, headers: Ask['headers'] = {}): Promise<ApiResponse> =>
  call('PUT', path, { headers, body });

async function create(
  body: object,
): Promise<{ readonly path: string; readonly response: ApiResponse }> {
  const response = await post(body);
  assert.equal(response.status, 201, response.body);
  return { path: String(response.headers.location), response };
}

function assertProblem(
  response: ApiResponse,
  status: number,
  fields: readonly string[] = [],
): void {
  assert.equal(response.status, status, response.body);
  assert.equal(response.headers['content-type'], 'application/problem+json');
  const { errors = [], ...document } = response.json() as {
    readonly status: number;
    readonly title: string;
    readonly detail: string;
    readonly errors?: readonly { readonly field: string }[];
  };
  assert.ok(document.status === status && document.title !== '' && document.detail !== '');
  assert.doesNotMatch(response.body, /node_modules|\.ts:\d|at async/);
  assert.deepEqual(errors.map(({ field }) => field).sort(), fields);
}

test('a property is added, read, replaced and deleted', LIMIT, async () => {
  const sent = {
    address: '1 First Street',
    price: 10.5,
    sold_time: '2016-05-07T10:00:00+10:00',
    bedrooms: 3,
  };
  const { path, response } = await create(sent);
  const id = Number(path.split('/').at(-1));
  const whole = {
    id,
    address: '1 First Street',
    suburb_name: null,
    property_type: null,
    bedrooms: 3,
    bathrooms: null,
    carparks: null,
    land_size: null,
    price: 10.5,
    sold_time: '2016-05-07T00:00:00+00:00',
    link: null,
  };
  assert.deepEqual(response.json(), whole);
  const read = await call('GET', path);
  assert.deepEqual([read.status, read.json()], [200, whole]);
  assert.equal(read.headers.etag, response.headers.etag);
  assert.equal(read.headers['content-type'], 'application/json; charset=utf-8');
  assert.match(String(read.headers.etag), /^"[0-9a-f]{32}"$/);
  const replaced = await put(path, { id, address: '2 Second Street' });
  const rest = { address: '2 Second Street', bedrooms: null, price: null, sold_time: null };
  assert.deepEqual([replaced.status, replaced.json()], [200, { ...whole, ...rest }]);
  assert.notEqual(replaced.headers.etag, read.headers.etag);
  assert.equal((await call('GET', path)).headers.etag, replaced.headers.etag);
  const removed = await call('DELETE', path);
  assert.deepEqual([removed.status, removed.body], [204, '']);
  for (const method of ['GET', 'DELETE']) assertProblem(await call(method, path), 404);
  assertProblem(await put(path, { address: 'x' }), 404);
});

test('a matching If-None-Match gets 304, and HEAD returns no body', LIMIT, async () => {
  const { path, response } = await create({ address: 'known' });
  const etag = String(response.headers.etag);
  const getUnless = (known: string, from = path): Promise<ApiResponse> =>
    call('GET', from, { headers: { 'if-none-match': known } });
  const again = await getUnless(`"x", W/${etag}`);
  assert.deepEqual([again.status, again.body, again.headers.etag], [304, '', etag]);
  assert.equal((await getUnless('"x"')).status, 200);
  const head = await call('HEAD', path);
  assert.deepEqual([head.status, head.body, head.headers.etag], [200, '', etag]);
  assert.equal(head.headers['content-length'], String(Buffer.byteLength(response.body)));
  const list = await call('GET', PATH);
  assert.equal((await getUnless(String(list.headers.etag), PATH)).status, 304);
  const same = await put(path, { address: 'known' });
  assert.equal(same.headers.etag, etag, 'a write that changes nothing');
});

/** The number of hits in the in-process cache. */
const hits = (): Promise<number> => metric('holdfast_cache_hits_total{where="memory"}');

test(
  'repeated GETs return the same response from the cache until the row is updated or deleted',
  LIMIT,
  async () => {
    const { path } = await create({ address: '7 Same Street', sold_time: '1990-01-01T00:00:00Z' });
    await waitFor(
      'the cache to be on',
      async () => (await call('GET', path)).status === 200 && (await hits()) > 0,
    );
    for (const target of [path, `${PATH}?limit=2`, `${PATH}?limit=100&start=0`]) {
      const first = await call('GET', target);
      const before = await hits();
      const responses = [first, await call('GET', target), await call('GET', target)];
      assert.equal((await hits()) - before, 2);
      const comparable = responses.map(({ status, body, headers }) => {
        const { date, 'x-request-id': _, ...rest } = headers;
        return [status, body, typeof date, rest];
      });
      assert.deepEqual(comparable.slice(1), [comparable[0], comparable[0]]);
      assert.equal(new Set(responses.map(({ headers }) => headers['x-request-id'])).size, 3);
    }
    assert.equal((await put(path, { address: '8 Other Street' })).status, 200);
    const { address } = (await call('GET', path)).json() as { address: string };
    assert.equal(address, '8 Other Street');
    assert.equal((await call('DELETE', path)).status, 204);
    assertProblem(await call('GET', path), 404);
  },
);

test('If-Match prevents a lost update between two editors', LIMIT, async () => {
  const { path, response } = await create({ address: 'edited' });
  const etag = String(response.headers.etag);
  const first = await put(path, { address: 'by the first' }, { 'if-match': etag });
  assert.equal(first.status, 200);
  const now = String(first.headers.etag);
  const refused = [
    await put(path, { address: 'by the second' }, { 'if-match': etag }),
    await put(path, { address: 'weakly' }, { 'if-match': `W/${now}` }),
    await put(path, { address: 'new' }, { 'if-none-match': '*' }),
    await call('DELETE', path, { headers: { 'if-match': etag } }),
  ];
  for (const one of refused) assertProblem(one, 412);
  const removed = await call('DELETE', path, { headers: { 'if-match': `"other", ${now}` } });
  assert.equal(removed.status, 204);
  assertProblem(await call('DELETE', path, { headers: { 'if-match': '*' } }), 404);
  for (const name of ['if-match', 'if-none-match'])
    assertProblem(await put(path, { address: 'unconditional' }, { [name]: 'no quotes' }), 400);
});

const TEXTS = [
  'Ünïcödé 🏠 "quoted" \\ back\'s `tick`',
  ' padded ',
  'a\u0000b\nc\u2028',
  "'; DROP TABLE property; -- ",
  '%s ? :x ${x}',
  '?',
  'caf\uFFFD',
];

test(
  'the API returns decimal prices and strings with special characters exactly as they were written',
  LIMIT,
  async () => {
    for (const price of [0, 0.01, 0.29, 1.1, 8_388_608.07, 9_999_999_999_999.99]) {
      const { path } = await create({ address: 'priced', price });
      const { body } = await call('GET', path);
      assert.equal(body.match(/"price":([^,]*)/)?.[1], String(price));
    }
    for (const address of TEXTS) {
      const { path } = await create({ address, suburb_name: address });
      const read = (await call('GET', path)).json() as { address: string; suburb_name: string };
      assert.deepEqual([read.address, read.suburb_name], [address, address]);
    }
  },
);

type Listed = { readonly id: number; readonly sold_time: string | null };

test(
  'Link headers page through the list, ordered by sold_time (nulls first) and id',
  LIMIT,
  async () => {
    const days = ['2019-01-01T00:00:00Z', '2018-01-01T00:00:00Z', '2018-01-01T01:00:00+01:00'];
    for (const sold_time of [null, ...days, null, days[1]])
      await create({ address: 'listed', sold_time });
    const all = (await call('GET', `${PATH}?limit=100`)).json() as readonly Listed[];
    const walked: unknown[] = [];
    const next = /^<(\/api\/property\?limit=2&after=[\w-]+)>; rel="next"$/;
    for (let path: string | undefined = `${PATH}?limit=2`; path !== undefined;) {
      const page: ApiResponse = await call('GET', path);
      assert.equal(page.status, 200, page.body);
      walked.push(...(page.json() as readonly unknown[]));
      path = next.exec(String(page.headers['link'] ?? ''))?.[1];
    }
    assert.deepEqual(walked, all);
    const textOf = ({ sold_time }: Listed): string => sold_time ?? '';
    const sorted = all.toSorted((a, b) => textOf(a).localeCompare(textOf(b)) || a.id - b.id);
    assert.deepEqual(all, sorted);
    assert.deepEqual((await call('GET', `${PATH}?start=3&limit=4`)).json(), all.slice(3, 7));
    assert.deepEqual((await call('GET', `${PATH}?start=1000000`)).json(), []);
  },
);

const NO_JSON = [
  '',
  '{',
  'address=x',
  '{"address":"x"} trailing',
  'undefined',
  Buffer.from([0x7b, 0x22, 0xff, 0x22, 0x3a, 0x31, 0x7d]),
];
const OTHER_TYPES = [
  'application/xml',
  'application/json; charset=shift_jis',
  'application/jsonx',
  'application/merge-patch+json',
  'multipart/form-data; boundary=x',
];

test('rejects an invalid body with 400, 415 or 422, depending on the error', LIMIT, async () => {
  for (const body of NO_JSON) assertProblem(await post(body), 400);
  for (const type of OTHER_TYPES)
    assertProblem(await post({ address: 'x' }, { 'content-type': type }), 415);
  for (const encoding of ['gzip', 'br', 'nonsense', 'identity, gzip'])
    assertProblem(await post({ address: 'x' }, { 'content-encoding': encoding }), 415);
  assertProblem(await post({ address: 'x'.repeat(102_000) }), 422, ['address']);
  const wrong = { price: -1, colour: 'red', ['__proto__x']: 1 };
  assertProblem(await post(wrong), 422, ['__proto__x', 'address', 'colour', 'price']);
  const proto = '{"address":"x","__proto__":{"bedrooms":1}}';
  assertProblem(await post(proto), 422, ['__proto__']);
  assertProblem(await put(`${PATH}/1`, { id: 2, address: 'x' }), 422, ['id']);
});

/** Sends raw text over a socket, and returns everything that the server sends back. */
function send(...parts: readonly string[]): Promise<string> {
  const socket = connect(web.port, '127.0.0.1');
  for (const part of parts) socket.write(part);
  return text(socket);
}

test('a chunked request body over 100 kB gets 413', LIMIT, async () => {
  const head = [
    `POST ${PATH} HTTP/1.1`,
    'Host: localhost',
    'Content-Type: application/json',
    'Transfer-Encoding: chunked',
    '',
    '',
  ].join('\r\n');
  const chunk = `400\r\n${'x'.repeat(1024)}\r\n`;
  const response = await send(head, ...Array.from({ length: 120 }, () => chunk), '0\r\n\r\n');
  assert.match(response, /^HTTP\/1\.1 413 /);
  assert.match(response, /application\/problem\+json/);
});

test('malformed HTTP gets a 400 problem document', LIMIT, async () => {
  const response = await send('GARBAGE\r\n\r\n');
  assert.match(response, /^HTTP\/1\.1 400 Bad Request\r\n/);
  assert.match(response, /application\/problem\+json/);
});

test('an unsupported method gets 405 with an Allow header', LIMIT, async () => {
  const patch = await call('PATCH', `${PATH}/1`);
  assertProblem(patch, 405);
  assert.equal(patch.headers.allow, 'DELETE, GET, HEAD, OPTIONS, PUT');
  const wrong = await call('PUT', PATH);
  assertProblem(wrong, 405);
  assert.equal(wrong.headers.allow, 'GET, HEAD, OPTIONS, POST');
  for (const method of ['PROPFIND', 'TRACE', 'LOCK']) assertProblem(await call(method, PATH), 405);
  const options = await call('OPTIONS', PATH);
  assert.deepEqual([options.status, options.headers.allow], [204, 'GET, HEAD, OPTIONS, POST']);
});

test(
  'a request with an unexpected query parameter gets an error that names the parameter, and changes no data',
  LIMIT,
  async () => {
    const { path } = await create({ address: 'without a query' });
    const added = await call('POST', `${PATH}?dry_run=1&x=2`, { body: { address: 'x' } });
    assertProblem(added, 400, ['dry_run', 'x']);
    for (const method of ['GET', 'DELETE', 'PUT'])
      assertProblem(await call(method, `${path}?version=1`), 400, ['version']);
    const { address } = (await call('GET', path)).json() as { address: string };
    assert.equal(address, 'without a query');
  },
);

const NOTHING = [
  '/',
  '/api',
  '/api/',
  '/api/property//',
  '/API/property',
  '/api/property/1/x',
  '/metrics',
  '/.env',
  '//api/property',
];
const NO_IDS = [
  '0',
  '-1',
  '01',
  '1.5',
  'abc',
  '9007199254740993',
  '99999999999999999999',
  '%31%00',
  '%E0%A4%A',
  '1%20',
  '__proto__',
];

test('unknown paths and invalid ids get 404', LIMIT, async () => {
  for (const path of [...NOTHING, ...NO_IDS.map((id) => `${PATH}/${id}`)])
    assertProblem(await call('GET', path), 404);
});

const METRICS = [
  'holdfast_http_request_seconds_bucket',
  'holdfast_write_held_seconds_count',
  'holdfast_failovers_seen_total 0',
  'holdfast_primary_epoch 1',
  'holdfast_cache_hits_total',
  'holdfast_cache_redis_usable',
  'nodejs_eventloop_lag_seconds',
];

test(
  'serves the liveness and readiness probes, and metrics on a separate port',
  LIMIT,
  async () => {
    for (const path of ['/healthz', '/readyz']) assert.equal((await call('GET', path)).status, 200);
    const metrics = await web.metrics();
    for (const name of METRICS) assert.ok(metrics.includes(name), name);
    assert.equal((await fetch(web.metricsUrl.replace('/metrics', '/'))).status, 404);
  },
);

test(
  'the service logs a request with its X-Request-Id, and logs no passwords or other secrets',
  LIMIT,
  async () => {
    const id = String((await call('GET', `${PATH}?limit=1`)).headers['x-request-id']);
    assert.match(id, /^[0-9a-f-]{36}$/);
    const linesOf = (): string[] =>
      web
        .log()
        .split('\n')
        .filter((line) => line.includes(id));
    await waitFor('the request in the log', () => linesOf().length > 0);
    const lines = linesOf().map((line) => JSON.parse(line) as Record<string, unknown>);
    assert.deepEqual(
      lines.map(({ name, method, path, status, msg }) => [name, method, path, status, msg]),
      [['web-0', 'GET', PATH, 200, 'Request completed']],
    );
    const all = [stack.mysql, stack.redis].flatMap(({ passwords }) => Object.values(passwords));
    for (const secret of [...all, 'a secret for tests only'])
      assert.ok(!web.log().includes(secret));
  },
);
