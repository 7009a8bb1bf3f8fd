import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import {
  CERTIFICATE_SECRET,
  PORTS,
  REDIS_CLI,
  certifiedNames,
} from '../../common/deployment/kubernetes.ts';
import { Kube } from '../../common/kubernetes-client/client.ts';
import { waitFor } from '../../drills/harness/wait.ts';
import { planCertificates } from '../../operator/kubernetes/secrets/certificate.ts';
import { Forwards } from '../../platform/kubernetes/access/forwards.ts';
import { secretValues } from '../../platform/kubernetes/objects.ts';
import { servedCertificate } from '../../platform/kubernetes/testing.ts';
import { slowTest } from '../../testing/tiers.ts';
import { TestNamespace, until } from './namespace.ts';

/** Tests the manifests of Redis and Sentinel, without the rest of the installation. */
const LIMIT = { timeout: 100_000 };
const PODS = ['redis-0', 'redis-1', 'redis-2'];
const SENTINELS = ['sentinel-0', 'sentinel-1', 'sentinel-2'];
const space = new TestNamespace();

const kubectl = (...args: readonly string[]): string => space.kubectl(args);
const sh = (pod: string, container: string, script: string): string =>
  kubectl('exec', pod, '-c', container, '--', 'sh', '-c', script);
const AUTHENTICATED_CLI = `REDISCLI_AUTH=$(cat /etc/holdfast-passwords/redis) timeout 2 ${REDIS_CLI}`;
const redis = (pod: string, command: string): string =>
  sh(pod, 'redis', `${AUTHENTICATED_CLI} ${command}`);
const roleOf = (pod: string): string => redis(pod, 'ROLE').split('\n')[0] ?? '';
const host = (pod: string): string => `${pod}.${space.name}.svc.cluster.local`;

/**
 * Returns one line for each server's role, then for each Sentinel's master, then for each
 * Sentinel's replicas.
 */
function views(): readonly string[] {
  const sentinel = (pod: string): string => `-h ${host(pod)} -p 26379 SENTINEL`;
  const queries = [
    ...PODS.map((pod) => `-h ${host(pod)} ROLE`),
    ...SENTINELS.map((pod) => `${sentinel(pod)} GET-MASTER-ADDR-BY-NAME holdfast`),
    ...SENTINELS.map(
      (pod) => `${sentinel(pod)} REPLICAS holdfast | sed -n '/^\\(flags\\|role-reported\\)$/{n;p}'`,
    ),
  ];
  // All queries share one exec, because starting kubectl takes much longer than the queries.
  const script = queries.map((query) => `echo reply $(${AUTHENTICATED_CLI} ${query})`).join('; ');
  return sh('redis-2', 'redis', script).split('\n');
}

/**
 * Returns the master once two replicas have caught up, and all Sentinels agree on every server's
 * role. The roles matter because a Sentinel that still sees a replica as a second master would undo
 * a later promotion of that replica.
 */
function masterIn(replies: readonly string[]): string | undefined {
  const master = PODS.find((_, index) => replies[index]?.startsWith('reply master '));
  if (master === undefined) return undefined;
  const address = `${host(master)} 6379`;
  const expected = [
    ...PODS.map((pod) => (pod === master ? 'master' : `slave ${address} connected`)),
    ...SENTINELS.map(() => address),
    ...SENTINELS.map(() => 'slave slave slave slave'),
  ];
  return expected.every((text, index) => replies[index]?.startsWith(`reply ${text}`))
    ? master
    : undefined;
}

async function settled(): Promise<string> {
  let master = '';
  await until('one master, and everybody knows it', () => {
    const replies = views();
    master = masterIn(replies) ?? assert.fail(replies.join('\n'));
    return true;
  });
  return master;
}

before(async () => {
  await space.install('60-redis.yaml');
  await settled();
}, LIMIT);
after(() => space.remove(), LIMIT);

test(
  "deleting the Redis master's pod causes a Redis failover that loses no data",
  LIMIT,
  async () => {
    const old = await settled();
    redis(old, 'SET kept before');
    kubectl('delete', 'pod', old);
    await until('the pod is back', () => roleOf(old) === 'slave');
    const master = await settled();
    assert.notEqual(master, old);
    assert.equal(redis(master, 'GET kept'), 'before');
  },
);

