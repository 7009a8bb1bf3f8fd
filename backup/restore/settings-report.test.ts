import assert from 'node:assert/strict';
import { test } from 'node:test';
import { comparable, withRecord } from './installation-settings.ts';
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

test('prints the settings of the recovery point that this platform has, as YAML', () => {
  assert.deepEqual(settingsReport(catalog, 19, { logLevel: 'debug' }, 'local').slice(2), [
    'mysql:',
    '  config:',
    '    sql_mode: ""',
    '    validate_password.length: 9',
    '',
    'Set here, but not in the backup: logLevel.',
  ]);
  assert.match(settingsReport(catalog, 19, {}, 'kubernetes').join('\n'), /size: 9Gi/);
  assert.deepEqual(settingsReport(catalog, 20, {}, 'local'), [
    "The settings are the same as the backup's.",
  ]);
  assert.match(settingsReport({}, 20, {}, 'local').join(), /no record of its settings/);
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
