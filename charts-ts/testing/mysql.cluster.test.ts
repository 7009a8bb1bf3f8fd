import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text as collected } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { TestNamespace, until } from './namespace.ts';

/** Tests the entrypoint of a MySQL pod, without an operator. */
const LIMIT = { timeout: 100_000 };
const POD = 'mysql-0';
const space = new TestNamespace();

const kubectl = (...args: readonly string[]): string => space.kubectl(args);
const sh = (script: string): string => kubectl('exec', POD, '--', 'sh', '-c', script);
const sql = (text: string): string => space.sql(POD, text);
const mysqldPid = (): string => sh('cat /var/lib/mysql/data/mysqld.pid');
const state = (path: string): string => kubectl('get', 'pod', POD, '-o', `jsonpath={${path}}`);

const isReady = (): boolean => state('.status.conditions[?(@.type=="Ready")].status') === 'True';
const OPEN_AS_PRIMARY = `SET ROLE ALL; SET GLOBAL rpl_semi_sync_source_enabled = ON;
  SET GLOBAL super_read_only = OFF; SET GLOBAL read_only = OFF; SET GLOBAL offline_mode = OFF`;

const responds = (): Promise<void> => until('mysqld answers', () => sql('SELECT 1') === '1');

before(async () => {
  await space.install('50-mysql.yaml', 1);
  await responds();
}, LIMIT);
after(() => space.remove(), LIMIT);

test(
  'a member starts offline and read-only, with no GTIDs and no passwords in its environment',
  LIMIT,
  () => {
    assert.equal(sql('SELECT @@offline_mode, @@super_read_only, @@gtid_executed'), '1\t1');
    const environment = sh('tr "\\0" "\\n" </proc/$(cat /var/lib/mysql/data/mysqld.pid)/environ');
    assert.match(environment, /^MYSQLD_PARENT_PID=1$/m);
    assert.doesNotMatch(environment, /PASSWORD/);
    const passwords = sh('for one in /etc/holdfast-passwords/*; do cat $one; echo; done').split(
      '\n',
    );
    assert.equal(passwords.length, 6);
    const ofProcess1 = sh('tr "\\0" "\\n" </proc/1/environ');
    assert.ok(passwords.every((password) => !ofProcess1.includes(password)));
    assert.match(sh('sh /etc/holdfast/mysql-ready.sh || true'), /^closed$/);
    assert.equal(sql('SELECT @@myisam_max_sort_file_size BETWEEN 1 AND 1e18'), '1', 'free space');
  },
);

test('the pod is ready while the member takes writes, and logs why it is not', LIMIT, async () => {
  assert.equal(isReady(), false);
  sql(OPEN_AS_PRIMARY);
  await until('the pod is ready', isReady);
  sql('SET ROLE ALL; SET GLOBAL offline_mode = ON');
  await until('the pod is not ready', () => !isReady());
  assert.match(kubectl('logs', POD), /^holdfast: ready$[^]*^holdfast: not ready: closed$/m);
});

test(
  'after SIGKILL or RESTART, the entrypoint starts mysqld again without a container restart',
  LIMIT,
  async () => {
    const pid = mysqldPid();
    const uuid = sql('SELECT @@server_uuid');
    sh(`kill -9 ${pid}`);
    await until('another mysqld', () => mysqldPid() !== pid && sql('SELECT 1') === '1');
    const second = mysqldPid();
    sql('RESTART');
    await until('a third mysqld', () => mysqldPid() !== second && sql('SELECT 1') === '1');
    assert.equal(sql('SELECT @@server_uuid'), uuid);
    assert.equal(state('.status.containerStatuses[?(@.name=="mysql")].restartCount'), '0');
    assert.notEqual(sh('ls /var/lib/mysql/binlogs-kept/*/'), '');
  },
);

/** Two clients: root, which can reconnect in offline_mode, and an ordinary account. */
const CLIENTS = {
  root: 'MYSQL_PWD=$(cat /etc/holdfast-passwords/root) exec mysql -vvv -uroot -S /run/mysqld/mysqld.sock -e "$1"',
  service:
    'MYSQL_PWD=$(cat /etc/holdfast-passwords/holdfast_service) exec mysql -vvv -uholdfast_service -h "$POD_IP" --ssl-mode=REQUIRED -e "$1"',
};

