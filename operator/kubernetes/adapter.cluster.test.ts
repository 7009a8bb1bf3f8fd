import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { after, before, test } from 'node:test';
import { pino } from 'pino';
import { kubectl } from '../../charts-ts/testing/namespace.ts';
import type { Api } from '../../common/kubernetes-client/api.ts';
import { SECRET_KEYS } from '../../common/security/secrets.ts';
import { STRICT, waitFor } from '../../drills/harness/wait.ts';
import { operatorConfig } from '../config.ts';
import { type Host, CLOCK, startOperator, type Operator } from '../operator.ts';
import { admitPods } from './admission.ts';
import { openKubernetes } from './platform.ts';
import { CertificateReconciler } from './secrets/certificate.ts';
import { ensureSecret } from './secrets/secret.ts';
import { State } from './state.ts';
import { accountApi, makeNamespace, type TestNamespace } from './testing/cluster.ts';
import { replacePod } from './workloads/replace.ts';

const LIMIT = { timeout: 60_000 };
/** Nothing listens at these addresses: the tests cover only the Kubernetes side. */
const MEMBERS = ['mysql-0', 'mysql-1', 'mysql-2'].map((name) => `${name}=127.0.0.1:1/1`).join();
const warnings: string[] = [];
const LOG = pino({ level: 'warn' }, { write: (line: string) => void warnings.push(line) });
let namespace: TestNamespace;
let account: Api;
const running: { operator: Operator; host: Host }[] = [];

before(async () => {
  namespace = await makeNamespace();
  account = await accountApi(namespace);
}, LIMIT);
after(async () => {
  await Promise.all(running.map(({ operator, host }) => operator.stop().then(() => host.close())));
  account.close();
  await namespace.remove();
}, LIMIT);

async function hostNamed(name: string): Promise<Host> {
  const config = operatorConfig({
    PLATFORM: 'kubernetes',
    OPERATOR_PORT: '1',
    MYSQL_MEMBERS: MEMBERS,
    POD_NAME: name,
    POD_UID: `uid-of-${name}`,
    POD_NAMESPACE: namespace.name,
  });
  assert.ok(config.platform === 'kubernetes');
  return openKubernetes(config, LOG, account);
}

async function operate(name: string): Promise<Operator> {
  const host = await hostNamed(name);
  const operator = startOperator({ name, host, log: LOG });
  running.push({ operator, host });
  return operator;
}

const secretPath = (): string => namespace.paths.secrets('holdfast-passwords');
const readData = async (path: string): Promise<Readonly<Record<string, string>>> =>
  (await namespace.api.call<{ data?: Record<string, string> }>({ verb: 'get', path })).data ?? {};

test(
  'two operators that concurrently generate passwords for an empty Secret end up with the same passwords',
  LIMIT,
  async () => {
    await namespace.create('secrets', { metadata: { name: 'holdfast-passwords' } });
    const [first, second] = await Promise.all([hostNamed('operator-a'), hostNamed('operator-b')]);
    assert.deepEqual(first.passwords, second.passwords);
    const data = await readData(secretPath());
    assert.deepEqual(Object.keys(data).sort(), [...SECRET_KEYS].sort());
    assert.equal(new Set(Object.values(data)).size, SECRET_KEYS.length);
    assert.equal(
      Buffer.from(data['holdfast_operator'] ?? '', 'base64').toString(),
      first.passwords.operator,
    );
    assert.equal(first.passwords.operator.length, 32);
  },
);

