import type { V1Deployment } from '@kubernetes/client-node';
import { SETTINGS_CONFIG_MAP, type RecordedSettings } from '../../charts-ts/recorded-settings.ts';
import { DEFAULTS, settingsFrom, type Settings } from '../../common/config/settings.ts';
import { WORKLOADS } from '../../common/deployment/kubernetes.ts';
import { Problem } from '../../common/errors/problem.ts';
import type { Kube } from '../../common/kubernetes-client/client.ts';
import packageJson from '../../package.json' with { type: 'json' };

const imageOf = ({ metadata, spec }: Pick<V1Deployment, 'metadata' | 'spec'>): string | undefined =>
  spec?.template.spec?.containers.find(({ name }) => name === metadata?.name)?.image;

/**
 * Returns the settings of the last applied manifests, with the image names taken from the running
 * workloads. The recorded MySQL image may be obsolete, because `upgrade-mysql` replaces the image.
 * @param operation completes the error message "Cannot …"
 * @throws Problem if the manifests are of another release
 */
export async function installedSettings(
  kube: Kube,
  shards: number,
  operation: string,
): Promise<Settings> {
  const recorded = await kube.find('configMaps', SETTINGS_CONFIG_MAP);
  const { version, settings = '{}' }: Partial<RecordedSettings> = recorded?.data ?? {};
  if (version !== packageJson.version) {
    throw new Problem(
      `Cannot ${operation}: this command is holdfast ${packageJson.version}, and the namespace ${kube.namespace} has ` +
        `${version === undefined ? `no ConfigMap ${SETTINGS_CONFIG_MAP}` : `other manifests, of ${version}`}. ` +
        'Apply the manifests of this release first (see docs/guides/upgrade.md).',
      { code: 'UNSUPPORTED_VERSION' },
    );
  }
  const images = {
    mysql: imageOf(await kube.get('statefulSets', WORKLOADS.mysql)),
    holdfast: imageOf(await kube.get('deployments', WORKLOADS.operator)),
  };
  // The record omits a buffer pool of the default size, even if the memory would imply a larger one.
  const unrecorded = { mysql: { bufferPoolMiB: DEFAULTS.mysql.bufferPoolMiB } };
  return settingsFrom([unrecorded, JSON.parse(settings), { images, mysql: { shards } }]);
}
