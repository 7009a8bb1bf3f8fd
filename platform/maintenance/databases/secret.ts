import type { V1ObjectMeta, V1Secret } from '@kubernetes/client-node';
import {
  APP,
  LABELS,
  PORTS,
  ROLE_SERVICES,
  serviceHost,
  WORKLOADS,
} from '../../../common/deployment/kubernetes.ts';
import { shardNamespace } from '../../../common/deployment/shard-names.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { ownerOf, secretNameOf } from '../../../common/mysql/database-names.ts';
import { keyOf, urlOf, type Address, type Credentials } from './adapter.ts';

/* Reads and builds the Kubernetes Secret that holds the login of a database or an account. */

type Strings = Readonly<Record<string, string>>;

export type Secret = Omit<V1Secret, 'metadata'> & {
  readonly metadata: Omit<V1ObjectMeta, 'name'> & { readonly name: string };
};

/**
 * Returns the Kubernetes Service that applications connect to: the gateway, which serves all
 * shards, or the shard's primary if there is no gateway.
 */
export const serviceAddress = (
  namespace: string,
  hasGateway: boolean,
  shard: number,
  clusterDomain?: string,
): Address => ({
  host: hasGateway
    ? serviceHost(WORKLOADS.gateway, namespace, clusterDomain)
    : serviceHost(ROLE_SERVICES.primary, shardNamespace(namespace, shard), clusterDomain),
  port: hasGateway ? PORTS.gateway : PORTS.mysql,
  followsFailovers: true,
});

const SHARD = 'holdfast/shard';

/** The annotations that record the shard of a database. Shard 0 needs none. */
export const shardAnnotations = (shard: number): Strings =>
  shard === 0 ? {} : { [SHARD]: String(shard) };

/**
 * Checks that a database's Secret names the expected shard. The maintenance reconciler sees only
 * the shards that the manifests declare, so a database on an undeclared shard looks missing.
 * Without this check, the reconciler would create an empty duplicate of that database.
 * @throws Problem when the Secret records a different shard
 */
export function checkShard(secret: Secret | undefined, shard: number): void {
  const recorded = secret?.metadata.annotations?.[SHARD];
  if (secret === undefined || recorded === undefined || recorded === String(shard)) return;
  throw new Problem(
    `The Secret ${secret.metadata.name} belongs to a database on shard ${recorded}, not on shard ${shard}, ` +
      `and data never moves between shards. Nothing was changed. Use shard ${recorded}, or delete ` +
      'the Secret if you have dropped that database.',
    { code: 'OPERATION_REFUSED' },
  );
}

/**
 * Reads the login from a Secret.
 * @returns undefined if the Secret is missing, or lacks the user or the password
 * @throws Problem when the Secret belongs to a different database or account
 */
export function credentialsIn(secret: Secret | undefined, key: string): Credentials | undefined {
  if (secret === undefined) return undefined;
  const value = (field: string): string =>
    Buffer.from(secret.data?.[field] ?? '', 'base64').toString();
  const [kind, name] = ownerOf(key);
  const identity = kind === 'account' ? 'user' : 'database';
  if (value(identity) !== name) {
    throw new Problem(
      `The Secret ${secret.metadata.name} exists, and its key "${identity}" is not ${name}. It ` +
        `was not changed. Choose another ${identity} name, or delete the Secret if it is unused.`,
      { code: 'SECRET_EXISTS' },
    );
  }
  const user = value('user');
  const password = value('password');
  if (user === '' || password === '') return undefined;
  return { ...(kind === 'account' && { key }), database: value('database'), user, password };
}

/**
 * Builds the updated Secret. The result keeps the `resourceVersion` of `found`, so that the update
 * fails if the Secret was changed concurrently.
 * @returns undefined when `found` is up to date
 * @throws Problem when `found` is not the Secret of this database
 */
export function updatedSecret(
  found: Secret | undefined,
  credentials: Credentials,
  address: Address,
  annotations: Strings = {},
): Secret | undefined {
  const { database, user, password } = credentials;
  credentialsIn(found, keyOf(credentials));
  const url = urlOf(address, user, password, database);
  const values = { url, host: address.host, port: String(address.port), database, user, password };
  const data = Object.fromEntries(
    Object.entries(values).map(([key, value]) => [key, Buffer.from(value).toString('base64')]),
  );
  const contains = (all: Strings | undefined, part: Strings): boolean =>
    Object.entries(part).every(([key, value]) => all?.[key] === value);
  if (contains(found?.data, data) && contains(found?.metadata.annotations, annotations))
    return undefined;
  return {
    ...found,
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      ...found?.metadata,
      name: secretNameOf(keyOf(credentials)),
      labels: { [LABELS.name]: APP, ...found?.metadata.labels },
      annotations: { ...found?.metadata.annotations, ...annotations },
    },
    data: { ...found?.data, ...data },
  };
}
