import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeenCookie, isKnown, quoteEtag, readPreconditions } from './headers.ts';

const HEX = 'AB'.repeat(16);
const OURS = '"abababababababababababababababab"';

test('quoteEtag puts an ETag in quotes, and If-None-Match matches that ETag in both its strong and its weak form', () => {
  assert.equal(quoteEtag(HEX), OURS);
  for (const header of [OURS, `"x", W/${OURS}`, ' * '])
    assert.equal(isKnown(header, OURS), true, header);
  for (const header of [OURS.toUpperCase(), '"x"', ''])
    assert.equal(isKnown(header, OURS), false, header);
});

const preconditions = (ifMatch?: string, ifNoneMatch?: string): unknown => {
  const read = readPreconditions({ 'if-match': ifMatch, 'if-none-match': ifNoneMatch });
  return [read.ifMatch, read.ifNoneMatch];
};

test('a weak or unrecognized ETag in If-Match is accepted as a precondition, but never matches', () => {
  assert.deepEqual(preconditions(), [undefined, undefined]);
  assert.deepEqual(preconditions('*'), ['*', undefined]);
  assert.deepEqual(preconditions(`"a,b", ${OURS}`), [[HEX], undefined]);
  assert.deepEqual(preconditions(`W/${OURS}`, `W/${OURS}`), [[], [HEX]]);
  assert.deepEqual(preconditions(', "",,W/"x" ,', ' * '), [[], '*']);
});

const NONE = [
  '',
  ' ',
  ',',
  'nonsense',
  HEX.toLowerCase(),
  '"a',
  'a"',
  '"a" "b"',
  '*, "a"',
  'W/',
  'w/"a"',
  'x"a"',
];

test('rejects a malformed If-Match or If-None-Match with 400', () => {
  const refusal = (name: string) => ({
    name: 'Problem',
    status: 400,
    message: `${name} must be * or a comma-separated list of quoted ETags`,
  });
  for (const text of NONE) {
    assert.throws(() => preconditions(text), refusal('If-Match'), text);
    assert.throws(() => preconditions(undefined, text), refusal('If-None-Match'), text);
  }
});

test('the read-your-writes cookie round-trips, and a forged cookie is ignored', () => {
  const cookie = new SeenCookie('a secret for tests only');
  const other = new SeenCookie('another secret for tests');
  const position = { epoch: 3, serverUuid: '8e1fafa9-e689-11f1-9259-02fc00000001', n: 42 };
  const [pair = '', ...attributes] = cookie.write(position).split('; ');
  assert.match(pair, /^holdfast_seen=3\.42\.8e1fafa9-e689-11f1-9259-02fc00000001\.[\w-]{22}$/);
  assert.deepEqual(attributes, ['Path=/', 'Max-Age=10', 'HttpOnly', 'SameSite=Lax']);
  assert.deepEqual(cookie.read(`a=b; ${pair}; c=d`), position);
  const forged = [
    pair.replace('.42.', '.43.'),
    pair.slice(0, -1),
    `${pair}x`,
    'holdfast_seen=',
    'holdfast_seen',
    other.write(position),
    undefined,
  ];
  for (const text of forged) assert.equal(cookie.read(text), undefined, text);
});
