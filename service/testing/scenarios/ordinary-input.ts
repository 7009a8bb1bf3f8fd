import assert from 'node:assert/strict';
import { before, test } from 'node:test';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { API_PATH as PATH } from '../../../common/names.ts';
import { type ApiResponse, type Ask, ask, statusesOf } from '../http.ts';
import { count, stack, webs } from '../shared-stack.ts';

const LIMIT = { timeout: 60_000 };
const [web] = webs;
let edge = '';
before(async () => {
  edge = await stack.startEdge(webs);
});
const BODY = '{"address":"Café – 5 €"}';

const post = (
  body: string | Buffer,
  headers: Ask['headers'] = {},
  url = edge,
): Promise<ApiResponse> => ask(url, PATH, { method: 'POST', body, headers });
const fieldOf = (response: ApiResponse, name: string): unknown =>
  (response.json() as Readonly<Record<string, unknown>>)[name];
const outcome = (response: ApiResponse): unknown => [response.status, fieldOf(response, 'code')];

test(
  'the API accepts JSON that has a byte order mark, is UTF-16, or is declared as Windows-1252',
  LIMIT,
  async () => {
    const utf16 = (text: string): Buffer => Buffer.from(text, 'utf16le');
    const marked = `\uFEFF${BODY}\r\n`;
    const bodies = [marked, utf16(marked), utf16(marked).swap16()];
    for (const body of bodies) assert.equal(fieldOf(await post(body), 'address'), 'Café – 5 €');
    for (const [charset, body] of [
      ['utf-16le', utf16(BODY)],
      ['UTF-16BE', utf16(BODY).swap16()],
    ] as const) {
      const headers = { 'content-type': `application/json; charset=${charset}` };
      assert.equal(fieldOf(await post(body, headers), 'address'), 'Café – 5 €');
      assert.deepEqual(outcome(await post(body)), [400, 'INVALID_ENCODING']);
    }
    const windows = Buffer.from('{"address":"Caf\xe9 \x96 5 \x80"}', 'latin1');
    const declared = { 'content-type': 'application/json; charset=ISO-8859-1' };
    assert.equal(fieldOf(await post(windows, declared), 'address'), 'Café – 5 €');
    assert.deepEqual(outcome(await post(windows)), [400, 'INVALID_ENCODING']);
  },
);

test(
  'the response to malformed JSON describes the syntax error and its position',
  LIMIT,
  async () => {
    const errors = {
      '{"address":"x",}': 'trailing comma before "}" at position 15 (line 1, column 16)',
      '{\n"address": None}': 'unexpected character "N" at position 13 (line 2, column 12)',
      '{"address":"x"': 'unexpected end of input at position 14 (line 1, column 15)',
      '{"address":': 'unexpected end of input at position 11 (line 1, column 12)',
      'address=x': 'unexpected character "a" at position 0 (line 1, column 1)',
    };
    for (const [body, error] of Object.entries(errors)) {
      const response = await post(body);
      assert.deepEqual(outcome(response), [400, 'INVALID_JSON']);
      assert.equal(fieldOf(response, 'detail'), `The body is not valid JSON: ${error}`);
    }
    const twice = await post('{"address":"{\\"a\\":","price":1,"price":2}');
    assert.deepEqual([twice.status, fieldOf(twice, 'detail')], [422, 'price must occur only once']);
  },
);

test(
  'the API accepts JSON sent with the default Content-Type of curl or fetch(), unless the request is cross-origin',
  LIMIT,
  async () => {
    for (const type of ['application/json; utf-8', 'Application/JSON;', 'application/ld+json'])
      assert.equal((await post(BODY, { 'content-type': type })).status, 201, type);
    const same = [
      {},
      { origin: edge },
      { origin: 'https://a.test', 'sec-fetch-site': 'same-origin' },
    ];
    const other = [
      { origin: 'http://127.0.0.1:1' },
      { origin: 'null' },
      { 'sec-fetch-site': 'same-site' },
    ];
    for (const type of ['', 'text/plain;charset=UTF-8', 'application/x-www-form-urlencoded']) {
      for (const headers of same)
        assert.equal((await post(BODY, { 'content-type': type, ...headers })).status, 201, type);
      for (const headers of other) {
        const response = await post('{"address":"forged"}', { 'content-type': type, ...headers });
        assert.deepEqual(outcome(response), [415, 'CROSS_ORIGIN_REQUEST']);
      }
    }
    assert.equal(await count('forged'), 0);
  },
);

