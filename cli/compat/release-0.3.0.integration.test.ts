import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { createConnection } from 'mysql2/promise';
import { programPath } from '../../common/paths.ts';
import { run } from '../../common/system/run.ts';
import { value } from '../../testing/harness/replication.ts';
import {
  checkOut,
  manifestsIn,
  missingFields,
  openWorkspace,
  query,
  requiring,
  succeed,
} from '../../testing/releases/release.ts';

const COMMIT = '033fbba';

const SETTINGS = `platforms: [local, kubernetes]
namespace: shop
databases: { shop: { user: writer } }
gateway: { holdSeconds: 50, clients: { namespaces: [storefront] } }
mysql: { slowQueryMs: 500, config: { max_connections: 321 } }
`;

/** A user's script. It runs unchanged with both releases. */
const SCRIPT = `set -e
holdfast() { "$NODE" "$MAIN" "$@"; }
holdfast database create blog --json --data "$DATA" > "$OUT-create.json"
holdfast database url shop --json --data "$DATA" > "$OUT-url.json"
holdfast database list --json --data "$DATA" > "$OUT-list.json"
holdfast backup --data "$DATA"
holdfast backup list --json --data "$DATA" > "$OUT-backups.json"
holdfast status --json --data "$DATA" > "$OUT-status.json"
holdfast mysql --data "$DATA" -Ne 'SELECT @@max_connections' > "$OUT-mysql.txt"
holdfast synth --out "$DATA-manifests"
`;

/**
 * Selects `my_row_id`, which 0.3.0 added to each table without a primary key, to check that the
 * column survives the upgrade.
 */
const VISITS = "SELECT GROUP_CONCAT(my_row_id, ' ', page ORDER BY my_row_id) FROM visit";
const HAS_TAGS = "SELECT @@gtid_executed REGEXP ':[a-z_]'";

test('works with a script, settings, data and backups of 0.3.0', requiring(COMMIT), async (t) => {
  const main = join(await checkOut(COMMIT), 'cli/main.ts');
  const { directory, env, start, stop, healthy, archived, post, rows } = await openWorkspace(t);
  const data = join(directory, 'data');
  const restored = join(directory, 'restored');
  Object.assign(env, { BACKUP_REPOSITORY: join(directory, 'backups'), INIT_CWD: directory });
  env['BACKUP_UPLOAD_SECONDS'] = '1';
  writeFileSync(join(directory, 'holdfast.yaml'), SETTINGS);
  const runScript = (cli: string, name: string): Promise<unknown> =>
    run(['sh', '-c', SCRIPT], {
      env: { ...env, NODE: process.execPath, MAIN: cli, DATA: data, OUT: join(directory, name) },
    });
  const output = (name: string): string => readFileSync(join(directory, name), 'utf8');

  await start(data, main);
  await healthy();
  const url = (await succeed(['database', 'url', 'shop', '--data', data], env, main)).stdout.trim();
  await query(url, 'CREATE TABLE visit (page TEXT)');
  await query(url, "INSERT INTO visit VALUES ('home')");
  assert.equal(await query(url, HAS_TAGS), 1);
  const created = await post('1 Größe Street');
  assert.equal(created.status, 201);
  const before = await rows();
  await runScript(main, 'old');
  // These changes follow the full backup, so only the archived binary log contains them.
  await query(url, "INSERT INTO visit VALUES ('cart')");
  await query(url, 'CREATE TABLE late SELECT page FROM visit');
  const write = () => query(url, 'DROP TABLE IF EXISTS absent');
  await archived(write);
  await stop();
  await succeed(['restore', '--data', restored, '--of', data], env);

  await start(data);
  await healthy();
  assert.deepEqual([await rows(), await post('1 Größe Street')], [before, created]);
  await runScript(programPath('cli/main.ts'), 'new');
  for (const name of ['create', 'url', 'list', 'backups', 'status'])
    assert.deepEqual(missingFields(output(`old-${name}.json`), output(`new-${name}.json`)), []);
  assert.equal(output('new-mysql.txt'), '321\n');
  for (const expected of ['namespace: shop', 'storefront', 'long_query_time = "0.5"'])
    assert.ok(manifestsIn(`${data}-manifests`).includes(expected), expected);
  {
    await using app = await createConnection({ uri: url, allowPublicKeyRetrieval: true });
    await app.query("INSERT INTO visit VALUES ('pay')");
    await succeed(['switchover', '--data', data], env);
    await app.query("INSERT INTO visit VALUES ('done')");
    assert.equal(await value(app, VISITS), '1 home,2 cart,3 pay,4 done');
  }

  env['BACKUP_REPOSITORY'] = '';
  await start(restored);
  await healthy();
  assert.deepEqual(await rows(), before);
  await query(url, "INSERT INTO visit VALUES ('back')");
  assert.equal(await query(url, VISITS), '1 home,2 cart,3 back');
  assert.equal(await query(url, 'SELECT SUM(my_row_id) FROM late'), '3');
});
