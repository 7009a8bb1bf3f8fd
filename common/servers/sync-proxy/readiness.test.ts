import assert from 'node:assert/strict';
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { readReadiness } from './readiness.ts';

const directory = temporaryDirectory('holdfast-readiness-');

function recorded(text: string, ageS = 0): string {
  const file = join(directory, 'state');
  writeFileSync(file, text);
  const time = Date.now() / 1000 - ageS;
  utimesSync(file, time, time);
  return readReadiness(file);
}

test('returns the first line, without the rest of a longer, earlier result', () => {
  assert.equal(recorded('ready\nnnected to a primary\n'), 'ready');
  assert.equal(recorded('closed\n'), 'closed');
});

test('a stale result is not ready, even after the clock was set back', () => {
  assert.match(recorded('ready\n', 16), /^no response from mysqld/);
  assert.match(recorded('ready\n', -3600), /^no response from mysqld/);
});

test('a missing result is not ready', () => {
  assert.match(readReadiness(join(directory, 'missing')), /^readiness is unknown: ENOENT/);
});