test(
  "after kubectl apply of the password Secret, the operator removes the passwords from the Secret's annotations, and kubectl apply --prune keeps the Secret",
  LIMIT,
  async () => {
    const data = await readData(secretPath());
    const { name } = namespace;
    const metadata = { name: 'holdfast-passwords', labels: { applied: 'yes' } };
    kubectl(
      ['-n', name, 'apply', '-f', '-'],
      [{ apiVersion: 'v1', kind: 'Secret', metadata, data }],
    );
    const annotations = (): string =>
      kubectl([
        '-n',
        name,
        'get',
        'secret',
        metadata.name,
        '-o',
        'jsonpath={.metadata.annotations}',
      ]).out;
    assert.ok(annotations().includes(data['root'] ?? 'no password'));
    await hostNamed('operator-a');
    assert.deepEqual(
      Object.values(data).filter((value) => annotations().includes(value)),
      [],
    );
    const other = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { ...metadata, name: 'other' } };
    kubectl(['-n', name, 'apply', '--prune', '-l', 'applied=yes', '-f', '-'], [other]);
    assert.deepEqual(await readData(secretPath()), data);
  },
);

test(
  'once the cluster has data, the operator recreates a deleted password Secret only if it still knows the original passwords',
  LIMIT,
  async () => {
    const hasData = () => Promise.resolve(true);
    const ensure = (known = {}) =>
      ensureSecret({ api: account, path: namespace.paths.secrets(), known, hasData });
    const { passwords } = await ensure();
    await namespace.delete('secrets', 'holdfast-passwords');
    await assert.rejects(ensure(), /the existing data depends on it. Restore the Secret/);
    await ensure(passwords);
    assert.deepEqual((await ensure()).passwords, passwords);
  },
);

test('a deleted certificate is reissued by the same CA', LIMIT, async () => {
  const { api, paths, name } = namespace;
  const keeper = new CertificateReconciler(account, { paths, namespace: name, mysql: 'operator' });
  const { ca } = await keeper.keep();
  assert.deepEqual(await keeper.keep(), { ca, changed: false });
  await api.call({ verb: 'delete', path: paths.secrets('holdfast-tls') });
  assert.deepEqual(await keeper.keep(), { ca, changed: true });
});

test(
  "after the operator's ConfigMap is deleted, a new operator still detects that the cluster was initialized",
  LIMIT,
  async () => {
    const { api, paths } = namespace;
    await makeClaim('data-mysql-0', 'mysql');
    const state = new State(account, paths);
    assert.equal(state.initialized, true);
    assert.equal(await state.load(), false);
    await state.markInitialized();
    assert.equal((await readData(paths.configMaps('holdfast-state')))['initialised'], 'yes');
    await api.call({ verb: 'delete', path: paths.configMaps('holdfast-state') });
    const later = new State(account, paths);
    assert.equal(await later.load(), true);
    await later.keepMark();
    await admitPods({ api: account, paths, state: later });
    assert.deepEqual(await readData(paths.configMaps('holdfast-state')), {
      initialised: 'yes',
      'pods-may-start': 'yes',
    });
  },
);

test(
  "the operator's Role permits scaling, taking pods out of service and creating Events",
  {
    timeout: 90_000,
  },
  async (t) => {
    const inService = (value: string) => async () =>
      (await namespace.get('pods', 'web-1')).metadata.labels?.['holdfast/in-service'] === value;
    await makeDeployment('web', '3');
    await makeDeployment('edge', '2');
    const webs = await Promise.all(['127.0.0.81', '127.0.0.82', '127.0.0.83'].map(startWeb));
    t.after(() => Promise.all(webs.map(({ close }) => close())));
    for (const [index, { host }] of webs.entries())
      await namespace.pod(
        `web-${index}`,
        { 'app.kubernetes.io/component': 'web', 'holdfast/in-service': 'yes' },
        { phase: 'Running', podIP: host, podIPs: [{ ip: host }] },
      );
    await namespace.pod('mysql-0', {
      'app.kubernetes.io/component': 'mysql',
      'holdfast/in-service': 'yes',
    });
    const operator = await operate('operator-a');
    await waitFor(
      'the first scale',
      async () => (await replicasOf('web')) === 3 && (await replicasOf('edge')) === 2,
      STRICT,
    );
    await CLOCK.sleep(1000);
    await waitFor('it to be in service', inService('yes'), STRICT);
    const from = performance.now();
    webs[1]?.freeze();
    await waitFor('the withdrawal', inService('no'), STRICT);
    const took = performance.now() - from;
    t.diagnostic(`withdrawn after ${Math.round(took)} ms`);
    webs[2]?.freeze();
    await waitFor('all to be kept when more than half are silent', inService('yes'), STRICT);
    webs[2]?.thaw();
    await waitFor('one to be withdrawn again', inService('no'), STRICT);
    webs[1]?.thaw();
    await waitFor('it to be put back', inService('yes'), STRICT);
    operator.context.journal.note('REPLICATION_STARTED', 'mysql-0 was mentioned');
    await waitFor(
      'the event',
      async () =>
        (await namespace.list('events')).some(
          ({ message, involvedObject }) =>
            message === 'mysql-0 was mentioned' && involvedObject.name === 'mysql-0',
        ),
      STRICT,
    );
    await namespace.patch('deployments', 'web', { spec: { replicas: 5 } });
    await CLOCK.sleep(5500);
    assert.equal(await replicasOf('web'), 5);
    await namespace.delete('deployments', 'web');
    await makeDeployment('web', '3');
    await waitFor(
      'the first scale of a new one',
      async () => (await replicasOf('web')) === 3,
      STRICT,
    );
    assert.deepEqual(
      warnings.filter((line) => line.includes('forbidden')),
      [],
    );
  },
);

