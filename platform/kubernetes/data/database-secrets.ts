import { LAST_APPLIED } from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';
import { secretNameOf } from '../../../common/mysql/database-names.ts';
import {
  keyOf,
  type Credentials,
  type CredentialStore,
} from '../../maintenance/databases/adapter.ts';
import {
  checkShard,
  credentialsIn,
  shardAnnotations,
  updatedSecret,
  type Secret,
} from '../../maintenance/databases/secret.ts';
import { passwordIn } from '../../maintenance/databases/supplied-password.ts';
import { secretValues } from '../objects.ts';

/**
 * The annotation on an original Secret. Its value is a comma-separated list of the namespaces that
 * have a copy.
 */
const COPIES = 'holdfast/copies';
/**
 * The annotation on a copy of a Secret. Its value is the namespace of the installation that keeps
 * the copy up to date.
 */
const COPY_OF = 'holdfast/copy-of';

const getSecret = (kube: Kube, key: string): Promise<Secret | undefined> =>
  kube.find('secrets', secretNameOf(key));

async function putSecret(
  kube: Kube,
  found: Secret | undefined,
  secret: Secret | undefined,
): Promise<void> {
  if (secret === undefined) return;
  // Removes the last-applied annotation, which would still contain the old credentials.
  const annotations = { ...secret.metadata.annotations, [LAST_APPLIED]: null };
  const metadata = { ...secret.metadata, annotations };
  if (found === undefined) await kube.create('secrets', secret);
  else await kube.patch('secrets', metadata.name, { metadata, data: secret.data });
}

const copiesOf = (secret: Secret | undefined): readonly string[] =>
  secret?.metadata.annotations?.[COPIES]?.split(',').filter((name) => name !== '') ?? [];

/** The login in the Secret of a database or account, if there is one. */
export const storedLogin = async (kube: Kube, key: string): Promise<Credentials | undefined> =>
  credentialsIn(await getSecret(kube, key), key);

/**
 * The password in the Secret that a declaration names in `passwordSecret`.
 * @throws Problem if there is no usable password
 */
export const suppliedPassword = async (kube: Kube, name: string): Promise<string> =>
  passwordIn(await kube.find('secrets', name), name, kube.namespace);

/**
 * Stores the credentials of an installation's databases in Secrets.
 * @param shard the shard that holds the databases
 * @param copies if set, a write also copies the Secret to the namespace `to`, and updates the
 * existing copies. Copies that were deleted, or that another installation has taken over, are
 * skipped. Only the CLI sets this parameter, because the reconciler has permissions only in the
 * namespaces of `copyTo`: see {@link keepCopy}.
 */
export function secretStore(
  kube: Kube,
  shard: number,
  copies?: { readonly to: string | undefined },
): CredentialStore {
  const copyTo = copies?.to;
  const added = copyTo === undefined || copyTo === kube.namespace ? [] : [copyTo];
  return {
    readSupplied: (name) => suppliedPassword(kube, name),
    async read(key) {
      const secret = await getSecret(kube, key);
      checkShard(secret, shard);
      return credentialsIn(secret, key);
    },
    async remove(key) {
      for (const namespace of copiesOf(await getSecret(kube, key))) {
        const other = kube.in(namespace);
        const copy = await getSecret(other, key);
        if (copy?.metadata.annotations?.[COPY_OF] === kube.namespace)
          await other.delete('secrets', secretNameOf(key));
      }
      await kube.delete('secrets', secretNameOf(key));
    },
    async write(credentials, address) {
      const key = keyOf(credentials);
      const found = await getSecret(kube, key);
      const namespaces = [...new Set([...copiesOf(found), ...added])];
      // A password rotation finds the Secret's copies through an annotation that lists their
      // namespaces. Write that annotation before making the copies, so that no copy is ever
      // unlisted.
      const listed = namespaces.length === 0 ? {} : { [COPIES]: namespaces.join(',') };
      const annotations = { ...listed, ...shardAnnotations(shard) };
      await putSecret(kube, found, updatedSecret(found, credentials, address, annotations));
      if (copies === undefined) return;
      const updateCopy = async (namespace: string): Promise<void> => {
        const other = kube.in(namespace);
        const copy = await getSecret(other, key);
        const isOurs = copy?.metadata.annotations?.[COPY_OF] === kube.namespace;
        if (!isOurs && namespace !== copyTo) return;
        const source = { [COPY_OF]: kube.namespace };
        await putSecret(other, copy, updatedSecret(copy, credentials, address, source));
      };
      for (const namespace of namespaces)
        await updateCopy(namespace).catch((error: unknown) => {
          // The reconciler may have written a copy of `copyTo` since it was read.
          if (!hasStatus(error, 409)) throw error;
          return updateCopy(namespace);
        });
    },
  };
}

