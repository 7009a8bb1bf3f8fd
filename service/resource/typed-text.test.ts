import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resource } from '../property/fields-and-order.ts';
import { day } from './field-types.ts';

type Name = 'bedrooms' | 'price' | 'sold_time' | 'link';

const stored = (name: Name, text: string): unknown =>
  resource.validate({ address: 'x', [name]: text })[name];

function assertRefused(name: Name, texts: readonly string[], message: RegExp): void {
  for (const text of texts) assert.throws(() => stored(name, text), { status: 422, message }, text);
}

test('a numeric field accepts strings with common decimal and thousands separators', () => {
  for (const text of ['3', ' 3 ', '+3', '03', '3.0', '3,00'])
    assert.equal(stored('bedrooms', text), 3, text);
  for (const text of ['1234.5', '1234,50', '1,234.50', '1.234,5', '1\u00a0234,50', "1'234.500"])
    assert.equal(stored('price', text), 1234.5, text);
  for (const text of ['1,200,000', '1.200.000', '1 200 000', '1200000'])
    assert.equal(stored('price', text), 1_200_000, text);
  assert.deepEqual(
    ['0', '0.500', '.5', ' '].map((text) => stored('price', text)),
    [0, 0.5, 0.5, null],
  );
});

test('a numeric field rejects malformed text, and ambiguous text such as 1,234', () => {
  for (const name of ['bedrooms', 'price'] as const) {
    assertRefused(name, ['1.234', '1,234'], /is ambiguous: "1.234" could mean 1234 or 1\.234/);
    assertRefused(name, ['3.000'], /could mean 3000 or 3\./);
    const texts = [
      '-1',
      '+',
      '1e3',
      '0x10',
      '$5',
      '1,23,4',
      '1.234.5',
      '1 2',
      '1.00000000000000000001',
    ];
    assertRefused(name, texts, /must be/);
  }
  assertRefused('bedrooms', ['3.5', '4294967296'], /must be an integer/);
});

test('parses common date and time formats, in UTC unless they have an offset', () => {
  const texts = [' 2016/5/17 ', '17-May-2016', 'May 17, 2016', '2016-05-17 10:00:00.123 +1000'];
  for (const text of texts) assert.equal(stored('sold_time', text), '2016-05-17 00:00:00', text);
});

test('a time field rejects invalid dates, and ambiguous dates such as 01/02/2024', () => {
  assertRefused(
    'sold_time',
    ['01/02/2024', '1.2.2024 10:00'],
    /order of day and month is ambiguous/,
  );
  const texts = ['2016-02-30', '2016-05-171', '10:00', '17 Foo 2016', '1463443200'];
  assertRefused('sold_time', texts, /is not a valid date or time/);
});

test('a day field accepts common date formats, but rejects a time of day', () => {
  const { fromText, accepts } = day('');
  assert.equal(fromText?.('7 May 2016'), '2016-05-07');
  assert.equal(accepts(fromText?.('2016-05-07 10:00')), false);
});

test('a URL field accepts non-ASCII characters, but rejects control characters', () => {
  assert.equal(stored('link', ' https://e.example/ä?a[]=1\n'), 'https://e.example/ä?a[]=1');
  const controls = ['\u0000', '\u001b', '\u007f', '\u009b', '\u202e', '\t'];
  assertRefused(
    'link',
    controls.map((one) => `https://e.example/${one}x`),
    /control characters/,
  );
});
