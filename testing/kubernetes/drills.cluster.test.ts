import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  CERTIFICATE_SECRET,
  CERTIFIED,
  PORTS,
  podNames,
} from '../../common/deployment/kubernetes.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { problemsOfMembers } from '../../drills/stack/health.ts';
import type { OperatorView } from '../../operator/view.ts';
import { Forwards } from '../../platform/kubernetes/access/forwards.ts';
import { servedCertificate } from '../../platform/kubernetes/testing.ts';
import { startLoad } from '../../service/testing/load.ts';
import { slowTest } from '../tiers.ts';
import { Application } from './fixtures/application.ts';
import { checkDroppedTable, untilFirstBackup } from './fixtures/backups.ts';
import { checkReadOnlyDashboard } from './fixtures/dashboard.ts';
import { drill, NAMESPACE, missingCommands } from './fixtures/drill.ts';
import { checkHistory, checkHistoryAfterRestart } from './fixtures/history.ts';
import { DEFAULT_BACKUPS, Installation, URLS } from './fixtures/installation.ts';
import { checkSessions } from './fixtures/sessions.ts';
import { killSyncProxy, untilProxied } from './fixtures/sync-proxy.ts';
import { asRoot } from './fixtures/tls.ts';

/**
 * Tests CLI commands and two drills on a new installation in its own namespace.
 *
 * Environment: HOLDFAST_IMAGE (default: holdfast:dev), HOLDFAST_URLS (the edge addresses; default:
 * those in kind-config.yaml), and the fault commands for nodes and the API server. A drill is
 * skipped if its commands are not set.
 */

const SETUP = { timeout: 600_000 };
const DRILL = { timeout: 900_000 };

const installation = new Installation(NAMESPACE, [DEFAULT_BACKUPS]);
const { holdfast } = installation;

const operator = async (): Promise<OperatorView | null> => {
  const status: unknown = JSON.parse(await holdfast('status', '--json'));
  return (status as { readonly operator: OperatorView | null }).operator;
};

// Tests wait for a healthy cluster before they move the primary, because a member that is still
// joining or catching up cannot be promoted.
const isHealthy = async (): Promise<boolean> => {
  const view = await operator();
  return view !== null && problemsOfMembers(view, podNames('mysql')).length === 0;
};

const timings: string[] = [];
before(async () => {
  await installation.prepare();
  const startMs = performance.now();
  await installation.apply();
  for (const url of URLS) {
    await installation.firstWrite(url);
    timings.push(
      `first 201 of ${url} ${Math.round(performance.now() - startMs)} ms after apply began`,
    );
  }
  await installation.ready();
  timings.push(`all pods ready ${Math.round(performance.now() - startMs)} ms after apply began`);
  await waitFor('healthy members', isHealthy, 120_000, 1000);
  await untilFirstBackup(installation);
}, SETUP);
after(() => installation.remove(), SETUP);

test(
  'a single kubectl apply installs a working stack, without container restarts',
  SETUP,
  async (t) => {
    for (const line of timings) t.diagnostic(line);
    assert.deepEqual(await installation.restarts(), []);
  },
);

slowTest('a dropped table is restored with the default settings', SETUP, () =>
  checkDroppedTable(installation),
);

test(
  "gateway sessions survive the deletion of the primary's pod, and a killed sync proxy",
  DRILL,
  async (t) => {
    const application = await Application.start(t, installation);
    assert.deepEqual(await application.query('SELECT CURRENT_USER(), @@read_only'), [
      ['shop@%', 0],
    ]);
    await waitFor('healthy members', isHealthy, 120_000, 1000);
    await untilProxied(installation);
    const deleted = await installation.primary();
    const failures = await application.writeDuring(t, async () => {
      await checkSessions(installation, application);
      await killSyncProxy(installation);
      await installation.run(['delete', 'pod', deleted], { timeoutMs: 300_000 });
    });
    assert.deepEqual(failures, []);
    assert.notEqual(await installation.primary(), deleted);
    await installation.rolledOut('statefulset/mysql');
    await untilProxied(installation);
    await checkHistory(installation, deleted);
  },
);

