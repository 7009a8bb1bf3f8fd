import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { settingsFrom } from '../common/config/settings.ts';
import { INSTALL_CLASSIC_HASHING } from '../common/servers/mysql/classic-hashing.ts';
import { defaultZoneStatements } from '../common/servers/mysql/time-zones/default-time-zone.ts';
import { mysqlFiles } from './components/mysql.ts';

test("a pod's shell passes the statements of the init file unchanged", () => {
  const zone = defaultZoneStatements({ default_time_zone: 'Europe/Berlin' });
  const script = `password() { echo secret; }\n${mysqlFiles(settingsFrom([]))['accounts.sh']}\naccounts`;
  const env = { ...process.env, MYSQL_DEFAULT_ZONE_SQL: zone };
  const sql = execFileSync('sh', ['-c', script], { env, encoding: 'utf8' });
  assert.ok(sql.includes(`\n${zone}\n`));
  assert.ok(sql.includes(`\n${INSTALL_CLASSIC_HASHING}\n`));
});
