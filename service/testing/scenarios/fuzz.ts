import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { resource } from '../../property/fields-and-order.ts';
import { ask } from '../http.ts';
import { webs } from '../shared-stack.ts';

// A fixed seed keeps the generated cases reproducible.
fc.configureGlobal({ seed: 20_160_507 });

const LIMIT = { timeout: 120_000 };
const [web] = webs;

/** Delay before the client closes a possibly incomplete request, which the server would wait on. */
const PATIENCE_MS = 150;
const CLOSED = ['ECONNRESET', 'EPIPE'];

/** Sends raw bytes, and returns everything received until the connection closes. */
const send = (sent: Buffer, isWhole: boolean): Promise<string> =>
  new Promise((resolve, reject) => {
    const socket = connect(web.port, '127.0.0.1');
    let text = '';
    const impatience = isWhole ? undefined : setTimeout(() => socket.end(), PATIENCE_MS);
    socket.setTimeout(20_000, () =>
      socket.destroy(new Error('no response and no end within 20 s')),
    );
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
    });
    socket.on('error', (error: NodeJS.ErrnoException) => {
      if (CLOSED.includes(error.code ?? '')) resolve(text);
      else reject(error);
    });
    socket.on('close', () => {
      clearTimeout(impatience);
      resolve(text);
    });
    socket.write(sent);
  });

interface Raw {
  readonly method: string;
  readonly target: string;
  readonly headers: readonly (readonly [string, string])[];
  readonly body: Buffer;
}

function toBytes({ method, target, headers, body }: Raw): Buffer {
  const fixed = [
    ['Host', 'x'],
    ['Connection', 'close'],
  ];
  const lines = [...fixed, ...headers].map(([name, value]) => `${name}: ${value}\r\n`).join('');
  const head = Buffer.from(`${method} ${target} HTTP/1.1\r\n${lines}\r\n`, 'latin1');
  return Buffer.concat([head, body]);
}

/** Whether the request is certainly complete. Fuzzed length headers may announce more data. */
const isWhole = ({ headers, body }: Raw): boolean =>
  headers.every(
    ([name, value]) =>
      name !== 'Transfer-Encoding' && (name !== 'Content-Length' || value === String(body.length)),
  );

/**
 * Asserts that the status is below 500, and that errors are problem documents. Only an incomplete
 * request may get no response.
 */
function assertSane(received: string, raw: Raw): void {
  const response = received.replace(/^HTTP\/1\.1 100 Continue\r\n\r\n/, '');
  const shown = JSON.stringify({ ...raw, body: raw.body.toString('latin1').slice(0, 500) });
  if (response === '' && !isWhole(raw)) return;
  const status = Number(/^HTTP\/1\.1 (\d{3}) /.exec(response)?.[1]);
  assert.ok(status >= 200 && status < 500, `${response.slice(0, 300)} for ${shown}`);
  if (status >= 400)
    assert.match(response, /\r\ncontent-type: application\/problem\+json\r\n/i, shown);
}

const byte = fc.integer({ min: 0, max: 255 }).map((code) => String.fromCodePoint(code));
const bytes = fc.string({ unit: byte, maxLength: 40 });
/** Random bytes without line breaks, so that they stay within one header or request line. */
const oneLine = bytes.map((text) => text.replaceAll(/[\r\n]/g, ''));
const encoded = fc.constantFrom(
  '%00',
  '%2F',
  '%2e%2e',
  '%',
  '%E0%A4%A',
  '%ff',
  '%F0%9F%8F%A0',
  '..',
  '//',
  '\\',
  ';',
  '+',
  '__proto__',
  'constructor',
  '1',
  '-1',
  '0',
  '1e9',
  '9'.repeat(400),
  'ＡＢ',
  "'",
  '"',
  ' OR 1=1',
);
const weird = fc.oneof(encoded, oneLine, fc.webSegment());
const path = fc.oneof(
  fc.constantFrom(
    '/api/property',
    '/api/property/1',
    '/api/openapi.json',
    '*',
    '',
    'http://x/api/property',
    '//x/api/property',
    '//%ff@a/#',
  ),
  fc.array(weird, { maxLength: 3 }).map((parts) => `/api/property/${parts.join('/')}`),
  weird,
);
const parameterName = fc.constantFrom(
  'start',
  'limit',
  'after',
  '__proto__',
  'toString',
  'start[]',
  'start[a]',
);
const parameter = fc.tuple(fc.oneof(parameterName, weird), weird).map((pair) => pair.join('='));
const target = fc
  .tuple(path, fc.array(parameter, { maxLength: 4 }))
  .map(([start, query]) => (query.length === 0 ? start : `${start}?${query.join('&')}`));
