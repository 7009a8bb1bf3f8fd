import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { Application } from '../kubernetes/fixtures/application.ts';
import { checkDroppedTable } from '../kubernetes/fixtures/backups.ts';
import { DEFAULT_BACKUPS } from '../kubernetes/fixtures/installation.ts';
import { asRoot } from '../kubernetes/fixtures/tls.ts';
import { slowTest } from '../tiers.ts';
import { createNamespace, NEEDS_HELM, Release } from './fixtures.ts';

/* One release, from `helm install` to its reinstallation. */

const LIMIT = { timeout: 900_000 };
const LONG = { timeoutMs: 300_000 };
const CONTROLLER = '--selector=app.kubernetes.io/name=holdfast-controller';
const release = new Release(`holdfast-helm-${randomBytes(2).toString('hex')}`, [DEFAULT_BACKUPS]);

describe('a Helm release', NEEDS_HELM, () => {
  let application;
  let values;
  const onPrimary = async (sql) => (await asRoot(release, await release.primary(), sql)).trim();

  before(async () => {
    createNamespace(release.namespace);
    application = await Application.withSecret(release);
    values = {
      databases: { shop: { copyTo: [application.kubectl.namespace] } },
      gateway: { graceSeconds: 30 },
      monitoring: { mysqlExporter: true },
    };
    await release.deploy('install', values);
    await release.waitFor('Ready');
    await application.kubectl.get('secrets', 'database-shop');
    await application.createTable();
    assert.match((await release.waitFor('BackupsCurrent')).message, /on the same site/);
  }, LIMIT);
  after(() => Promise.all([application.remove(), release.remove()]));

  test(
    "serves an application in another namespace once it is Ready, also while the primary's pod is deleted",
    LIMIT,
    async (t) => {
      const deleted = await release.primary();
      const failures = await application.writeDuring(t, () =>
        release.run(['delete', 'pod', deleted], LONG),
      );
      assert.deepEqual(failures, []);
      const primary = await release.primary();
      assert.notEqual(primary, deleted);
      const table = new RegExp(
        `^NAME +READY +STATUS +PRIMARY +MEMBERS +LAST BACKUP +AGE\nholdfast +True +Serving +${primary} +3/3 `,
      );
      await release.until(
        'The new primary in kubectl get',
        async () => table.test(await release.run(['get', 'holdfast'])),
        1000,
      );
      assert.deepEqual(await release.restarts(), []);
    },
  );

  test('is operated with kubectl alone, and its resource has the events', LIMIT, async () => {
    const holdfast = await release.plugin();
    await release.waitFor('Degraded=False');
    const old = await release.primary();
    await holdfast(['switchover']);
    const primary = (await holdfast(['mysql', '-N'], 'SELECT @@hostname')).trim();
    assert.notEqual(primary, old);
    assert.match(await holdfast(['events', '--failovers']), new RegExp(primary));
    await assert.rejects(holdfast(['mysql', '-e', 'SELECT nothing']), /Unknown column/);
    const event = new RegExp(`PrimaryChanged .* from ${old} to ${primary}`);
    await release.until(
      'The event in kubectl describe',
      async () => event.test(await release.run(['describe', 'holdfast'])),
      1000,
    );
  });

  test(
    "exports MySQL's metrics, and a killed exporter leaves its member ready",
    LIMIT,
    async () => {
      const pod = await release.primary();
      const isExported = async () => {
        const get = `exec 3<>/dev/tcp/127.0.0.1/9104 && printf "GET /metrics HTTP/1.0\\r\\n\\r\\n" >&3 && cat <&3`;
        return /^mysql_up 1$/m.test(
          await release.exec({ pod, container: 'mysql' }, `bash -c '${get}'`),
        );
      };
      const readiness = async () =>
        (await release.get('pods', pod)).status.conditions.find(({ type }) => type === 'Ready');
      await release.until('The metrics', isExported, 500);
      const earlier = await readiness();
      assert.equal(earlier.status, 'True');
      const exporter = { pod, container: 'mysqld-exporter' };
      await release.exec(
        exporter,
        'kill -KILL $(grep -l mysqld_exporter /proc/[0-9]*/comm | cut -d/ -f3)',
      );
      await release.until(
        'The restart of the exporter',
        async () =>
          /exited with code 137/.test(await release.run(['logs', pod, '-c', exporter.container])) &&
          (await isExported()),
        500,
      );
      assert.deepEqual(await readiness(), earlier);
    },
  );

  slowTest('adds and removes a reader, which follows a failover', LIMIT, async () => {
    const pods = async () =>
      (await release.list('pods', 'app.kubernetes.io/name=holdfast'))
        .filter(({ metadata }) => /^(mysql|gateway)-/.test(metadata.name))
        .map(({ metadata }) => metadata.uid);
    await release.waitFor('Degraded=False');
    const earlier = await pods();
    await assert.rejects(release.holdfast('scale', 'reader=1'), /Set readers\.replicas/);
    await release.deploy('upgrade', { ...values, readers: { replicas: 1 } });
    await release.waitFor('Ready');
    assert.deepEqual(await pods(), earlier);
    const uri = (await release.holdfast('account', 'url', 'shop', '--readers')).trim();
    const untilCopied = async (name) => {
      await application.query(`INSERT INTO written (name) VALUES ('${name}')`);
      const read = `SELECT @@hostname FROM written WHERE name = '${name}'`;
      await release.until(
        `The row ${name} on the reader`,
        async () => isDeepStrictEqual(await application.query(read, { uri }), [['reader-0']]),
        1000,
      );
    };
    await untilCopied('seeded');
    await release.run(['delete', 'pod', await release.primary(), 'reader-0'], LONG);
    await untilCopied('after-failover');
    assert.equal(
      await application.query('DELETE FROM written', { uri }),
      'ER_OPTION_PREVENTS_STATEMENT',
    );
    await release.waitFor('Degraded=False');
    assert.match(await release.holdfast('status'), /^reader-0 +reader /m);
    assert.match(await release.holdfast('events'), /reader-0 is serving/);
    await release.holdfast('scale', 'reader=0');
    await release.until(
      'The removal of the reader',
      async () => !(await release.find('pods', 'reader-0')),
    );

    await release.deploy('upgrade', values);
    await release.waitFor('Ready');
    assert.equal(await release.find('statefulSets', 'reader'), undefined);
    await release.run(['get', 'pvc', 'data-reader-0']);
  });

  slowTest(
    'keeps a paused member out, also in a new pod and during a rollout',
    LIMIT,
    async (t) => {
      await release.waitFor('Degraded=False');
      const member = await release.primary();
      const other = member === 'mysql-0' ? 'mysql-1' : 'mysql-0';
      const remedy = new RegExp(`${member} is paused for maintenance.* resume ${member}`);
      const uidOf = async (name) => (await release.get('pods', name)).metadata.uid;
      const uids = () => Promise.all(['mysql-0', 'mysql-1', 'mysql-2'].map(uidOf));
      const failures = await application.writeDuring(t, async () => {
        assert.match(await release.holdfast('pause', member), /is now the primary[^]*is paused/);
        await assert.rejects(release.holdfast('pause', other), remedy);
        await assert.rejects(release.holdfast('passwords', 'change'), remedy);

        await release.run(['delete', 'pod', member], LONG);
        await release.until('The new pod to stay paused', async () =>
          (await release.run(['logs', member, '-c', 'mysql'])).includes('paused for maintenance'),
        );
        assert.match(await release.holdfast('status'), remedy);
        const earlier = await uids();
        await release.run(['rollout', 'restart', 'statefulset/mysql']);
        await sleep(10_000);
        assert.deepEqual(await uids(), earlier);

        assert.match(await release.holdfast('resume', member), /is back in service/);
        await release.until('The rollout', async () =>
          (await uids()).every((uid) => !earlier.includes(uid)),
        );
        await release.rolledOut('statefulset/mysql');
        await release.waitFor('Degraded=False');
      });
      assert.deepEqual(failures, []);
    },
  );

  slowTest(
    'restores a dropped table with the default settings and kubectl alone',
    LIMIT,
    async () => {
      const plugin = await release.plugin();
      await checkDroppedTable(release, (...args) => plugin(args));
      await assert.rejects(
        plugin(['restore', 'table', 'holdfast.ledgr', '--at', 'now']),
        /Did you mean ledger/,
      );
    },
  );

  slowTest('is not written to by its controller at rest', LIMIT, async (t) => {
    await release.rolledOut('statefulset/mysql');
    await release.waitFor('Ready');
    await release.waitFor('Degraded=False');
    // The end of the restorable range is written once a minute, so begin just after such a write.
    const end = async () => (await release.resource()).status.restorable?.until;
    const last = await end();
    await release.until('A later restorable time', async () => (await end()) !== last);
    const state = async () => [await release.versions(), (await release.resource()).metadata];
    const earlier = await state();
    await sleep(30_000);
    assert.deepEqual(await state(), earlier);
    const memory =
      'for p in /proc/[0-9]*; do grep -q ^node $p/cmdline && grep -E "VmHWM|VmRSS" $p/status; done; true';
    t.diagnostic(
      await release.run(['exec', 'deployment/holdfast-controller', '--', 'sh', '-c', memory]),
    );
  });

  slowTest('gets a deleted object back', LIMIT, async () => {
    await release.run(['delete', 'service', 'mysql-replicas']);
    await release.until(
      'The Service',
      async () => (await release.find('services', 'mysql-replicas')) !== undefined,
    );
    await release.waitFor('Ready');
  });

  slowTest('is not changed by a bad spec, whose condition names the setting', LIMIT, async () => {
    const earlier = [await release.versions(), await release.podIdentities()];
    await assert.rejects(
      release.deploy('upgrade', { ...values, backup: { repositry: 's3:x' } }),
      /repositry/,
    );
    await release.run([
      'patch',
      'holdfast/holdfast',
      '--type=merge',
      '-p',
      '{"spec":{"backup":{"repositry":"s3:x"}}}',
    ]);
    assert.match(
      (await release.waitFor('Stalled')).message,
      /backup\.repositry .* did you mean backup\.repository\?/,
    );
    await release.run([
      'patch',
      'holdfast/holdfast',
      '--type=merge',
      '-p',
      '{"spec":{"backup":null}}',
    ]);

    // Each spec also has a valid change, which must not be applied either.
    const bad: [object, RegExp][] = [
      [
        { mysql: { storage: { size: '1Gi' } } },
        /^mysql\.storage\.size: volumes cannot shrink from 2Gi to 1Gi/,
      ],
      [{ mysql: { storage: { class: 'fast' } } }, /^mysql\.storage\.class: .* immutable/],
      [{ mysql: { storage: { size: '3Gi' } } }, /^mysql\.storage: the volumes cannot grow to 3Gi/],
      [
        { mysql: { config: { sort_bufer_size: 1 } } },
        /^mysql\.config is rejected .*sort_bufer_size/,
      ],
      [{ mysql: { config: { max_join_size: 2 ** 64 } } }, /^mysql\.config\.max_join_size .*quot/i],
      [
        { monitoring: { podMonitor: true, prometheusNamespace: 'monitoring' } },
        /^monitoring\.podMonitor: the cluster has no kind/,
      ],
      [
        { images: { mysql: 'node:24-slim' } },
        /^images\.mysql: The image node:24-slim does not run MySQL/,
      ],
    ];
    for (const [change, message] of bad) {
      await release.deploy('upgrade', { ...values, logLevel: 'debug', ...change });
      assert.match((await release.waitFor('Stalled', 120)).message, message);
    }
    await release.waitFor('Available', 1);
    await release.helm(['rollback', 'db', '1']);
    await release.waitFor('Ready');
    assert.deepEqual([await release.versions(), await release.podIdentities()], earlier);
  });

  slowTest('refuses `scale shards`, which its controller would revert', LIMIT, async () => {
    const earlier = await release.versions();
    await assert.rejects(release.holdfast('scale', 'shards=2'), /mysql\.shards/);
    assert.equal(await release.versions(), earlier);
  });

  slowTest('is Ready only when the gateways have reloaded their settings', LIMIT, async () => {
    values = { ...values, gateway: { ...values.gateway, staleReadSeconds: 7 } };
    await release.deploy('upgrade', values);
    await release.waitFor('Ready');
    for (const pod of ['gateway-0', 'gateway-1']) {
      const read = 'cat /etc/holdfast/GATEWAY_STALE_READ_SECONDS';
      assert.equal(await release.exec({ pod, container: 'gateway' }, read), '7');
    }
  });

  slowTest(
    'loses nothing in a helm upgrade under load whose controller is killed, and is Ready only at the end',
    LIMIT,
    async (t) => {
      values = {
        databases: { ...values.databases, blog: null },
        gateway: { ...values.gateway, replicas: 3 },
        mysql: { resources: { memory: '1Gi' } },
      };
      const kill = async (when) => {
        await release.until('The moment to kill the controller', when, 20);
        await release.run(['delete', 'pods', CONTROLLER, '--force', '--grace-period=0']);
      };
      const upgrade = async () => {
        await release.deploy('upgrade', values);
        const ready = release
          .waitFor('Ready')
          .then(() => release.list('pods', 'app.kubernetes.io/name=holdfast'));
        await kill(async () =>
          (await release.get('configMaps', 'holdfast-settings')).data.settings.includes('blog'),
        );
        const pods = await ready;
        await release.get('secrets', 'database-blog');
        const described = pods
          .filter(({ metadata }) => /^(mysql|gateway)-/.test(metadata.name))
          .map(({ metadata, spec, status }) => {
            const isReady =
              !metadata.deletionTimestamp && status.containerStatuses.every((one) => one.ready);
            return `${metadata.name} ${spec.containers[0].resources.requests.memory} ${isReady}`;
          });
        assert.deepEqual(described, [
          ...['gateway-0', 'gateway-1', 'gateway-2'].map((name) => `${name} 384Mi true`),
          ...['mysql-0', 'mysql-1', 'mysql-2'].map((name) => `${name} 1Gi true`),
        ]);
      };
      assert.deepEqual(await application.writeDuring(t, upgrade), []);
      assert.equal(await onPrimary("SHOW DATABASES LIKE 'blog'"), 'blog');
    },
  );

  const dataAndPasswords = async () => [
    await onPrimary('CHECKSUM TABLE shop.written'),
    await release.run([
      'get',
      'secrets',
      'holdfast-passwords',
      'database-shop',
      '-o',
      'jsonpath={..data}',
    ]),
    await application.query('SELECT COUNT(*) > 0 FROM written'),
  ];

  slowTest(
    'keeps running through helm uninstall, the deletion of the CRD and a new installation',
    LIMIT,
    async () => {
      await onPrimary("INSERT INTO shop.written (name) VALUES ('kept')");
      const [earlier, pods] = [await dataAndPasswords(), await release.podIdentities()];
      assert.deepEqual(earlier[2], [[1]]);
      await release.helm(['uninstall', 'db', '--wait']);
      await release.run(['delete', 'crd', 'holdfasts.mysql.holdfast']);
      // A pod that is created meanwhile needs its PriorityClass.
      await release.run(['get', 'priorityclass', `${release.namespace}-data`]);
      await release.deploy('install', values, '--wait');
      await release.waitFor('Ready', 1);
      assert.deepEqual([await dataAndPasswords(), await release.podIdentities()], [earlier, pods]);
    },
  );

  slowTest('finds its data and passwords after holdfast uninstall', LIMIT, async () => {
    await onPrimary("INSERT INTO shop.written (name) VALUES ('kept')");
    const earlier = await dataAndPasswords();
    await assert.rejects(release.holdfast('uninstall', '--yes'), /helm uninstall/);
    await release.helm(['uninstall', 'db', '--wait']);
    await release.holdfast('uninstall', '--yes');
    assert.equal(await release.podIdentities(), '');
    await release.deploy('install', values);
    await release.waitFor('Ready');
    assert.deepEqual(await dataAndPasswords(), earlier);
  });
});
