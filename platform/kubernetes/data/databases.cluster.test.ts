import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after } from 'node:test';
import { removeNamespace, kubectl } from '../../../charts-ts/testing/namespace.ts';
import { backupSecret } from '../../../data/backup/testing/s3-pod.ts';
import { connectSql } from '../../../drills/harness/sql.ts';
import { waitFor } from '../../../drills/harness/wait.ts';
import { Kubectl } from '../../../drills/kubernetes/kubectl.ts';
import {
  IMAGE,
  Installation,
  MYSQL_ONLY,
} from '../../../testing/kubernetes/fixtures/installation.ts';
import { killReconciler } from '../../../testing/kubernetes/fixtures/maintenance.ts';
import { slowTest } from '../../../testing/tiers.ts';
import { secretValues } from '../objects.ts';

/*
 * Tests the databases that are declared in the settings. The namespaces are for an installation
 * with the gateway, a restored copy without the gateway, an installation with a supplied password,
 * and their applications.
 */

const LIMIT = { timeout: 900_000 };
const OLD = 'databases-test-old';
const NEW = 'databases-test-new';
const APP = 'databases-test-app';
const REPOSITORY = `s3:http://app.${APP}.svc.cluster.local:9000/backups`;
const SECRET = 'database-my-shop';
const ROWS = '[{"id":7}]';
const DENIED = 'ER_ACCESS_DENIED_ERROR';
const SHOP = 'My_Shop: {user: shop}';

const installationIn = (namespace: string, ...settings: readonly string[]) =>
  new Installation(
    namespace,
    [...MYSQL_ONLY, `databases={${SHOP}}`, ...settings],
    [backupSecret()],
  );
const old = installationIn(OLD, 'gateway.replicas=2', `backup.repository=${REPOSITORY}`);
const restored = installationIn(NEW, `restore.repository=${REPOSITORY}`);

after(async () => {
  await old.remove();
  removeNamespace(APP);
});

const until = (what: string, holds: () => Promise<boolean>) => waitFor(what, holds, 300_000, 3000);

/**
 * Starts an application pod that mounts a copy of the database's credentials Secret. The same pod
 * runs a fake S3 server for the backups.
 */
function startApplication(): void {
  const labels = { 'holdfast/client': 'mysql' };
  const metadata = { name: 'app', namespace: APP, labels };
  const code = readFileSync(
    join(import.meta.dirname, '../../../data/backup/testing/s3.ts'),
    'utf8',
  );
  const container = {
    name: 'app',
    image: IMAGE,
    command: ['node', '-e', "import('/s3/s3.ts').then((s3) => s3.startS3(9000, '0.0.0.0'))"],
    volumeMounts: ['s3', 'database'].map((name) => ({ name, mountPath: `/${name}` })),
  };
  const volumes = [
    { name: 's3', configMap: { name: 'app' } },
    { name: 'database', secret: { secretName: SECRET } },
  ];
  kubectl(
    ['apply', '-f', '-'],
    [
      { kind: 'Namespace', metadata: { name: APP, labels } },
      { kind: 'ConfigMap', metadata, data: { 's3.ts': code } },
      { kind: 'Service', metadata, spec: { selector: labels, ports: [{ port: 9000 }] } },
      { kind: 'Pod', metadata, spec: { containers: [container], volumes } },
    ].map((object) => ({ apiVersion: 'v1', ...object })),
  );
}

const CLIENT = `const [sql, uri = fs.readFileSync('/database/url', 'utf8')] = process.argv.slice(1);
  require('mysql2/promise').createConnection({ uri, allowPublicKeyRetrieval: true, multipleStatements: true })
    .then((connection) => connection.query(sql))
    .then(([rows]) => JSON.stringify(rows), (error) => error.code)
    .then((result) => process.stdout.write(result, () => process.exit()));`;

/**
 * Runs SQL in the application's pod. The URL defaults to the one in the mounted Secret.
 * @returns the rows, or an error code
 */
const run = (sql: string, ...url: readonly string[]) =>
  new Kubectl(APP).run(['exec', 'app', '--', 'node', '-e', CLIENT, sql, ...url], {
    timeoutMs: 90_000,
  });
const read = (...url: readonly string[]) => run('SELECT id FROM item', ...url);

const holdfast = async (installation: Installation, ...args: readonly string[]) =>
  (await installation.holdfast(...args)).trimEnd();

