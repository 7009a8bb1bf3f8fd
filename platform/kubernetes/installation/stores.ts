import {
  APP,
  LABELS,
  MAINTENANCE_CONFIG_MAP,
  MIGRATION_SECRET,
  SECRET,
} from '../../../common/deployment/kubernetes.ts';
import type { Store } from '../../../common/deployment/store.ts';
import { hasStatus } from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing, type Kube } from '../../../common/kubernetes-client/client.ts';
import { parseLogins } from '../../../data/migrate/process/parse-logins.ts';
import type { Logins } from '../../../data/migrate/state.ts';
import type { Secrets } from '../../maintenance/installation.ts';
import type { OperationRecord, RecordStore } from '../../maintenance/record.ts';
import { secretValues } from '../objects.ts';

/* Compare-and-swap: the API server refuses a write whose resourceVersion is stale. */

const CONFLICT = 409;

const unlessConflict = (write: Promise<unknown>): Promise<boolean> =>
  write.then(
    () => true,
    (error: unknown) => {
      if (hasStatus(error, CONFLICT)) return false;
      throw error;
    },
  );

/**
 * Stores the state of the current maintenance operation in a ConfigMap. That ConfigMap is not in
 * the manifests, so `kubectl apply` never changes it.
 */
export const recordStore = (kube: Kube): RecordStore => ({
  async read() {
    const found = await kube.find('configMaps', MAINTENANCE_CONFIG_MAP);
    const json = found?.data?.['operation'];
    const value = json === undefined ? undefined : (JSON.parse(json) as OperationRecord);
    return { value, version: found?.metadata.resourceVersion ?? '' };
  },
  write(value, resourceVersion) {
    const name = MAINTENANCE_CONFIG_MAP;
    const data = { operation: JSON.stringify(value) };
    return unlessConflict(
      resourceVersion === ''
        ? kube.create('configMaps', { metadata: { name, labels: { [LABELS.name]: APP } }, data })
        : kube.patch('configMaps', name, { metadata: { resourceVersion }, data }),
    );
  },
});

/** Reads and updates the Secret with a shard's passwords, using compare-and-swap. */
export const secretStore = (kube: Kube): Store<Secrets> => ({
  async read() {
    const { metadata, data } = await kube.get('secrets', SECRET.name);
    return { value: secretValues(data), version: metadata.resourceVersion };
  },
  write(secrets, version) {
    const data = Object.entries(secrets).map(
      ([key, text]) => [key, Buffer.from(text).toString('base64')] as const,
    );
    const patch = [
      { op: 'replace', path: '/metadata/resourceVersion', value: version },
      { op: 'replace', path: '/data', value: Object.fromEntries(data) },
    ];
    return unlessConflict(kube.patch('secrets', SECRET.name, patch, { patchType: 'json' }));
  },
});

/**
 * Stores the credentials for a migration's source server, in a Secret that exists only during the
 * migration. The CLI creates that Secret, because the maintenance reconciler may lack the
 * permission.
 */
export const loginStore = (kube: Kube): Store<Logins> => ({
  async read() {
    const found = await kube.find('secrets', MIGRATION_SECRET);
    const value = parseLogins(
      secretValues(found?.data)['logins'] ?? '{}',
      `the Secret ${MIGRATION_SECRET}`,
    );
    return { value, version: found?.metadata.resourceVersion ?? '' };
  },
  async write(value, resourceVersion) {
    const name = MIGRATION_SECRET;
    const json = JSON.stringify(value);
    const data = { logins: Buffer.from(json).toString('base64') };
    if (resourceVersion === '') {
      if (json === '{}') return (await kube.find('secrets', name)) === undefined;
      const metadata = { name, labels: { [LABELS.name]: APP } };
      return await unlessConflict(kube.create('secrets', { metadata, data }));
    }
    const body = { preconditions: { resourceVersion } };
    const change =
      json === '{}'
        ? kube.call({ verb: 'delete', path: kube.paths.secrets(name), body })
        : kube.patch('secrets', name, { metadata: { resourceVersion }, data });
    return (await unlessConflict(change).catch(ignoreMissing)) ?? false;
  },
});
