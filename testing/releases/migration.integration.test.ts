import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { startCli } from '../../drills/harness/cli.ts';
import { startPlainServer } from '../harness/stock-server.ts';
import { grantsIn } from '../migration/fixtures/test-bed.ts';
import { checkOut, openWorkspace, requiring, succeed } from '../releases/release.ts';

const COMMIT = 'a998e23a';
const SOURCE = `CREATE DATABASE shop; USE shop; CREATE TABLE customer (id INT PRIMARY KEY);
  CREATE TABLE sale (id INT PRIMARY KEY, customer INT, day DATE, FOREIGN KEY (customer) REFERENCES customer (id));
  CREATE USER mover IDENTIFIED BY 'secret', app, dba;
  GRANT ALL ON shop.* TO app; GRANT ALL ON *.* TO dba WITH GRANT OPTION`;

test(
  'a migration that release 0.4.0 has cut over goes back, cuts over again and finishes, with only the grants of that release',
  { ...requiring(COMMIT), timeout: 600_000 },
  async (t) => {
    const main = join(await checkOut(COMMIT), 'cli/main.ts');
    const { directory, env, start, stop, healthy } = await openWorkspace(t);
    const data = join(directory, 'data');
    Object.assign(env, { HOLDFAST_DATABASE_ONLY: 'true', HOLDFAST_SOURCE_PASSWORD: 'secret' });
    const holdfast = async (...args) => (await succeed(['--data', data, ...args], env)).stdout;
    const onCluster = (sql) => holdfast('mysql', '-u', 'root', '-Ne', sql);
    await using source = await startPlainServer();
    await source.sql(SOURCE);

    await start(data, main);
    await healthy();
    const migrate = ['--data', data, 'migrate'];
    const what = [`mysql://mover@127.0.0.1:${source.port}/shop`, '--way-back'];
    await source.sql(
      grantsIn((await startCli([...migrate, 'check', ...what], env, main).ended).stderr),
    );
    await succeed([...migrate, 'start', ...what], env, main);
    await succeed([...migrate, 'cutover', '--yes'], env, main);
    await stop();

    await start(data);
    await healthy();
    await onCluster("INSERT INTO shop.customer VALUES (LENGTH(MD5('a')))");
    await holdfast('migrate', 'back', '--yes');
    assert.deepEqual(await source.sql('TABLE shop.customer'), [{ id: 32 }]);
    await source.sql('CREATE INDEX by_day ON shop.sale (customer, day)');
    await holdfast('migrate', 'cutover', '--yes');
    assert.match(await onCluster('SHOW INDEX FROM shop.sale'), /by_day/);
    assert.match(await holdfast('migrate', 'finish', '--yes'), /unlocked there: `dba`@`%`/);
  },
);
