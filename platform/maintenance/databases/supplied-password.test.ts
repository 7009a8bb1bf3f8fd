import assert from 'node:assert/strict';
import { test } from 'node:test';
import { passwordIn } from './supplied-password.ts';

const metadata = { name: 'db' };
const read = (value: string | Buffer): string =>
  passwordIn({ metadata, data: { password: Buffer.from(value).toString('base64') } }, 'db', 'ns');

test('a supplied password loses its byte order mark and trailing line breaks, and nothing else', () => {
  assert.equal(read('x\n'), 'x');
  assert.equal(read('x\r\n'), 'x');
  assert.equal(read('\uFEFFx\r\n'), 'x');
  assert.equal(read(` '"\\@%41ä密 `), ` '"\\@%41ä密 `);
});

test('a missing Secret or key is an error with a remedy', () => {
  assert.throws(() => passwordIn(undefined, 'db', 'ns'), /kubectl -n ns create secret generic db/);
  assert.throws(() => passwordIn({ metadata }, 'db', 'ns'), /has no key "password"/);
});

test('an empty or invalid password is refused without being quoted', () => {
  for (const value of ['', '\n']) assert.throws(() => read(value), /is empty/);
  for (const value of ['a\nb', 'a\0', 'ä'.repeat(101), Buffer.from([0xe4])])
    assert.throws(() => read(value), {
      message:
        'Cannot read the password from the Secret db: its key "password" is not valid. Set one line of UTF-8 text, of at most 200 bytes.',
    });
});