test("a killed Redis master restarts without wiping the Redis replicas' data", LIMIT, async () => {
  const old = await settled();
  redis(old, 'SET kept still');
  sh(
    old,
    'redis',
    'for folder in /proc/[0-9]*; do case $(tr "\\0" " " <$folder/cmdline) in "redis-server *:6379"*) kill -9 ${folder#/proc/};; esac; done',
  );
  const restarts = 'jsonpath={.status.containerStatuses[?(@.name=="redis")].restartCount}';
  await until('it was started again', () => kubectl('get', 'pod', old, '-o', restarts) === '1');
  const master = await settled();
  assert.equal(redis(master, 'GET kept'), 'still');
});

slowTest(
  'after all Sentinel pods are deleted, the new Sentinels find the current Redis master',
  LIMIT,
  async () => {
    if ((await settled()) === 'redis-0') {
      kubectl('delete', 'pod', 'redis-0');
      await until('the pod is back', () => roleOf('redis-0') === 'slave');
    }
    const master = await settled();
    kubectl('delete', 'pod', ...SENTINELS);
    assert.equal(await settled(), master);
  },
);

test(
  'after REPLICAOF points the Redis master at a nonexistent host, the same server becomes master again and keeps its data',
  LIMIT,
  async (t) => {
    // Make every replica ineligible for promotion, so that the Sentinels cannot fail over.
    for (const pod of PODS) redis(pod, 'CONFIG SET replica-priority 0');
    t.after(() => PODS.forEach((pod, n) => redis(pod, `CONFIG SET replica-priority ${100 + n}`)));
    // A Sentinel reads the priorities only every ten seconds, and fails over with the old ones.
    const priorities = (pod: string): string =>
      sh(
        pod,
        'sentinel',
        `${AUTHENTICATED_CLI} -p 26379 SENTINEL REPLICAS holdfast | sed -n '/^slave-priority$/{n;p}'`,
      );
    await until('the Sentinels know the priorities', () =>
      SENTINELS.every((pod) => priorities(pod) === '0\n0'),
    );
    const master = await settled();
    redis(master, 'SET kept again');
    assert.equal(redis(master, `REPLICAOF ${host('redis-8')} 6379`), 'OK');
    assert.equal(await settled(), master);
    assert.equal(redis(master, 'GET kept'), 'again');
  },
);

test(
  'exactly one Redis master is elected after all Redis and Sentinel pods are deleted',
  LIMIT,
  async () => {
    kubectl('delete', 'pod', ...PODS, ...SENTINELS, '--force', '--grace-period=0');
    const master = await settled();
    assert.equal(redis(master, 'SET again works'), 'OK');
  },
);

test('Redis and Sentinel reject connections without TLS', LIMIT, () => {
  for (const server of ['redis', 'sentinel'] as const) {
    const pod = `${server}-0`;
    const port = PORTS[server];
    assert.equal(sh(pod, server, `${AUTHENTICATED_CLI} -p ${port} PING`), 'PONG');
    const plain = AUTHENTICATED_CLI.replace(REDIS_CLI, 'redis-cli');
    assert.doesNotMatch(sh(pod, server, `${plain} -p ${port} PING 2>&1 || :`), /PONG|NOAUTH/);
  }
});

test(
  'all Redis servers and Sentinels load a renewed TLS certificate without a restart',
  LIMIT,
  async (t) => {
    const kube = new Kube(space.name);
    const forwards = new Forwards(kube);
    t.after(() => forwards.close());
    const served = (): Promise<readonly string[]> =>
      Promise.all([
        ...PODS.map((pod) => servedCertificate(forwards, { pod, port: PORTS.redis })),
        ...SENTINELS.map((pod) => servedCertificate(forwards, { pod, port: PORTS.sentinel })),
      ]);
    const master = await settled();
    redis(master, 'SET kept through');
    const old = new Set(await served());
    assert.equal(old.size, 2, 'one for the servers, and one for the Sentinels');
    const { data } = await kube.get('secrets', CERTIFICATE_SECRET.name);
    const { 'redis.crt': _, 'sentinel.crt': __, ...rest } = secretValues(data);
    const stringData = await planCertificates(rest, certifiedNames(space.name), Date.now());
    kubectl('patch', 'secret', CERTIFICATE_SECRET.name, '-p', JSON.stringify({ stringData }));
    // Annotating the pods makes the kubelet refresh their Secrets now, instead of within a minute.
    kubectl('annotate', 'pods', ...PODS, ...SENTINELS, `holdfast/test=${Date.now()}`);
    await waitFor(
      'the new certificate',
      async () => (await served()).every((one) => !old.has(one)),
      60_000,
      1000,
    );
    assert.equal(await settled(), master);
    assert.equal(redis(master, 'GET kept'), 'through');
  },
);