function secretIn(namespace: string, name = SECRET) {
  const { out } = kubectl(['-n', namespace, 'get', 'secret', name, '-o', 'json']);
  return secretValues((JSON.parse(out) as { data: Record<string, string> }).data);
}

const untilDeclared = (installation: Installation) =>
  installation.until('The declared databases', async () =>
    /All declared databases are ready/.test(await installation.run(['logs', 'deploy/maintenance'])),
  );

let newest = '';

slowTest(
  "an application that mounts a declared database's Secret works through a failover and a password rotation",
  LIMIT,
  async () => {
    await old.install();
    await untilDeclared(old);
    const { password = '', url = '', ...rest } = secretIn(OLD);
    const host = `gateway.${OLD}.svc.cluster.local`;
    assert.deepEqual(rest, { host, port: '3306', database: 'My_Shop', user: 'shop' });
    assert.equal(url, `mysql://shop:${password}@${host}:3306/My_Shop`);
    startApplication();
    assert.equal(await holdfast(old, 'database', 'create', 'My_Shop', '--copy-to', APP), url);
    await until('the application', async () => (await run('SELECT 7 AS id')) === ROWS);
    await run('CREATE TABLE item (id INT PRIMARY KEY); INSERT INTO item VALUES (7)');
    assert.equal(await read(), ROWS);
    assert.match((await old.start('database', 'create', 'my-shop').ended).stderr, /SECRET_EXISTS/);
    assert.equal(
      await holdfast(old, 'database', 'create', 'blog'),
      secretIn(OLD, 'database-blog')['url'],
    );

    await old.healthy();
    kubectl(['-n', OLD, 'delete', 'pod', '--wait=false', '-l', 'holdfast/role=primary']);
    newest = await holdfast(old, 'database', 'rotate', 'shop');
    assert.notEqual(newest, url);
    assert.deepEqual([await read(url), await read(newest)], [ROWS, ROWS]);
    await holdfast(old, 'database', 'rotate', 'shop', '--discard-old');
    assert.deepEqual([await read(url), await read(newest)], [DENIED, ROWS]);

    // The backup lock blocks DDL, so the reconciler pauses between creating a new Secret and
    // creating the database.
    old.start('mysql', '-e', 'LOCK INSTANCE FOR BACKUP; DO SLEEP(900)');
    const holder = () =>
      old.query("SELECT id FROM performance_schema.processlist WHERE info = 'DO SLEEP(900)'");
    await old.until('The lock', async () => (await holder()) !== '');
    // Declaring another database restarts the reconciler, which must not change the rotated
    // password or the data.
    await old.change(`databases={${SHOP}, wiki: }`, 'accounts={ops: {role: admin}}');
    await until('the new Secret', () =>
      Promise.resolve(secretIn(OLD, 'database-wiki')['user'] === 'wiki'),
    );
    const { url: wiki = '' } = secretIn(OLD, 'database-wiki');
    await killReconciler(old);
    assert.equal(await old.query(`SHOW DATABASES LIKE 'wiki'; KILL ${await holder()}`), '');
    await until('the new database', async () => (await run('SELECT 7 AS id', wiki)) === ROWS);
    assert.deepEqual([secretIn(OLD)['url'], secretIn(APP)['url']], [newest, newest]);
    assert.equal(await holdfast(old, 'database', 'url', 'My_Shop'), newest);
    assert.match(await holdfast(old, 'database', 'list'), /^My_Shop +shop@%$/m);

    const asAdmin = () =>
      run('SELECT id FROM My_Shop.item', secretIn(OLD, 'account-ops')['url'] ?? '');
    await until('the administrator', async () => (await asAdmin()) === ROWS);
    const reader = ['reports', '--role', 'read-only', '--databases', 'My_Shop', '--copy-to', APP];
    const reports = await holdfast(old, 'account', 'create', ...reader);
    assert.equal(secretIn(APP, 'account-reports')['url'], reports);
    assert.equal(await read(reports), ROWS);
  },
);

slowTest(
  'a database restored into a new namespace gets a Secret with a new password, and its old password still works',
  LIMIT,
  async (t) => {
    assert.notEqual(newest, '', 'the first test must pass');
    await old.backedUp();
    await old.remove();

    await restored.install(t);
    await untilDeclared(restored);
    const url = await holdfast(restored, 'database', 'create', 'My_Shop', '--copy-to', APP);
    assert.equal(new URL(url).hostname, `mysql-primary.${NEW}.svc.cluster.local`);
    assert.notEqual(new URL(url).password, new URL(newest).password);
    assert.deepEqual([secretIn(NEW)['url'], secretIn(APP)['url']], [url, url]);

    // Switches over to mysql-2, to check that the passwords also work on a member that was seeded by
    // CLONE.
    await until(
      'the switchover',
      async () => (await restored.start('switchover', 'mysql-2').ended).code === 0,
    );
    await until('the new primary', async () => (await read(url)) === ROWS);
    assert.equal(await read(url.replace(new URL(url).password, new URL(newest).password)), ROWS);
  },
);