const method = fc.oneof(
  { weight: 9, arbitrary: fc.constantFrom('GET', 'POST', 'PUT', 'DELETE', 'HEAD') },
  {
    weight: 1,
    arbitrary: fc.constantFrom(
      'PATCH',
      'OPTIONS',
      'TRACE',
      'CONNECT',
      'PROPFIND',
      'M-SEARCH',
      'get',
      'BREW',
    ),
  },
);

const field = fc.constantFrom(
  ...Object.keys(resource.fields),
  'id',
  '__proto__',
  'constructor',
  '\\u0061ddress',
);
const literal = fc.oneof(
  fc.constantFrom(
    '1e400',
    '-0',
    '1e-400',
    '0.1e1',
    '123456789012345678901234567890',
    '"\\ud800"',
    '"\\u0000"',
    '"2016-05-07T00:00:00Z"',
    '"https://example.com"',
    'null',
    'true',
    '[]',
    '{}',
    '01',
    '.5',
    'NaN',
    '"x',
  ),
  fc.json(),
  bytes.map((text) => JSON.stringify(text)),
  fc.string({ unit: 'binary' }).map((text) => JSON.stringify(text)),
);
const objectText = fc
  .array(fc.tuple(field, literal), { maxLength: 8 })
  .map((pairs) => `{"address":"x"${pairs.map(([name, value]) => `,"${name}":${value}`).join('')}}`);
const opening = fc.constantFrom('[', '{"a":', '{"address":[');
const deep = fc
  .tuple(opening, fc.integer({ min: 1, max: 30_000 }))
  .map(([open, depth]) => open.repeat(Math.min(depth, Math.floor(100_000 / open.length))));
const body = fc.oneof(
  { weight: 6, arbitrary: objectText.map((text) => Buffer.from(text)) },
  { weight: 1, arbitrary: deep.map((text) => Buffer.from(text)) },
  { weight: 2, arbitrary: bytes.map((text) => Buffer.from(text, 'latin1')) },
);

const header = fc.tuple(
  fc.constantFrom(
    'Content-Type',
    'Content-Encoding',
    'Idempotency-Key',
    'If-Match',
    'If-None-Match',
    'Cookie',
    'X-Request-Id',
    'X-Waited',
    'Accept',
    'Expect',
    'Content-Length',
    'Transfer-Encoding',
    'Range',
    'X-HTTP-Method-Override',
  ),
  fc.oneof(
    oneLine,
    fc.constantFrom(
      'application/json',
      'application/json; charset=utf-16',
      'gzip',
      'chunked',
      '*',
      '"x"',
      'W/"y", *',
      'holdfast_seen=1.1.x.y',
      '-1',
      '1e9',
      '99999999999999999999',
      '0'.repeat(32),
      'bytes=0-1',
      '100-continue',
      'x'.repeat(20_000),
    ),
  ),
);
const extra = fc.array(header, { maxLength: 3 });
const raw = fc
  .record({ method, target, body, extra, isPlain: fc.boolean() })
  .map(({ extra: more, isPlain, ...rest }): Raw => {
    const given = isPlain ? [] : more;
    const names = new Set<string>(given.map(([name]) => name));
    const usual: readonly (readonly [string, string])[] = [
      ['Content-Type', 'application/json'],
      ['Content-Length', String(rest.body.length)],
    ];
    const hasLength = names.has('Transfer-Encoding');
    const added = usual.filter(
      ([name]) => !names.has(name) && !(name === 'Content-Length' && hasLength),
    );
    return { ...rest, headers: [...given, ...added] };
  });

test('fuzzed requests never get a 5xx, and every error is a problem document', LIMIT, async () => {
  const check = async (one: Raw): Promise<void> =>
    assertSane(await send(toBytes(one), isWhole(one)), one);
  await fc.assert(fc.property(raw, check), { numRuns: 1500 });
});

test('random bytes on a connection never cause a 5xx or a crash', LIMIT, async () => {
  const part = fc.oneof(
    bytes,
    fc.constantFrom(
      'GET / HTTP/1.1\r\n',
      'POST /api/property HTTP/1.1\r\nHost: localhost\r\n',
      'Transfer-Encoding: chunked\r\n',
      '\r\n\r\n',
      '0\r\n',
      'HTTP/9.9',
      'a'.repeat(9000),
    ),
  );
  const check = async (parts: readonly string[]): Promise<void> =>
    assert.doesNotMatch(await send(Buffer.from(parts.join(''), 'latin1'), false), /^HTTP\/1\.1 5/);
  await fc.assert(fc.property(fc.array(part, { maxLength: 6 }), check), { numRuns: 100 });
  assert.equal((await ask(web.url, '/healthz')).status, 200);
  assert.doesNotMatch(web.log(), /"level":"(?:error|fatal)"/);
});
