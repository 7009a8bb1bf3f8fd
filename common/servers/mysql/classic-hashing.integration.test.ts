import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { waitFor } from '../../../drills/harness/wait.ts';
import { temporaryDirectory } from '../../../testing/harness/directory.ts';
import { startPlainServer } from '../../../testing/harness/stock-server.ts';
import { INSTALL_CLASSIC_HASHING } from './classic-hashing.ts';

test('a server that lacks the component starts, even if its data lists the component', async () => {
  const file = join(temporaryDirectory('holdfast-init-'), 'init.sql');
  const install = INSTALL_CLASSIC_HASHING.replaceAll('classic_hashing', 'missing');
  writeFileSync(file, `SET sql_log_bin = 0;\n${install}\nSET GLOBAL max_connections = 77;\n`);
  await using server = await startPlainServer({ series: 'any', config: `init_file = ${file}` });
  const lastSetting = 'SELECT @@max_connections AS n';
  assert.deepEqual(await server.sql(lastSetting), [{ n: 77 }]);

  await server.sql(
    "INSERT INTO mysql.component VALUES (1, 1, 'file://component_missing'); SHUTDOWN",
  );
  await waitFor('the shutdown', () => !server.process.running);
  await server.start();
  assert.deepEqual(await server.sql(lastSetting), [{ n: 77 }]);
});
