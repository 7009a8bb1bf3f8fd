import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BEHAVIOR, IRRELEVANT, LIMITS, MINOR } from '../../../../common/mysql/known-variables.ts';
import { differencesOf } from './differences.ts';

const CASES: readonly (readonly [name: string, there: string, here: string, kind?: string])[] = [
  ['block_encryption_mode', 'aes-256-cbc', 'aes-128-ecb', 'behavior'],
  ['a_future_variable', '1', '2', 'fixed'],
  ['completion_type', 'CHAIN', 'NO_CHAIN', 'fixed'],
  ['sql_mode', 'NO_BACKSLASH_ESCAPES', '', 'fixed'],
  ['report_password', 'secret', ''],
  ['collation_server', 'utf8_bin', 'utf8mb3_bin'],
  ['optimizer_switch', 'mrr=on', 'mrr=on,newer=on'],
  ['max_connections', '151', '1400'],
  ['max_connections', '5000', '1400', 'minor'],
  ['sort_buffer_size', '16777216', '262144', 'behavior'],
  ['join_buffer_size', '16777216', '262144'],
  ['max_execution_time', '100', '0', 'restriction'],
  ['default_password_lifetime', '90', '0', 'restriction'],
  ['init_connect', "SET NAMES utf8mb4; SET sql_mode = 'ANSI,TRADITIONAL', @a = 1", '', 'behavior'],
  ['init_connect', 'SET NAMES latin1', '', 'behavior'],
  ['init_connect', 'SET NAMES utf8mb4, sql_log_bin = 0', '', 'fixed'],
  ['init_connect', "SET @key = 'secret'", '', 'fixed'],
  ['init_connect', 'CALL audit.log_in()', '', 'fixed'],
];

test('proposes only values that are safe on a member, and reports unknown variables', () => {
  for (const [name, there, here, kind] of CASES)
    assert.equal(
      differencesOf({ [name]: there }, { [name]: here })[0]?.kind,
      kind,
      `${name} = ${there}`,
    );
});

test('no wildcard hides a variable that matters', () => {
  assert.deepEqual(
    [...BEHAVIOR, ...MINOR, ...LIMITS].filter((name) => IRRELEVANT.test(name)),
    [],
  );
});