test(
  'pausing one operator pauses all operators, including one that starts later',
  LIMIT,
  async () => {
    const another = await operate('operator-b');
    const platforms = running.map(({ host }) => host.platform);
    const arePaused = (paused: boolean) => (): boolean =>
      running.every(({ host }) => host.platform.paused() === paused);
    assert.equal(another.context.platform.paused(), false);
    await platforms[0]?.recordPause(true);
    await waitFor('both to be paused', arePaused(true), STRICT);
    assert.equal((await operate('operator-c')).context.platform.paused(), true);
    await platforms[1]?.recordPause(false);
    await waitFor('all to act again', arePaused(false), STRICT);
  },
);

test(
  'replacing a pod on a permanently lost node deletes both the pod and its volume claim',
  LIMIT,
  async () => {
    await makeClaim('data-redis-9', 'redis');
    await namespace.pod('redis-9', { 'app.kubernetes.io/component': 'redis' });
    const pod = await namespace.get('pods', 'redis-9');
    pod.spec.volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data-redis-9' } }];
    await replacePod(account, namespace.paths, pod);
    await waitFor('no pod', async () => !(await namespace.find('pods', 'redis-9')), STRICT);
    await waitFor(
      'no claim',
      async () => !(await namespace.find('claims', 'data-redis-9')),
      STRICT,
    );
  },
);

async function makeClaim(name: string, component: string): Promise<void> {
  const labels = { 'app.kubernetes.io/name': 'holdfast', 'app.kubernetes.io/component': component };
  const spec = {
    accessModes: ['ReadWriteOnce'],
    storageClassName: 'none',
    resources: { requests: { storage: '1Mi' } },
  };
  await namespace.create('claims', { metadata: { name, labels }, spec });
}

async function makeDeployment(name: string, replicas: string): Promise<void> {
  const matchLabels = { test: name };
  const template = {
    metadata: { labels: matchLabels },
    spec: { schedulerName: 'nobody', containers: [{ name, image: 'none:none' }] },
  };
  await namespace.create('deployments', {
    metadata: { name, annotations: { 'holdfast/initial-replicas': replicas } },
    spec: { selector: { matchLabels }, template },
  });
}

const replicasOf = async (name: string) => (await namespace.get('deployments', name)).spec.replicas;

interface Web {
  readonly host: string;
  /** Makes the server accept connections but never respond. */
  readonly freeze: () => void;
  readonly thaw: () => void;
  readonly close: () => Promise<void>;
}

async function startWeb(host: string): Promise<Web> {
  let frozen = false;
  const server: Server = createServer((_request, response) => void (frozen || response.end('ok')));
  server.listen(8080, host);
  await once(server, 'listening');
  return {
    host,
    freeze: () => (frozen = true),
    thaw: () => (frozen = false),
    close: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}