/**
 * Creates or updates the copy of a login's Secret in a namespace. Writes nothing if it is current.
 * @throws Problem if the copy cannot be written, or another Secret has its name
 */
export async function keepCopy(kube: Kube, key: string, namespace: string): Promise<void> {
  if (namespace === kube.namespace) return;
  const name = secretNameOf(key);
  const operation = `Cannot copy the Secret ${name} to the namespace ${namespace}`;
  const explain = (cause: unknown): never => {
    if (!hasStatus(cause, 403) && !hasStatus(cause, 404)) throw cause;
    throw new Problem(
      `${operation}: access was denied. Create that namespace if it is missing, then apply the ` +
        `manifests or upgrade the Helm release, for its Role holdfast-${kube.namespace}.`,
      { code: 'KUBECTL_FAILED', cause },
    );
  };
  // The copy is read first. If a rotation then updates both Secrets, the copy's resourceVersion
  // keeps this function from writing the old password back.
  const other = kube.in(namespace);
  const copy = await getSecret(other, key).catch(explain);
  if (copy !== undefined && copy.metadata.annotations?.[COPY_OF] !== kube.namespace)
    throw new Problem(
      `${operation}: a Secret of that name exists there, and is not a copy from ${kube.namespace}. ` +
        'Delete it if it is unused, or remove the namespace from copyTo.',
      { code: 'SECRET_EXISTS' },
    );
  const original = await getSecret(kube, key);
  const credentials = credentialsIn(original, key);
  if (original === undefined || credentials === undefined)
    throw new Problem(
      `${operation}: it has no login yet. The copy follows once its account is ready.`,
    );
  if (!copiesOf(original).includes(namespace)) {
    const annotations = { [COPIES]: [...copiesOf(original), namespace].join(',') };
    const { resourceVersion } = original.metadata;
    await kube.patch('secrets', name, { metadata: { resourceVersion, annotations } });
  }
  const { host = '', port } = secretValues(original.data);
  const address = { host, port: Number(port), followsFailovers: true };
  const updated = updatedSecret(copy, credentials, address, { [COPY_OF]: kube.namespace });
  await putSecret(other, copy, updated).catch(explain);
}

/**
 * Checks that a database's credentials Secret can be copied into `namespace`.
 * @throws Problem if a Secret of that name exists there, and is not a copy made by holdfast
 */
export async function checkCopyTarget(namespace: string, key: string): Promise<void> {
  const kube = new Kube(namespace);
  const found = await getSecret(kube, key);
  if (found === undefined) {
    // Fails when the namespace is missing, or the user may not create Secrets in it.
    const trial = { metadata: { name: secretNameOf(key) } };
    await kube.create('secrets', trial, { query: { dryRun: 'All' } }).catch((cause: unknown) => {
      if (!hasStatus(cause, 404)) throw cause;
      throw new Problem(
        `The namespace ${namespace} does not exist. Nothing was changed. Run kubectl create ` +
          `namespace ${namespace}, and repeat this command.`,
        { code: 'KUBECTL_FAILED', cause },
      );
    });
  } else if (found.metadata.annotations?.[COPY_OF] === undefined) {
    throw new Problem(
      `The namespace ${namespace} has a Secret ${found.metadata.name} that is not a copy made by ` +
        'holdfast. Nothing was changed. Delete that Secret if it is unused.',
      { code: 'SECRET_EXISTS' },
    );
  }
  credentialsIn(found, key);
}
