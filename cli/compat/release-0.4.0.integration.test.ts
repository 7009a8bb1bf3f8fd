import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCli } from '../../drills/harness/cli.ts';
import { connectAsRoot } from '../../drills/harness/stack.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { recordFile } from '../../platform/local/stack/file-store.ts';
import { untilState, value } from '../../testing/harness/replication.ts';
import { startPlainServer } from '../../testing/harness/stock-server.ts';
import { checkOut, openWorkspace, queryRestored, requiring, succeed } from '../../testing/releases/release.ts';

const COMMIT = 'a998e23a';

const SETTINGS = `platforms: [local]
mysql: { durability: received }
`;
const SOURCE = `CREATE DATABASE shop; CREATE TABLE shop.visit (id INT PRIMARY KEY, views INT);
  INSERT INTO shop.visit VALUES (1, 0);
  CREATE USER mover IDENTIFIED BY 'secret'; GRANT ALL ON *.* TO mover WITH GRANT OPTION`;
const VISITS = 'SELECT GROUP_CONCAT(id ORDER BY id) AS ids FROM shop.visit';

/**
 * Waits until both replicas have recorded the primary as their guarantor. With `mysql.durability:
 * received`, the guarantor is the member that has a replica's unsynced transactions on disk.
 * Release 0.4.0 stores the guarantor's name in SSL_CRL_PATH of the replication channel `epoch`.
 */
function untilGuarantorsStored(data: string): Promise<void> {
  const read = async (member: string): Promise<string> => {
    using root = await connectAsRoot(data, member);
    return await value(
      root,
      `SELECT IF(@@read_only, SSL_CRL_PATH, ?)
        FROM performance_schema.replication_connection_configuration WHERE CHANNEL_NAME = 'epoch'`,
      [member],
    );
  };
  const agree = async (): Promise<boolean> =>
    /^(mysql-\d),\1,\1$/.test(
      (await Promise.all(['mysql-0', 'mysql-1', 'mysql-2'].map(read))).join(),
    );
  return waitFor('the guarantors', agree, 60_000, 200);
}

test(
  "resumes a migration and a maintenance operation that release 0.4.0 started, and works with that release's data and backups",
  requiring(COMMIT),
  async (t) => {
    const main = join(await checkOut(COMMIT), 'cli/main.ts');
    const { directory, env, start, stop, healthy, archived } = await openWorkspace(t);
    const data = join(directory, 'data');
    Object.assign(env, {
      BACKUP_REPOSITORY: join(directory, 'backups'),
      BACKUP_UPLOAD_SECONDS: '1',
      HOLDFAST_DATABASE_ONLY: 'true',
      HOLDFAST_SOURCE_PASSWORD: 'secret',
      INIT_CWD: directory,
    });
    writeFileSync(join(directory, 'holdfast.yaml'), SETTINGS);
    const holdfast = async (...args: string[]) =>
      (await succeed(['--data', data, ...args], env)).stdout;
    const operation = async () => (await recordFile(data).read()).value ?? assert.fail();
    await using source = await startPlainServer();
    await source.sql(SOURCE);

    await start(data, main);
    await healthy();
    const url = `mysql://mover@127.0.0.1:${source.port}/shop`;
    await succeed(['--data', data, 'migrate', 'start', url], env, main);
    const write = () => source.sql('UPDATE shop.visit SET views = views + 1');
    await archived(write);
    await untilGuarantorsStored(data);
    {
      // Stop release 0.4.0 while a table lock blocks `migrate verify`, to leave an unfinished
      // operation for the current release.
      using root = await source.connect();
      await root.query('LOCK TABLES shop.visit WRITE');
      const { child } = startCli(['--data', data, 'migrate', 'verify'], env, main);
      await untilState(root, 'Waiting for table metadata lock').finally(() =>
        child.kill('SIGKILL'),
      );
      await stop();
    }
    assert.equal((await operation()).outcome, null);
    await source.sql('INSERT INTO shop.visit VALUES (2, 0)');

    const restored = join(directory, 'restored');
    await succeed(['restore', '--data', restored, '--of', data], env);
    assert.deepEqual(await queryRestored(restored, VISITS, t.signal), [{ ids: '1' }]);

    await start(data);
    await healthy();
    await waitFor(
      'the verification',
      async () => (await operation()).outcome !== null,
      120_000,
      200,
    );
    assert.match((await operation()).outcome?.reason ?? '', /^All tables are equal/);
    await holdfast('switchover');
    await untilGuarantorsStored(data);
    await holdfast('migrate', 'cutover', '--yes');
    assert.equal(await holdfast('mysql', '-u', 'root', '-Ne', VISITS), '1,2\n');
  },
);
