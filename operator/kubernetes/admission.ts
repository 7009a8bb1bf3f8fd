import { labelSelector, STATE_KEYS } from '../../common/deployment/kubernetes.ts';
import type { Api, List, Paths, Pod } from '../../common/kubernetes-client/api.ts';
import { hasOlderPods, rollingUpgradeRefusal } from '../../common/upgrades/older-pods.ts';
import type { State } from './state.ts';

/** The installation has pods beside which this release must not run. */
export class UpgradeRefused extends Error {
  override name = 'UpgradeRefused';
}

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
  readonly state: State;
}

/**
 * Writes the ConfigMap entry without which no pod of this release connects to MySQL (see
 * charts-ts/admission.ts). After a refusal, each rollout therefore stops at its first pod, and the
 * old operators keep the remaining members.
 * @throws UpgradeRefused, ApiError
 */
export async function admitPods({ api, paths, state }: Dependencies): Promise<void> {
  if (STATE_KEYS.admitted in (await state.read())) return;
  const path = `${paths.pods()}?labelSelector=${encodeURIComponent(labelSelector())}`;
  const { items } = await api.call<List<Pod>>({ verb: 'get', path });
  if (hasOlderPods(items)) {
    throw new UpgradeRefused(
      rollingUpgradeRefusal(
        'run npx holdfast uninstall with the --namespace of the installation, and apply the manifests again.',
      ),
    );
  }
  await state.write({ [STATE_KEYS.admitted]: 'yes' });
}
