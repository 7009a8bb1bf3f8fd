import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { loadLocalConfig } from './config.ts';
import { overrideWarnings } from './overrides.ts';

const EARLIER = ['gateway.warmingPercent=0', 'mysql.slowQueryMs=500'];

function warningsFor(percent, set = []) {
  const directory = temporaryDirectory('holdfast-overrides-');
  const yaml = `platforms: [local]\ngateway: {warmingPercent: ${percent}}`;
  writeFileSync(join(directory, 'holdfast.yaml'), yaml);
  return overrideWarnings(loadLocalConfig({ directory, env: {}, set: [...EARLIER, ...set] }), set);
}

test('names a value in the file that an earlier --set hides', () => {
  const [warning, ...others] = warningsFor(40);
  assert.match(warning, /^An earlier --set overrides gateway\.warmingPercent in \S*holdfast\.yaml/);
  assert.deepEqual(others, []);
});

test('does not warn of an equal value, or of an option of the same command', () => {
  assert.deepEqual(warningsFor(0), []);
  assert.deepEqual(warningsFor(40, ['gateway.warmingPercent=10']), []);
});

test('names an invalid value that an earlier --set hides', () => {
  assert.match(warningsFor(150).join(), /only with earlier --set options[^]*warmingPercent/);
});