for (const [client, expected] of [
  ['service', 'clients are closed: SIGTERM'],
  ['root', 'sending SIGKILL'],
] as const) {
  test(
    `sigterm-ok: when the pod is deleted while a commit waits for a replica, the ${client} client gets an error instead of OK`,
    LIMIT,
    async (t) => {
      sql(
        'SET ROLE ALL; SET GLOBAL super_read_only = OFF; SET GLOBAL read_only = OFF; SET GLOBAL offline_mode = OFF; CREATE DATABASE IF NOT EXISTS holdfast; CREATE TABLE IF NOT EXISTS holdfast.hung (a INT); SET GLOBAL rpl_semi_sync_source_enabled = ON',
      );
      const log = spawn('kubectl', ['--namespace', space.name, 'logs', '-f', POD], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      const insert = ['sh', '-c', CLIENTS[client], '-', 'INSERT INTO holdfast.hung VALUES (1)'];
      const hung = spawn('kubectl', ['--namespace', space.name, 'exec', POD, '--', ...insert], {
        stdio: ['ignore', 'pipe', 'pipe'],
      });
      t.after(() => [log, hung].forEach((child) => child.kill('SIGKILL')));
      const logged = collected(log.stdout);
      const clientOutput = collected(hung.stdout);
      const error = collected(hung.stderr);
      await until(
        'a commit waits',
        () =>
          sql(
            "SELECT COUNT(*) FROM information_schema.processlist WHERE state LIKE 'Waiting for semi-sync%'",
          ) === '1',
      );
      const uid = state('.metadata.uid');
      kubectl('delete', 'pod', POD, '--wait=false');
      // Checks only that no success was reported, because the container may be gone before the
      // client prints its error.
      assert.doesNotMatch(await clientOutput, /Query OK/);
      assert.match(await error, /Lost connection|command terminated/);
      assert.match(await logged, new RegExp(expected));
      await until('a new pod', () => state('.metadata.uid') !== uid);
      await responds();
    },
  );
}

test('a replacement pod waits until its predecessor no longer uses the volume', LIMIT, async () => {
  const uid = state('.metadata.uid');
  kubectl('delete', 'pod', POD, '--force', '--grace-period=0', '--wait=false');
  // Checks the pod's UID, because `kubectl exec` still reaches the old container until the new one
  // runs.
  await until(
    'a new pod that answers',
    () => sh('echo $POD_UID') !== uid && sql('SELECT 1') === '1',
  );
  assert.equal(state('.status.containerStatuses[?(@.name=="mysql")].restartCount'), '0');
  assert.doesNotMatch(kubectl('logs', POD), /Unable to lock|\[ERROR\]/);
  assert.equal(sh('ls /var/lib/mysql/alive | wc -l'), '1');
});

test('the preStop hook of a read-only old primary waits for a successor', LIMIT, async (t) => {
  const other = (text: string): string => space.sql('mysql-1', text);
  kubectl('scale', 'statefulset', 'mysql', '--replicas=2');
  await until('a second member', () => other('SELECT 1') === '1');
  await until(
    'it is reachable',
    () =>
      sh('. /etc/holdfast/mysql-client.sh; ASK=mysql-1.$MEMBERS_DOMAIN query "SELECT 1"') === '1',
  );
  // The state in which a switchover leaves the old primary.
  sql('SET ROLE ALL; SET GLOBAL rpl_semi_sync_source_enabled = ON');
  const command = ['exec', POD, '--', 'sh', '/etc/holdfast/mysql-prestop.sh'];
  const hook = spawn('kubectl', ['--namespace', space.name, ...command], { stdio: 'ignore' });
  t.after(() => hook.kill('SIGKILL'));
  const exited = once(hook, 'exit');
  const sessions = `SELECT id FROM performance_schema.processlist
    WHERE host LIKE '%${state('.status.podIP')}%'`;
  await until('the hook polls the other member', () => other(sessions) !== '');
  const session = other(sessions);
  await sleep(1000);
  assert.equal(hook.exitCode, null);
  other(OPEN_AS_PRIMARY);
  assert.deepEqual(await exited, [0, null]);
  assert.equal(other(sessions), session, 'one session, which has not timed out');
});
