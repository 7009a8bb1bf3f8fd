import { connect } from 'node:net';
import {
  CERTIFICATE_SECRET,
  PORTS,
  ROLE_SERVICES,
  serviceHost,
} from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import {
  driverOptions,
  encryptionBy,
} from '../../../common/mysql-client/connections/encryption.ts';
import { USERS } from '../../../common/names.ts';
import type { Databases } from '../../maintenance/databases/adapter.ts';
import { serviceAddress } from '../../maintenance/databases/secret.ts';
import { secretStore } from '../data/database-secrets.ts';
import { DECLARED } from './declared.ts';
import { readCredentials } from './shard-secrets.ts';

/**
 * Access to a shard's databases from inside the cluster.
 * @param kube the client for the installation's main namespace
 */
export const inClusterDatabases = (kube: Kube, shard: number): Databases => ({
  store: secretStore(kube, shard),
  async primary() {
    const values = await readCredentials(kube, shard);
    const host = serviceHost(ROLE_SERVICES.primary, shardNamespace(kube.namespace, shard));
    const tls = driverOptions(encryptionBy(values[CERTIFICATE_SECRET.ca] ?? ''));
    return {
      address: serviceAddress(kube.namespace, DECLARED.hasGateway, shard),
      login: { host, user: USERS.operator, password: values[USERS.operator] ?? '', ...tls },
      connect: (signal) => connect({ host, port: PORTS.mysql, signal }),
    };
  },
});