slowTest(
  'the status, switchover, mysql, pause, resume and logs commands work on Kubernetes',
  DRILL,
  async () => {
    const to = (await operator())?.primary === 'mysql-1' ? 'mysql-2' : 'mysql-1';
    await waitFor('healthy members', isHealthy, 120_000, 1000);
    await holdfast('switchover', to);
    assert.equal(await holdfast('mysql', '-N', '-e', 'SELECT @@hostname'), `${to}\n`);
    await holdfast('pause');
    try {
      assert.equal((await operator())?.paused, true);
    } finally {
      // The later drills need an operator that is not paused.
      await holdfast('resume');
    }
    assert.equal((await operator())?.paused, false);
    // kubectl prints the containers in any order.
    const log = await holdfast('logs', to);
    assert.ok(log.startsWith(`[pod/${to}/`));
    for (const container of ['mysql', 'sync-proxy'])
      assert.ok(log.includes(`[pod/${to}/${container}] `), container);
    await checkReadOnlyDashboard(installation, to);
  },
);

const PLAIN = `SELECT DISTINCT processlist_user FROM performance_schema.threads
  WHERE type = 'FOREGROUND' AND connection_type = 'TCP/IP'`;
const SOURCE = `SELECT ssl_allowed, ssl_verify_server_certificate
  FROM performance_schema.replication_connection_configuration
  WHERE channel_name = '' AND host <> 'fenced.invalid'`;
const MADE_AT = `SELECT value FROM performance_schema.tls_channel_status
  WHERE channel = 'mysql_main' AND property = 'Ssl_server_not_before'`;

slowTest(
  'all MySQL connections use TLS, and no request fails when the certificates are rotated',
  DRILL,
  async (t) => {
    const forwards = new Forwards(installation);
    t.after(() => forwards.close());
    const queryAll = (sql: string): Promise<readonly string[]> =>
      Promise.all(
        podNames('mysql').map(async (pod) => (await asRoot(installation, pod, sql)).trim()),
      );
    const inUse = async (): Promise<readonly string[]> => [
      ...(await queryAll(MADE_AT)),
      ...(await Promise.all(
        (['redis', 'sentinel'] as const).flatMap((server) =>
          podNames(server).map((pod) => servedCertificate(forwards, { pod, port: PORTS[server] })),
        ),
      )),
    ];
    const end = startLoad(URLS, { writers: 2, readers: 2 });
    try {
      assert.deepEqual(await queryAll(PLAIN), ['', '', '']);
      assert.deepEqual((await queryAll(SOURCE)).toSorted(), ['', 'YES\tYES', 'YES\tYES']);
      const before = await inUse();
      const keys = Object.values(CERTIFIED).map(({ certificate }) => certificate);
      const removed = Object.fromEntries(keys.map((key) => [key, null]));
      await installation.patch('secrets', CERTIFICATE_SECRET.name, { data: removed });
      const areIssued = async (): Promise<boolean> => {
        const { data = {} } = await installation.get('secrets', CERTIFICATE_SECRET.name);
        return keys.every((key) => key in data);
      };
      await waitFor('other certificates', areIssued, 60_000, 500);
      // Annotating the pods makes kubelet refresh their Secrets now, instead of within a minute.
      const servers = '--selector=app.kubernetes.io/component in (mysql,redis,sentinel)';
      await installation.run(['annotate', 'pods', servers, `holdfast/test=${Date.now()}`]);
      await waitFor(
        'all servers to use them',
        async () => (await inUse()).every((one, index) => one !== before[index]),
        180_000,
        1000,
      );
      // A switchover disconnects all clients of the primary, which forces them to reconnect.
      await holdfast('switchover');
      assert.deepEqual(await queryAll(PLAIN), ['', '', '']);
    } finally {
      const { failures, acknowledged } = await end();
      assert.deepEqual(failures, []);
      assert.ok(acknowledged.length > 0);
    }
  },
);

/** The objects and fields that the operator, the CLI and `kubectl scale` modify. */
const WRITTEN = [
  [
    'secret/holdfast-passwords',
    'secret/holdfast-tls',
    '{.metadata.uid} {.metadata.resourceVersion}',
  ],
  ['configmap/holdfast-state', 'lease/holdfast-operator', '{.metadata.annotations} {.data}'],
  [
    'deployment/web',
    'deployment/edge',
    'statefulset/redis',
    'statefulset/sentinel',
    '{.metadata.uid} {.spec.replicas} {.spec.template}',
  ],
  ['persistentvolumeclaims', '{.metadata.uid} {.metadata.annotations}'],
  ['pods', '--selector=app.kubernetes.io/component=mysql', '{.metadata.uid} {.metadata.labels}'],
] as const;

