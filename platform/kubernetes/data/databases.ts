import { connect } from 'node:net';
import {
  ANNOTATIONS,
  LABELS,
  labelSelector,
  serviceHost,
  PORTS,
  SECRET,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import { streamOptions } from '../../../common/mysql-client/connections/encryption.ts';
import { LOOPBACK, USERS } from '../../../common/names.ts';
import type { Databases, Wanted } from '../../maintenance/databases/adapter.ts';
import { requestFor, type Declared } from '../../maintenance/databases/declared.ts';
import { serviceAddress } from '../../maintenance/databases/secret.ts';
import { ignoreForbidden } from '../access/forbidden.ts';
import { Forwards } from '../access/forwards.ts';
import { notRunning } from '../access/in-pods.ts';
import { memberTls } from '../access/member-tls.ts';
import { secretValues } from '../objects.ts';
import { secretStore } from './database-secrets.ts';

const PRIMARY = `${LABELS.component}=${WORKLOADS.mysql},${LABELS.role}=primary`;

/**
 * Gives the CLI access to the databases on one shard. The CLI logs in with the operator's account,
 * because root can connect only through the Unix socket.
 * @param copyTo a namespace that gets a copy of each Secret that is written
 */
export function kubernetesDatabases(
  installation: Kube,
  copyTo: string | undefined,
  shard: number,
): Databases & Disposable {
  const namespace = shardNamespace(installation.namespace, shard);
  const kube = installation.in(namespace);
  const forwards = new Forwards(kube);
  return {
    store: secretStore(installation, shard, { to: copyTo }),
    async readers() {
      if ((await kube.find('statefulSets', WORKLOADS.reader)) === undefined) return undefined;
      const [member] = await kube.list('pods', labelSelector(WORKLOADS.mysql));
      const domain = member?.metadata.annotations?.[ANNOTATIONS.clusterDomain];
      const host = serviceHost(WORKLOADS.reader, namespace, domain);
      return { host, port: PORTS.reader, followsFailovers: true };
    },
    async primary() {
      const [secret, pods, gateway] = await Promise.all([
        kube.find('secrets', SECRET.name),
        kube.list('pods', PRIMARY),
        installation.find('statefulSets', WORKLOADS.gateway),
      ]);
      const password = secretValues(secret?.data)[USERS.operator];
      if (password === undefined) throw notRunning(kube);
      const pod = pods[0];
      if (pod === undefined) return undefined;
      const port = await forwards.to(pod, PORTS.mysql).catch((cause: unknown) => {
        const { message } = cause as Error;
        if (hasStatus(cause, 403))
          throw new Problem(`${message} Ask for the RBAC permission pods/portforward.`, {
            code: 'KUBECTL_FAILED',
            cause,
          });
        return undefined;
      });
      if (port === undefined) return undefined;
      return {
        address: serviceAddress(
          installation.namespace,
          (gateway?.spec.replicas ?? 0) > 0,
          shard,
          pod.metadata.annotations?.[ANNOTATIONS.clusterDomain],
        ),
        login: { user: USERS.operator, password, ...streamOptions(await memberTls(kube)) },
        connect: (signal) => connect({ host: LOOPBACK, port, signal }),
      };
    },
    [Symbol.dispose]: () => forwards.close(),
  };
}

/**
 * Finds an account in the settings, which are read from the reconciler's Deployment. Without
 * permission to read that, it finds none.
 */
export async function declarationOf(installation: Kube, user: string): Promise<Wanted | undefined> {
  const deployment = await installation
    .find('deployments', WORKLOADS.maintenance)
    .catch(ignoreForbidden);
  const variables = deployment?.spec.template.spec?.containers.flatMap(({ env = [] }) => env);
  const declared = variables?.find(({ name }) => name === 'DATABASES')?.value ?? '[]';
  const { accounts } = requestFor(JSON.parse(declared) as readonly Declared[]);
  return accounts.find((account) => account.user === user);
}

/**
 * Checks that a generated password would last.
 * @throws Problem if the account's password comes from a `passwordSecret`
 */
export async function refuseSuppliedPassword(installation: Kube, user: string): Promise<void> {
  const secret = (await declarationOf(installation, user))?.passwordSecret;
  if (secret === undefined) return;
  throw new Problem(
    `Cannot rotate the password of ${user}: it comes from the Secret ${secret}. Change the key ` +
      '"password" of that Secret instead. When all clients use the new password, add --discard-old.',
    { code: 'PASSWORD_ROTATION_REFUSED' },
  );
}
