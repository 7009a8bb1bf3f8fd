import assert from 'node:assert/strict';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { dataPath, decimal, path, time, whole } from './arguments.ts';

const INVALID = { code: 'commander.invalidArgument' };

test('an invalid time is a usage error that names the cause', () => {
  assert.equal(time('2026-12-25 8:42+0100'), Date.UTC(2026, 11, 25, 7, 42));
  assert.throws(() => time('2026-02-30'), { ...INVALID, message: /day 30 is out of range/ });
});

test('accepts common number formats, and rejects ambiguous ones', () => {
  const count = whole(0, 10_000_000);
  const factor = decimal(0.1, 10_000);
  for (const text of ['1000000', '1,000,000', '1_000_000', '1 000 000', '1e6', ' +1000000.0\r'])
    assert.equal(count(text), 1_000_000, text);
  assert.equal(count('1,500'), 1500);
  for (const text of ['', ' ', '1.000', '1.5', '1,5', '10,00,000', '0x10', '5k', '-1', '1e8'])
    assert.throws(() => count(text), INVALID, text);
  for (const text of ['0.5', '.5', '0,5', '0,500']) assert.equal(factor(text), 0.5, text);
  assert.equal(factor('1.500'), 1.5);
  assert.throws(() => factor('1,500'), INVALID);
});

test('expands ~ and removes quotes in path arguments, and warns if a directory literally named ~ exists', (t) => {
  const here = temporaryDirectory('holdfast-paths-');
  Object.assign(process.env, { INIT_CWD: here, HOME: '/home/ada' });
  const write = t.mock.method(process.stderr, 'write', () => true);
  assert.equal(path('~'), '/home/ada');
  assert.equal(path('"~/my backups"'), '/home/ada/my backups');
  assert.equal(path("'a b'\r"), join(here, 'a b'));
  assert.equal(path('./~/a'), join(here, '~/a'));
  assert.equal(dataPath('~/data'), '/home/ada/data');
  assert.throws(() => path('""'), INVALID);
  assert.equal(write.mock.callCount(), 0);

  mkdirSync(join(here, '~/data'), { recursive: true });
  assert.equal(path('~/data'), '/home/ada/data');
  assert.match(String(write.mock.calls[0]?.arguments[0]), /^Warning: .*~\/data exists/);
  assert.equal(dataPath('~/data'), join(here, '~/data'));
});
