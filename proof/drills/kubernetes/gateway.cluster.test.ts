import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { podNames } from '../../../common/kubernetes.ts';
import { OPERATOR_API } from '../../../common/operator-api.ts';
import { Kubectl } from '../../../kubectl/kubectl.ts';
import { kubernetesStack } from '../../../kubectl/running-stack.ts';
import { slowTest } from '../../../local/testing/tiers.ts';
import { waitFor } from '../../../local/testing/wait.ts';
import type { Failure } from './testing/application-process.ts';
import { Application, primaryPod } from './testing/application.ts';
import { IMAGE, Installation } from './testing/installation.ts';

/* drills.cluster.test.ts deletes the primary's pod under the same application. */

const NAMESPACE = 'holdfast-gateway';
const STEP = { limitMs: 300_000 };
const kubectl = new Kubectl(NAMESPACE);

const nodeOf = (pod: string) => kubectl.run(['get', 'pod', pod, '-o', 'jsonpath={.spec.nodeName}']);

/** @returns the node, which has the indexes of these gateways */
async function movePrimary(fits: (gateways: readonly number[]) => boolean) {
  const nodes = await Promise.all(['gateway-0', 'gateway-1'].map(nodeOf));
  for (const to of podNames('mysql')) {
    const node = await nodeOf(to);
    const gateways = [0, 1].filter((index) => nodes[index] === node);
    if (!fits(gateways)) continue;
    const order = { path: OPERATOR_API.switchover, body: { to }, ...STEP };
    const isPrimary = async () => {
      if ((await primaryPod(kubectl)) === to) return true;
      // Refused while a member catches up.
      await kubernetesStack(NAMESPACE)
        .tellOperator(order)
        .catch(() => undefined);
      return false;
    };
    await waitFor(`${to} to be the primary`, isPrimary, STEP.limitMs, 1000);
    return { node, gateways };
  }
  return assert.fail('This test needs three nodes with one member each, and two with a gateway.');
}

const rolledOut = (name: string) => kubectl.run(['rollout', 'status', `statefulset/${name}`], STEP);

async function drain(node: string) {
  // The application's own pod stays.
  const options = ['--delete-emptydir-data', '--pod-selector=app.kubernetes.io/name=holdfast'];
  try {
    await kubectl.run(['drain', node, '--ignore-daemonsets', ...options], STEP);
  } finally {
    await kubectl.run(['uncordon', node]);
  }
  await rolledOut('mysql');
  await rolledOut('gateway');
}

/** The gateways that closed a single connection. Each must have done so between two transactions. */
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
  const ssl = { ca: atob(await kubectl.run(encoded)), verifyIdentity: true };
  const who = 'SELECT CURRENT_USER()';
  assert.deepEqual(await application.query(who, { user: 'secure', ssl }), [['secure@%']]);
  assert.equal(await application.query(who, { user: 'secure' }), 'ER_ACCESS_DENIED_ERROR');
  const [[, version]] = (await application.query("SHOW STATUS LIKE 'Ssl_version'")) as [string[]];
  assert.equal(version, 'TLSv1.3', 'between the gateway and the member');
  const isOnReplica = async () =>
    JSON.stringify(await application.query('SELECT @@read_only', { port: 3307 })) === '[[1]]';
  await waitFor('a read from a replica', isOnReplica, 60_000);
}

async function restriction(t: TestContext, installation: Installation, application: Application) {
  const allow = async (...settings: string[]) => {
    await installation.synth(['gateway.replicas=2', ...settings], t.signal);
    await installation.apply(t.signal);
  };
  const sees = (outcome: string) => async () =>
    JSON.stringify(await application.query('SELECT 1', { connectTimeout: 3000 })) === outcome;
  const own = `gateway.clients.namespaces=${application.kubectl.namespace}`;
  await allow(own, 'gateway.clients.podLabel=app=shop');
  await waitFor('the policy to drop a pod without the label', sees('"ETIMEDOUT"'), 60_000);
  await application.kubectl.run(['label', 'pod', 'shop', 'app=shop']);
  await waitFor('the policy to admit the labeled pod', sees('[[1]]'), 60_000);
  await allow('gateway.clients.namespaces=another');
  await waitFor('the policy to drop the namespace', sees('"ETIMEDOUT"'), 60_000);
}

slowTest('an application uses the gateway', { timeout: 1_200_000 }, async (t) => {
  const installation = await Installation.prepare(NAMESPACE, IMAGE, t.signal);
  t.after(() => installation.remove());
  await installation.synth(['gateway.replicas=2'], t.signal);
  await installation.install(t.signal);
  const application = await Application.start(t, NAMESPACE);

  await t.test('TLS on both sides, REQUIRE SSL, and the read port', () => logins(application));

  await t.test("draining the primary's node fails nothing if it has no gateway", async (step) => {
    const { node } = await movePrimary((gateways) => gateways.length === 0);
    assert.deepEqual(await application.writeDuring(step, () => drain(node)), []);
  });

  await t.test('if it has one, that closes its connections between transactions', async (step) => {
    const { node, gateways } = await movePrimary((there) => there.length === 1);
    assert.deepEqual(closedBy(await application.writeDuring(step, () => drain(node))), gateways);
  });

  await t.test('a rolling restart fails no transaction that has begun', async (step) => {
    const failures = await application.writeDuring(step, async () => {
      await kubectl.run(['rollout', 'restart', 'statefulset/gateway']);
      await rolledOut('gateway');
    });
    assert.deepEqual(closedBy(failures), [1, 0]);
  });

  await t.test('gateway.clients limits who connects', (step) =>
    restriction(step, installation, application),
  );
});