const PENDING = `fetch('http://localhost:9090/declared').then((response) => response.json())
  .then(({ pending }) => process.stdout.write(pending ?? 'ready'))`;

slowTest(
  'a client outside the cluster logs in with the password of a passwordSecret, whose changes reach the copy in copyTo',
  LIMIT,
  async (t) => {
    const [namespace, app] = ['databases-test-supplied', 'databases-test-copies'];
    const own = installationIn(
      namespace,
      'gateway.replicas=2',
      'gateway.service=NodePort',
      'pods.labels={team: data}',
      `databases={My_Shop: {user: shop, passwordSecret: mine, copyTo: [${app}]}, blog: {copyTo: [${app}]}}`,
    );
    const pending = () => own.run(['exec', 'deploy/maintenance', '--', 'node', '-e', PENDING]);
    const untilPending = (pattern: RegExp) =>
      own.until(`The status ${pattern}`, async () => pattern.test(await pending()), 2000);
    const supply = (password: string) =>
      kubectl(
        ['-n', namespace, 'apply', '-f', '-'],
        [
          {
            apiVersion: 'v1',
            kind: 'Secret',
            metadata: { name: 'mine' },
            stringData: { password },
          },
        ],
      );
    const untilCopied = (name: string, password: string) =>
      own.until('The copy', () => Promise.resolve(secretIn(app, name)['password'] === password));

    // The application's namespace is missing at first, which fails only the last file.
    t.after(() => removeNamespace(app));
    await own.prepare(t);
    await assert.rejects(own.apply(), /namespaces "databases-test-copies" not found/);
    await own.healthy();
    await untilPending(/Secret mine: it does not exist/);
    const [first, second] = [`a'b"c\\d@e%41 ä密`, 'second'];
    supply(`${first}\n`);
    await untilPending(/Create that namespace/);
    kubectl(['create', 'namespace', app]);
    await own.apply();
    await untilPending(/^ready$/);
    await own.rolledOut('statefulset/gateway');
    assert.deepEqual(await own.list('pods', 'team!=data'), []);

    const [pod] = await own.list('pods', 'app.kubernetes.io/component=gateway');
    const { ports = [] } = (await own.get('services', 'gateway')).spec;
    async function logIn(url = '', port = ports[0]?.nodePort): Promise<void> {
      const uri = url.replace(/@[^@]+\//, `@${pod?.status.hostIP}:${port}/`);
      using connection = await connectSql({ uri, ssl: { rejectUnauthorized: false } });
      await connection.query('DO 1');
    }
    const { url, password } = secretIn(app);
    assert.equal(password, first);
    await logIn(url);
    await logIn(url, ports[1]?.nodePort);

    supply(second);
    await untilCopied(SECRET, second);
    await logIn(secretIn(app)['url']);
    await logIn(url);
    const { stderr } = await own.start('account', 'rotate', 'shop').ended;
    assert.match(stderr, /it comes from the Secret mine/);
    await holdfast(own, 'database', 'rotate', 'shop', '--discard-old');
    await assert.rejects(logIn(url), { code: DENIED });

    const rotated = new URL(await holdfast(own, 'database', 'rotate', 'blog')).password;
    assert.equal(secretIn(app, 'database-blog')['password'], rotated);
    kubectl(['-n', app, 'delete', 'secret', 'database-blog']);
    await untilCopied('database-blog', rotated);

    assert.match((await own.start('account', 'drop', 'blog', '-y').ended).stderr, /declare it/);
    await holdfast(own, 'database', 'create', 'blog', '--user', 'spare', '--copy-to', app);
    await logIn(secretIn(app, 'account-spare')['url']);
    await holdfast(own, 'account', 'drop', 'spare', '--yes');
    assert.doesNotMatch(kubectl(['get', 'secrets', '--all-namespaces']).out, /account-spare/);

    await own.change('gateway.service=ClusterIP');
    assert.equal((await own.get('services', 'gateway')).spec.type, 'ClusterIP');
  },
);
