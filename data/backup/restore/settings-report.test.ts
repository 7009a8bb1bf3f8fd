import assert from 'node:assert/strict';
import { test } from 'node:test';
import { comparable, settingsAt, withRecord } from './installation-settings.ts';
import { settingsReport } from './settings-report.ts';

const first = comparable({
  'mysql.config': { sql_mode: '', 'validate_password.length': 9 },
  'mysql.storage.size': '9Gi',
  'backup.repository': 's3:https://store.example/a',
});
const catalog = {
  copies: [],
  installation: [
    { at: 10, values: first },
    { at: 20, values: {} },
  ],
};

const restoredAt = (at: number, options = {}) => ({ settings: settingsAt(catalog, at), options });

test('prints the settings of the recovery point that this platform has, as YAML', () => {
  assert.deepEqual(settingsReport(restoredAt(19), { logLevel: 'debug' }, 'local').slice(2), [
    'mysql:',
    '  config:',
    '    sql_mode: ""',
    '    validate_password.length: 9',
    '',
    'Set here, but not in the backup: logLevel.',
  ]);
  assert.match(settingsReport(restoredAt(19), {}, 'kubernetes').join('\n'), /size: 9Gi/);
  assert.deepEqual(settingsReport(restoredAt(20), {}, 'local'), [
    "The settings are the same as the backup's.",
  ]);
  const unrecorded = { settings: settingsAt({ installation: [] }, 20), options: {} };
  assert.match(settingsReport(unrecorded, {}, 'local').join(), /no record of its settings/);
});

test('an option of the backup is reported as applied, unless the user sets another value', () => {
  const linesWith = (present) =>
    settingsReport(restoredAt(19, { sql_mode: '' }), present, 'local').filter((line) =>
      line.includes('sql_mode'),
    );
  assert.deepEqual(linesWith({}), ['  sql_mode = ""']);
  assert.deepEqual(linesWith({ 'mysql.config.sql_mode': 'ANSI' }), ['    sql_mode: ""']);
});

test('records only changes, and drops the records before the oldest backup', () => {
  const times = (takenAt, values) =>
    withRecord({ ...catalog, copies: [{ takenAt }] }, values, 30).map(({ at }) => at);
  assert.deepEqual(
    [times(15, {}), times(15, first), times(25, first)],
    [
      [10, 20],
      [10, 20, 30],
      [20, 30],
    ],
  );
});
