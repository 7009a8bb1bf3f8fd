import {
  APPLIED_PATH,
  hasApplied,
  passwordVariable,
  type Applied,
} from '../../../common/deployment/gateway-settings.ts';
import { PASSWORDS_PATH, PORTS, SECRET } from '../../../common/deployment/kubernetes.ts';
import { shardNamespace, shardSecret } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { LOOPBACK, USERS } from '../../../common/names.ts';
import type { Installation, Unit } from '../../maintenance/installation.ts';
import { refreshPods, retryLater, rollOut } from './rollout.ts';
import { secretStore } from './stores.ts';

/**
 * A pod template annotation that triggers a rolling restart. Its value identifies the restart
 * request, so a retry does not restart the pods again.
 */
const RESTARTED_FOR = 'holdfast/restarted-for';

/**
 * A script that asks a gateway over HTTP which settings it has loaded. It uses bash, because a
 * second Node process would count against the gateway's memory limit.
 */
const GET_APPLIED = String.raw`exec bash -c 'exec 3<>/dev/tcp/${LOOPBACK}/${PORTS.gatewayMetrics} &&
  printf "GET ${APPLIED_PATH} HTTP/1.0\r\n\r\n" >&3 && tail -n 1 <&3'`;

/**
 * Returns the gateway pods that have not applied a Secret change yet, and triggers a refresh of
 * their volumes. A terminating pod still has clients but gets no volume updates, so the result
 * includes such a pod until it has exited.
 */
export const gatewaysWithout = (
  kube: Kube,
  isWanted: (applied: Applied) => boolean,
): Promise<readonly string[]> =>
  refreshPods(kube, 'gateway', GET_APPLIED, (body) => isWanted(JSON.parse(body) as Applied));

interface Client extends Unit {
  readonly update: (token: string) => Promise<void>;
}

async function requireNone(stale: readonly string[]): Promise<void> {
  if (stale.length > 0) await retryLater(`the new passwords have not reached ${stale.join(', ')}`);
}

/** A workload that has passwords in its environment, and so must be restarted to update them. */
const restarted = (kube: Kube, kind: 'web' | 'operator' | 'backup'): Client => ({
  name: `${kube.namespace}/${kind}`,
  kind,
  update: (token) => rollOut(kube, kind, { metadata: { annotations: { [RESTARTED_FOR]: token } } }),
});

/**
 * A workload that reads passwords from a Secret volume, so a rotation only has to wait until the
 * mounted files are updated.
 */
const mounting = (kube: Kube, kind: 'mysql' | 'redis' | 'sentinel', key: string): Client => ({
  name: `the password files of ${kind}`,
  kind,
  async update() {
    const { value } = await secretStore(kube).read();
    const script = `cat ${PASSWORDS_PATH}/${key}`;
    await requireNone(await refreshPods(kube, kind, script, (text) => text === value[key]));
  },
});

const gateways = (first: Kube, own: Kube, shard: number): Client => ({
  name: 'the gateways',
  kind: 'gateway',
  async update() {
    const { value } = await secretStore(own).read();
    const wanted = { [passwordVariable(shard)]: value[USERS.service] ?? '' };
    await requireNone(await gatewaysWithout(first, (applied) => hasApplied(applied, wanted)));
  },
});

/** The copied Secret from which the pods of shard 0 get the passwords of an additional shard. */
const copiedSecret = (first: Kube, own: Kube, shard: number): Client => ({
  name: `the Secret ${shardSecret(shard)}`,
  kind: 'secret',
  async update() {
    const {
      metadata: { name, resourceVersion },
    } = await first.get('secrets', shardSecret(shard));
    const { value } = await secretStore(own).read();
    const stringData = {
      [USERS.service]: value[USERS.service],
      [USERS.operator]: value[USERS.operator],
    };
    await first.patch('secrets', name, { metadata: { resourceVersion }, stringData });
  },
});

/**
 * Lists and updates the workloads and Secrets that hold a copy of a shard's passwords.
 * @param first the client for the namespace of shard 0
 */
export function passwordClients(
  first: Kube,
  shard: number,
): Pick<Installation, 'clients' | 'restart'> {
  const own = first.in(shardNamespace(first.namespace, shard));
  const clients = async (): Promise<readonly Client[]> => [
    ...(shard === 0
      ? [mounting(own, 'redis', SECRET.redis), mounting(own, 'sentinel', SECRET.redis)]
      : [copiedSecret(first, own, shard), restarted(own, 'operator')]),
    mounting(own, 'mysql', SECRET.root),
    ...((await first.find('deployments', 'web')) ? [restarted(first, 'web')] : []),
    restarted(first, 'operator'),
    ...((await own.find('statefulSets', 'backup')) ? [restarted(own, 'backup')] : []),
    gateways(first, own, shard),
  ];
  return {
    clients: async () => (await clients()).map(({ name, kind }) => ({ name, kind })),
    async restart({ name }, token) {
      await (await clients()).find((client) => client.name === name)?.update(token);
    },
  };
}
