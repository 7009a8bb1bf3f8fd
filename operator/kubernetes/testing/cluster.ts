import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { KubeConfig } from '@kubernetes/client-node';
import { OPERATOR_RULES } from '../../../charts-ts/components/operator.ts';
import { Api, defaultKubeConfig } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';

/** A test's own namespace on the cluster of the current kubeconfig. */
export class TestNamespace extends Kube {
  readonly name = this.namespace;

  /** Creates a pod that no scheduler or kubelet ever sees, with the status that the test gives it. */
  async pod(
    name: string,
    labels: Readonly<Record<string, string>>,
    status?: object,
  ): Promise<void> {
    const spec = {
      schedulerName: 'none',
      automountServiceAccountToken: false,
      containers: [{ name: 'mysql', image: 'none:none' }],
    };
    const metadata = { name, labels: { 'app.kubernetes.io/name': 'holdfast', ...labels } };
    await this.create('pods', { metadata, spec });
    if (status !== undefined) await this.setStatus(name, status);
  }

  async setStatus(pod: string, status: object): Promise<void> {
    await this.patch('pods', `${pod}/status`, { status });
  }

  remove(): Promise<void> {
    return this.delete('namespaces', this.name);
  }
}

/** Creates a namespace with a random name. */
export async function makeNamespace(): Promise<TestNamespace> {
  const namespace = new TestNamespace(`holdfast-test-${randomBytes(4).toString('hex')}`);
  await namespace.create('namespaces', { metadata: { name: namespace.name } });
  return namespace;
}

/** An API client whose network connection a test can disrupt. */
export interface CutApi {
  readonly api: Api;
  /** Ends all connections. */
  readonly cut: () => void;
  /** Accepts connections but never responds, like a server that was unplugged. */
  readonly silence: () => void;
  /** Restores normal forwarding. */
  readonly mend: () => void;
  readonly close: () => Promise<void>;
}

/**
 * Connects to the API server through a local TCP proxy. TLS verification is off, because the
 * server's certificate does not include the proxy's address.
 */
export async function cuttableApi(from: KubeConfig = defaultKubeConfig()): Promise<CutApi> {
  const cluster = from.getCurrentCluster();
  const proxy = await startProxy(new URL(cluster?.server ?? ''));
  const config = new KubeConfig();
  config.loadFromClusterAndUser(
    { ...cluster, name: 'cut', server: `https://127.0.0.1:${proxy.port}`, skipTLSVerify: true },
    { ...from.getCurrentUser(), name: 'test' },
  );
  const api = new Api(config);
  return {
    api,
    ...proxy,
    close: async () => {
      api.close();
      await proxy.close();
    },
  };
}

/** Starts a TCP proxy that forwards in both directions until it is cut or silenced. */
async function startProxy(target: URL): Promise<Omit<CutApi, 'api'> & { readonly port: number }> {
  const open = new Set<Socket>();
  const state = { silent: false };
  const server = createServer((client) => {
    const onward = connect(Number(target.port || 443), target.hostname);
    for (const [one, other] of [
      [client, onward],
      [onward, client],
    ] as const) {
      open.add(one);
      one.on('error', () => undefined);
      one.on('close', () => other.destroy());
      one.on('data', (data) => void (state.silent || other.write(data)));
    }
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const cut = (): void => {
    for (const socket of open) socket.destroy();
    open.clear();
  };
  return {
    cut,
    port: (server.address() as { port: number }).port,
    silence: () => (state.silent = true),
    mend: () => {
      state.silent = false;
      cut();
    },
    close: async () => {
      cut();
      server.close();
      await once(server, 'close');
    },
  };
}

/**
 * Creates an API client for a service account that has only the given rules, by default those of
 * the operator's Role.
 */
export async function accountApi(
  { api, name }: TestNamespace,
  rules = OPERATOR_RULES,
): Promise<Api> {
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${name}`;
  const accounts = `/api/v1/namespaces/${name}/serviceaccounts`;
  const create = <T>(path: string, fields = {}): Promise<T> =>
    api.call({ verb: 'create', path, body: { metadata: { name: 'operator' }, ...fields } });
  await create(accounts);
  await create(`${rbac}/roles`, { rules });
  await create(`${rbac}/rolebindings`, {
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: 'operator' },
    subjects: [{ kind: 'ServiceAccount', name: 'operator', namespace: name }],
  });
  const { status } = await create<{ status: { token: string } }>(`${accounts}/operator/token`);
  const config = new KubeConfig();
  const cluster = api.config.getCurrentCluster() ?? assert.fail();
  config.loadFromClusterAndUser(cluster, { name: 'operator', token: status.token });
  return new Api(config);
}