test('responses match the OpenAPI schemas', LIMIT, async () => {
  const { components } = (await ask(edge, '/api/openapi.json')).json() as {
    readonly components: { readonly schemas: { Property: object; Problem: object } };
  };
  // Ajv fails on an unknown `format`, so any format added to the OpenAPI schemas must be listed
  // here.
  const ajv = new Ajv2020({ allowUnionTypes: true, formats: { 'date-time': /T.*\+00:00$/ } });
  const sent = '{"address":"x","link":"https://e.example/ä","bedrooms":"3","sold_time":"2016-5-7"}';
  assert.ok(ajv.validate(components.schemas.Property, (await post(sent)).json()), ajv.errorsText());
  for (const response of [await post('{}'), await ask(edge, PATH, { method: 'TRACE' })])
    assert.ok(ajv.validate(components.schemas.Problem, response.json()), ajv.errorsText());
});

for (const [name, urlOf] of Object.entries({ nginx: () => edge, Koa: () => web.url })) {
  test(`${name} enforces the limits for body, URL and headers`, LIMIT, async () => {
    const url = urlOf();
    assert.equal((await post('{"address":"x"}'.padEnd(102_400), {}, url)).status, 201);
    const large = await post('{"address":"x"}'.padEnd(102_401), {}, url);
    assert.deepEqual(outcome(large), [413, 'BODY_TOO_LARGE']);

    const line = (bytes: number): Promise<ApiResponse> =>
      ask(url, '/api/'.padEnd(bytes - 'GET  HTTP/1.1\r\n'.length, 'x'));
    assert.deepEqual(outcome(await line(8192)), [404, 'NOT_FOUND']);
    assert.deepEqual(outcome(await line(8193)), [414, 'URL_TOO_LONG']);

    const a = 'a'.repeat(8000);
    const b = 'b'.repeat(8000);
    const c = 'c'.repeat(400);
    assert.equal((await ask(url, PATH, { headers: { a, b } })).status, 200);
    const tooMany = await ask(url, PATH, { headers: { a, b, c } });
    assert.deepEqual(outcome(tooMany), [431, 'HEADERS_TOO_LARGE']);
  });

  test(
    `error responses through ${name} stay small, however large the invalid input is`,
    LIMIT,
    async () => {
      const url = urlOf();
      const numbers = Array.from({ length: 900 }, (_, index) => index + 1);
      const long = `${PATH}/${'1'.repeat(4000)}`;
      const fields = Object.fromEntries(numbers.map((n) => [`${n}`.padEnd(100, 'x'), 1]));
      const responses = [
        await ask(url, `${long}?${numbers.join('&')}`),
        await ask(url, long),
        await post(JSON.stringify(fields), {}, url),
        await post(JSON.stringify({ ['ä'.repeat(50_000)]: 1 }), {}, url),
      ];
      assert.deepEqual(statusesOf(responses), [400, 404, 422, 422]);
      for (const { body } of responses) assert.ok(body.length < 5000, `${body.length} characters`);
    },
  );

  test(`${name} responds to GET /api with a 404 problem document`, LIMIT, async () => {
    assert.deepEqual(outcome(await ask(urlOf(), '/api')), [404, 'NOT_FOUND']);
  });
}

test('nginx rejects a header line over 8 KiB with 431', LIMIT, async () => {
  const line = (bytes: number): Promise<ApiResponse> =>
    ask(edge, PATH, { headers: { a: 'x'.repeat(bytes - 'a: \r\n'.length) } });
  assert.equal((await line(8192)).status, 200);
  assert.deepEqual(outcome(await line(8193)), [431, 'HEADERS_TOO_LARGE']);
});