const PRUNE = ['--prune', '--selector=app.kubernetes.io/name=holdfast'];

slowTest(
  'no variant of kubectl apply reverts changes made by the operator or the CLI',
  SETUP,
  async () => {
    const written = (): Promise<readonly string[]> =>
      Promise.all(
        WRITTEN.map((row) =>
          installation.run([
            'get',
            ...row.slice(0, -1),
            '-o',
            `jsonpath={range .items[*]}${row.at(-1)}{end}`,
          ]),
        ),
      );
    const operators = '--selector=app.kubernetes.io/component=operator';
    await holdfast('pause');
    try {
      await installation.run(['scale', 'deployment/operator', '--replicas=0']);
      await waitFor(
        'the end of the operators',
        async () => (await installation.run(['get', 'pods', operators, '-o', 'name'])) === '',
        90_000,
        500,
      );
      // Edit the manifest, because the settings do not allow zero operators.
      installation.edit('40-operator.yaml', /^ {2}replicas: \d+$/m, '  replicas: 0');
      const before = await written();
      assert.match(before[1] ?? '', /"holdfast\/paused":"yes"/);
      for (const options of [
        [],
        PRUNE,
        ['--server-side'],
        ['--server-side', '--force-conflicts'],
        [],
      ]) {
        assert.doesNotMatch(await installation.apply(...options), /pruned/);
        assert.deepEqual(await written(), before, `kubectl apply ${options.join(' ')}`);
        assert.deepEqual(await installation.exposing(), []);
      }
      assert.equal(await installation.run(['get', 'pods', operators, '-o', 'name']), '');
    } finally {
      // Restore the operator pods, which the following drills need.
      await installation.change();
      await installation.rolledOut('deployment/operator');
      await waitFor(
        'the operators to resume',
        async () => (await holdfast('resume')) !== '',
        60_000,
      );
    }
  },
);

// The release check has no rows for these drills.
for (const name of ['pod-delete-mysql-primary', 'node-kill'])
  test(`the drill ${name} passes`, { ...DRILL, skip: missingCommands(name) }, (t) =>
    drill(t, name),
  );

slowTest("pods update /etc/hosts when a member's Service is recreated", DRILL, async () => {
  await installation.run(['delete', 'service', 'mysql-1']);
  await installation.apply();
  const address = (await installation.get('services', 'mysql-1')).spec.clusterIP;
  const entry = `\n${address} mysql-1.mysql.holdfast-test.svc.cluster.local `;
  for (const [pod, container] of [
    ['mysql-0', 'mysql'],
    ['mysql-0', 'sync-proxy'],
    ['deployment/web', 'web'],
    ['deployment/operator', 'migrations'],
  ] as const) {
    const read = ['exec', pod, '-c', container, '--', 'cat', '/etc/hosts'];
    const hasEntry = async () => (await installation.run(read)).includes(entry);
    await waitFor(`the new ClusterIP in ${pod}`, hasEntry, 90_000, 1000);
  }
});

const REDIS_INFO = '. /etc/holdfast/access.sh; redis_cli INFO replication keyspace';

for (const [layer, servers] of [
  ['sharded', 3],
  ['double', 2],
] as const) {
  slowTest(
    `after redis.layer is changed to ${layer}, the cache survives the loss of a Redis server`,
    DRILL,
    async (t) => {
      await installation.change(`redis.layer=${layer}`);
      await installation.rolledOut('statefulset/redis', 'deployment/web');
      await drill(t, 'container-kill-redis');
      let start = 0;
      for (const pod of podNames('redis').slice(0, servers)) {
        const info = (): Promise<string> =>
          installation.exec({ pod, container: 'redis' }, REDIS_INFO);
        assert.match(await info(), /^role:master/m, `${pod} must follow no other server`);
        await waitFor(
          `pages in ${pod}`,
          async () => {
            await fetch(`${URLS[0]}/api/property?start=${(start += 1)}`, { method: 'HEAD' });
            return /^db0:keys=/m.test(await info());
          },
          60_000,
        );
      }
    },
  );
}

slowTest('the history has three failovers after a restart of all pods', DRILL, () =>
  checkHistoryAfterRestart(installation),
);
