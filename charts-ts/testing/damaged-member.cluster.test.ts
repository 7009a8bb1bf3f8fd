import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { after, before, test } from 'node:test';
import { waitFor } from '../../drills/harness/wait.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { TestNamespace } from './namespace.ts';

/*
 * Tests how the container's entrypoint handles a failing mysqld, with three MySQL pods and no
 * operator.
 */

const LIMIT = { timeout: 300_000 };
const space = new TestNamespace();

const until = (what: string, holds: () => boolean | Promise<boolean>): Promise<void> =>
  waitFor(what, async () => holds(), 280_000, 1000);
const sh = (pod: string, script: string): string =>
  space.kubectl(['exec', pod, '-c', 'mysql', '--', 'sh', '-c', script]);
const sql = (pod: string, text: string): string => space.sql(pod, `SET ROLE ALL; ${text}`);
const responds = (pod: string): Promise<void> => until(pod, () => sql(pod, 'SELECT 1') === '1');
const logOf = (pod: string): string => space.kubectl(['logs', pod, '-c', 'mysql']);
const copiesOf = (pod: string): number =>
  sh(pod, 'ls /var/lib/mysql')
    .split('\n')
    .filter((name) => name.startsWith('data-damaged')).length;

const damage = (pod: string, command: string): string =>
  sh(
    pod,
    `cd /var/lib/mysql/data &&
  pid=$(cat mysqld.pid) && kill -STOP $pid && ${command} && kill -KILL $pid`,
  );

async function problemOf(pod: string): Promise<string> {
  const { processes } = await kubernetesStack(space.name).status();
  return processes.find(({ name }) => name === pod)?.problem ?? '';
}

function follow(pod: string): void {
  const password = sh(pod, 'cat /etc/holdfast-passwords/holdfast_replication');
  sql(
    pod,
    `CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'mysql-0.${sh(pod, 'echo $MEMBERS_DOMAIN')}',
    SOURCE_USER = 'holdfast_replication', SOURCE_PASSWORD = '${password}', SOURCE_SSL = 1,
    SOURCE_AUTO_POSITION = 1, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 1000;
    START REPLICA; SET GLOBAL offline_mode = OFF`,
  );
}

before(async () => {
  await space.install('50-mysql.yaml');
  for (const pod of ['mysql-0', 'mysql-1', 'mysql-2']) await responds(pod);
}, LIMIT);
after(() => space.remove(), LIMIT);

test(
  'while no primary runs, a member keeps its damaged data, and reports the error and a repair command',
  LIMIT,
  async () => {
    damage('mysql-1', 'echo damage >mysqld-auto.cnf');
    await until('a problem', async () => (await problemOf('mysql-1')) !== '');
    const problem = await problemOf('mysql-1');
    assert.match(problem, /Persisted config file is corrupt.*last copy of a write/);
    assert.ok(logOf('mysql-1').includes(`holdfast: mysql-1 ${problem}`));
    assert.equal(copiesOf('mysql-1'), 0);
    execFileSync('sh', ['-c', problem.replace(/.*To set the data aside now: /, '')]);
    await responds('mysql-1');
    assert.deepEqual([copiesOf('mysql-1'), await problemOf('mysql-1')], [1, '']);
  },
);

test(
  'a member moves its damaged data aside when a primary and another replica are running',
  LIMIT,
  async () => {
    sql(
      'mysql-0',
      `SET GLOBAL read_only = OFF, GLOBAL offline_mode = OFF; CREATE DATABASE shop;
    CREATE TABLE shop.item (id INT PRIMARY KEY); SET GLOBAL rpl_semi_sync_source_enabled = ON`,
    );
    follow('mysql-1');
    follow('mysql-2');
    await until('the table', () => sql('mysql-2', 'SELECT COUNT(*) FROM shop.item') === '0');
    // Flushes the table before its file is deleted, because a remaining dirty page would crash
    // mysqld at shutdown.
    sql('mysql-2', 'FLUSH TABLES shop.item FOR EXPORT; UNLOCK TABLES');
    // After a clean shutdown, mysqld starts despite the missing tablespace. The entrypoint must
    // detect that, and stop mysqld to move the data aside.
    sh('mysql-2', 'rm /var/lib/mysql/data/shop/item.ibd');
    sql('mysql-2', 'RESTART');
    await until('a copy', () => copiesOf('mysql-2') === 1);
    await responds('mysql-2');
    assert.equal(sql('mysql-2', "SHOW DATABASES LIKE 'shop'"), '');
    assert.match(logOf('mysql-2'), /holdfast: has damaged data: .*item\.ibd' is missing/);

    damage('mysql-2', 'echo damage >ibdata1');
    await until('another copy', () => copiesOf('mysql-2') === 2);
    await responds('mysql-2');
    const restarts = 'jsonpath={.status.containerStatuses[?(@.name=="mysql")].restartCount}';
    assert.equal(space.kubectl(['get', 'pod', 'mysql-2', '-o', restarts]), '0');
  },
);
