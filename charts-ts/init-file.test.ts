import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { settingsFrom } from '../common/config/settings.ts';
import { INSTALL_CLASSIC_HASHING } from '../common/servers/mysql/classic-hashing.ts';
import { defaultZoneStatements } from '../common/servers/mysql/time-zones/default-time-zone.ts';
import { temporaryDirectory } from '../testing/harness/directory.ts';
import { mysqlFiles } from './components/mysql.ts';

test("a pod's shell passes the statements of the init file unchanged", () => {
  const zone = defaultZoneStatements({ default_time_zone: 'Europe/Berlin' });
  const script = `password() { echo secret; }\n${mysqlFiles(settingsFrom([]))['accounts.sh']}\naccounts`;
  const env = { ...process.env, MYSQL_DEFAULT_ZONE_SQL: zone };
  const sql = execFileSync('sh', ['-c', script], { env, encoding: 'utf8' });
  assert.ok(sql.includes(`\n${zone}\n`));
  assert.ok(sql.includes(`\n${INSTALL_CLASSIC_HASHING}\n`));
});

test('only a pod with an exporter creates its account, and a restart keeps the password', () => {
  const script = `password() { echo secret; }\n${mysqlFiles(settingsFrom([]))['accounts.sh']}\naccounts`;
  const sqlWith = (env) =>
    execFileSync('sh', ['-c', script], { env: { ...process.env, ...env }, encoding: 'utf8' });
  const created = /^CREATE USER 'holdfast_monitor'@'127.0.0.1' IDENTIFIED BY '(.{32})' /m;
  assert.doesNotMatch(sqlWith({}), created);
  const file = join(temporaryDirectory('holdfast-exporter-'), 'password');
  const passwords = [1, 2].map(() => created.exec(sqlWith({ MONITOR_PASSWORD_FILE: file }))?.[1]);
  const stored = readFileSync(file, 'utf8').trim();
  assert.deepEqual(passwords, [stored, stored]);
});
