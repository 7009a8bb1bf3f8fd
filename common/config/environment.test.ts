import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../testing/harness/directory.ts';
import { ConfigError, environment, integer, oneOf, port, readConfig, text } from './environment.ts';

const SETTINGS = {
  port: { variable: 'PORT', parse: port, meaning: 'where to listen', fallback: 8000 },
  level: { variable: 'LOG_LEVEL', parse: oneOf(['info', 'debug']), meaning: 'how much to log' },
  password: {
    variable: 'PASSWORD',
    parse: (value: string) => integer({ min: 0, max: 9 })(value),
    meaning: 'the secret',
    secret: true,
  },
  name: { variable: 'NAME', parse: text, meaning: 'a name', fallback: 'web-0' },
} as const;

test('a setting gets its default if the value is missing, but not if the value is 0', () => {
  assert.deepEqual(readConfig(SETTINGS, { LOG_LEVEL: 'debug', PASSWORD: '0' }), {
    port: 8000,
    level: 'debug',
    password: 0,
    name: 'web-0',
  });
});

test('reports every invalid setting without revealing secrets', () => {
  assert.throws(
    () => readConfig(SETTINGS, { PORT: '70000', PASSWORD: 'hunter2' }),
    (error: unknown) => {
      assert.ok(error instanceof ConfigError);
      assert.equal(error.problems.length, 3);
      assert.match(
        error.message,
        /PORT: "70000" is not valid: expected a whole number from 1 to 65535/,
      );
      assert.match(error.message, /LOG_LEVEL is not set/);
      assert.doesNotMatch(error.message, /hunter2/);
      return true;
    },
  );
});

test('environment variables override the .env file', () => {
  const directory = temporaryDirectory('holdfast-config-');
  const file = join(directory, '.env');
  writeFileSync(file, 'HOLDFAST_TEST_ONLY=7\nPATH=nowhere\n');
  const { HOLDFAST_TEST_ONLY: own, PATH: path } = environment(file);
  assert.deepEqual([own, path], ['7', process.env['PATH']]);
  assert.equal(environment(join(directory, 'none'))['HOLDFAST_TEST_ONLY'], undefined);
  assert.throws(() => environment(directory), {
    name: 'ConfigError',
    message: `Invalid configuration:\n  ${directory} cannot be read: EISDIR: illegal operation on a directory, read; fix or remove it.`,
  });
});
