import assert from 'node:assert/strict';
import { podNames } from '../../common/deployment/kubernetes.ts';
import { OPERATOR_API } from '../../common/deployment/operator-api.ts';
import { EPOCH_TABLE } from '../../common/names.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { kubernetesStack } from '../../platform/kubernetes/status/running-stack.ts';
import { slowTest } from '../tiers.ts';
import type { Failure } from './fixtures/application-process.ts';
import { Application } from './fixtures/application.ts';
import { Installation } from './fixtures/installation.ts';
import { asRoot } from './fixtures/tls.ts';

const NAMESPACE = 'holdfast-gateway';
const STEP = { timeoutMs: 300_000 };
/**
 * Disables the gateway's shutdown grace period, in which it waits for clients to disconnect. The
 * test application never disconnects, so the wait would only slow the test.
 */
const SETTINGS = ['databaseOnly=true', 'gateway.graceSeconds=0'];
const installation = new Installation(NAMESPACE, SETTINGS);
const { holdfast } = installation;

const nodeOf = (pod: string) =>
  installation.run(['get', 'pod', pod, '-o', 'jsonpath={.spec.nodeName}']);

/**
 * Moves the primary to a node whose gateways satisfy `fits`.
 * @returns the node, and the indexes of the gateways on it
 */
async function movePrimary(fits: (gateways: readonly number[]) => boolean) {
  const nodes = await Promise.all(['gateway-0', 'gateway-1'].map(nodeOf));
  for (const to of podNames('mysql')) {
    const node = await nodeOf(to);
    const gateways = [0, 1].filter((index) => nodes[index] === node);
    if (!fits(gateways)) continue;
    const command = { path: OPERATOR_API.switchover, body: { to }, ...STEP };
    const isPrimary = async () => {
      if ((await installation.primary()) === to) return true;
      // This call throws while a member is catching up, because the operator then rejects
      // switchovers. waitFor retries the call, and on timeout reports the last rejection as the
      // cause.
      await kubernetesStack(NAMESPACE).sendToOperator(command);
      return false;
    };
    await waitFor(`${to} to be the primary`, isPrimary, STEP.timeoutMs, 1000);
    return { node, gateways };
  }
  return assert.fail('This test needs three nodes with one member each, and two with a gateway.');
}

async function drain(node: string) {
  // Evict only holdfast's pods, so that the application keeps running.
  const options = ['--delete-emptydir-data', '--pod-selector=app.kubernetes.io/name=holdfast'];
  try {
    await installation.run(['drain', node, '--ignore-daemonsets', ...options], STEP);
  } finally {
    await installation.run(['uncordon', node]);
  }
  await installation.rolledOut('statefulset/mysql', 'statefulset/gateway');
}

/**
 * Returns the gateways that closed a connection of the `single` client, which uses no connection
 * pool. Asserts that each connection was closed between transactions.
 */
function closedBy(failures: readonly Failure[]) {
  const singles = failures.filter(({ client }) => client === 'single');
  assert.deepEqual(
    singles.filter(({ sql }) => sql !== 'BEGIN'),
    [],
  );
  return [...new Set(singles.map(({ gateway }) => gateway))];
}

async function logins(application: Application) {
  const encoded = ['get', 'secret', 'holdfast-tls', '-o', String.raw`jsonpath={.data.ca\.crt}`];
  const ssl = { ca: atob(await installation.run(encoded)), verifyIdentity: true };
  const who = 'SELECT CURRENT_USER()';
  assert.deepEqual(await application.query(who, { user: 'secure', ssl }), [['secure@%']]);
  assert.equal(await application.query(who, { user: 'secure' }), 'ER_ACCESS_DENIED_ERROR');
  const [[, version]] = (await application.query("SHOW STATUS LIKE 'Ssl_version'")) as [string[]];
  assert.equal(version, 'TLSv1.3', 'between the gateway and the member');
  const isOnReplica = async () =>
    JSON.stringify(await application.query('SELECT @@read_only', { port: 3307 })) === '[[1]]';
  await waitFor('a read from a replica', isOnReplica, 60_000);
}

async function restriction(application: Application) {
  const sees = (outcome: string) => async () =>
    JSON.stringify(await application.query('SELECT 1', { connectTimeout: 3000 })) === outcome;
  const own = `gateway.clients.namespaces=${application.kubectl.namespace}`;
  await installation.change(own, 'gateway.clients.podLabel=app=shop');
  await waitFor('the policy to drop a pod without the label', sees('"ETIMEDOUT"'), 60_000);
  await application.kubectl.run(['label', 'pod', 'shop', 'app=shop']);
  await waitFor('the policy to admit the labeled pod', sees('[[1]]'), 60_000);
  await installation.change('gateway.clients.namespaces=another');
  await waitFor('the policy to drop the namespace', sees('"ETIMEDOUT"'), 60_000);
  await installation.change();
  await waitFor('the policy to admit any pod', sees('[[1]]'), 60_000);
}

slowTest(
  'an application on Kubernetes keeps working through the gateway during pod deletions and node drains',
  { timeout: 1_200_000 },
  async (t) => {
    await installation.prepare(t);
    await installation.apply();
    await installation.rolledOut('statefulset/mysql', 'statefulset/gateway');
    const application = await Application.start(t, installation);

    await t.test(
      'logins work with TLS on both sides of the gateway, with REQUIRE SSL, and on the read port',
      () => logins(application),
    );

    await t.test('the status and logs commands include the gateways', async () => {
      assert.match(await holdfast('status'), /gateway-1 .*proxy/);
      assert.match(await holdfast('logs', 'gateway-1'), /The gateway is listening/);
    });

    await t.test('500 CPU-heavy queries at once cause no failover', async (step) => {
      const epoch = async () =>
        asRoot(installation, await installation.primary(), `SELECT epoch FROM ${EPOCH_TABLE}`);
      const before = await epoch();
      const heavy = "SELECT /*+ MAX_EXECUTION_TIME(8000) */ BENCHMARK(1e9, SHA2('a', 256))";
      assert.deepEqual(await application.writeDuring(step, () => application.burst(heavy)), []);
      assert.equal(await epoch(), before);
    });

    await t.test("no statement fails when the primary's pod is deleted", async (step) => {
      const failures = await application.writeDuring(step, async () => {
        await installation.run(['delete', 'pod', await installation.primary()], STEP);
        await installation.rolledOut('statefulset/mysql');
      });
      assert.deepEqual(failures, []);
    });

    await t.test('a drained gateway closes its connections between transactions', async (step) => {
      const { node, gateways } = await movePrimary((indexes) => indexes.length === 1);
      assert.deepEqual(closedBy(await application.writeDuring(step, () => drain(node))), gateways);
    });

    await t.test('gateway.clients restricts which pods can connect', () =>
      restriction(application),
    );

    await t.test(
      "no statement fails when the primary's node is drained and that node runs no gateway",
      async (step) => {
        const { node } = await movePrimary((gateways) => gateways.length === 0);
        assert.deepEqual(await application.writeDuring(step, () => drain(node)), []);
      },
    );
  },
);
