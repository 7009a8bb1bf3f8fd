import type { V1ObjectMeta, V1PodSpec, V1StatefulSet } from '@kubernetes/client-node';
import { until } from '../../../common/async/wait.ts';
import { COUNTS, podNames, WORKLOADS } from '../../../common/deployment/kubernetes.ts';
import { Problem } from '../../../common/errors/problem.ts';
import type { Kube } from '../../../common/kubernetes-client/client.ts';
import type { Stored } from '../../../common/kubernetes-client/resources.ts';
import { seriesOf } from '../../../common/mysql/series.ts';
import {
  PERMIT_FILE,
  SET_ASIDE_FILE,
  type Release,
  type Releases,
  type Upgrade,
} from '../../maintenance/installation.ts';
import { listPods } from '../access/in-pods.ts';
import { PAUSED } from '../status/member-state.ts';
import { rollOut } from './rollout.ts';

/*
 * The MySQL StatefulSet holds the whole state of an upgrade. The pod template has the new image,
 * and the rolling update partition determines which members get that image. A deleted pod therefore
 * returns with the right image, even while no maintenance operation is running.
 */

const UPGRADE = 'holdfast/mysql-upgrade';
export const HELD = 'holdfast/mysql-image-held';
const VOLUME = '/var/lib/mysql';
/** How long to wait for a MySQL pod to terminate, beyond its termination grace period. */
const STOP_MARGIN_MS = 120_000;

export type Members = Stored<V1StatefulSet>;

/** The JSON values of the StatefulSet's annotations. */
interface Annotations {
  readonly [UPGRADE]: { readonly from: Release; readonly to: Release };
  /**
   * The MySQL image in use, and a new image that was refused because it belongs to another release
   * series. Set while image-guard.ts pauses the rollout of the new image.
   */
  readonly [HELD]: { readonly running: string; readonly refused: string };
  /** The member for which pause.ts holds all rollouts. */
  readonly [PAUSED]: string;
}

export function annotationOf<Key extends keyof Annotations>(
  set: Members,
  key: Key,
): Annotations[Key] | undefined {
  const json = set.metadata.annotations?.[key];
  return json === undefined ? undefined : (JSON.parse(json) as Annotations[Key]);
}

export const imageOf = (pod: V1PodSpec | undefined): string =>
  pod?.containers.find(({ name }) => name === WORKLOADS.mysql)?.image ?? '';

const ordinalOf = (member: string): number => podNames('mysql').indexOf(member);

const partitionOf = ({ spec }: Members): number =>
  spec.updateStrategy?.rollingUpdate?.partition ?? 0;

/** Whether the metadata of a MySQL StatefulSet records an upgrade in progress. */
export const isUpgrading = ({ annotations = {} }: V1ObjectMeta): boolean => UPGRADE in annotations;

export function upgradeIn(set: Members): Upgrade | undefined {
  const record = annotationOf(set, UPGRADE);
  const assigned = podNames('mysql').slice(partitionOf(set));
  return record && { from: record.from.version, to: record.to, assigned };
}

/**
 * Returns the reasons why a MySQL upgrade cannot begin: any earlier rollout of the StatefulSet must
 * finish first. During the upgrade, Kubernetes recreates pods that are not yet upgraded from
 * `currentRevision`. If the earlier rollout were unfinished, that revision would lack the rollout's
 * changes.
 */
export const whyNotBegin = (set: Members): readonly string[] =>
  set.status.currentRevision === set.status.updateRevision || annotationOf(set, HELD)
    ? []
    : [`A rollout of the StatefulSet ${WORKLOADS.mysql} is in progress. Wait until it has ended.`];

/** A pod template patch that replaces the image `from` with `to` in every container. */
export function replacing({ spec }: V1StatefulSet, from: string, to: string): object {
  const lists = (['initContainers', 'containers'] as const).flatMap((key) => {
    const changed = (spec?.template.spec?.[key] ?? []).filter(({ image }) => image === from);
    return changed.length === 0 ? [] : [[key, changed.map(({ name }) => ({ name, image: to }))]];
  });
  return { spec: Object.fromEntries(lists) as object };
}

interface Change {
  readonly partition: number;
  readonly annotations?: Readonly<Record<string, string | null>>;
  readonly template?: object;
}

/**
 * Patches the MySQL StatefulSet's rollout partition, annotations and pod template. While a member
 * is paused, the partition keeps holding all rollouts.
 * @throws ApiError if the StatefulSet has changed since it was read
 */
export async function updateMembers(
  kube: Kube,
  read: Members,
  { partition: wanted, annotations, template }: Change,
): Promise<void> {
  const isHeld = typeof { ...read.metadata.annotations, ...annotations }[PAUSED] === 'string';
  const partition = isHeld ? COUNTS.mysql : wanted;
  const patch = {
    metadata: { resourceVersion: read.metadata.resourceVersion, annotations },
    spec: { updateStrategy: { type: 'RollingUpdate', rollingUpdate: { partition } }, template },
  };
  await kube.patch('statefulSets', WORKLOADS.mysql, patch, { patchType: 'strategic-merge' });
}

/**
 * Deletes a member's pod and waits until the pod is gone. Does nothing if the pod already runs
 * `image`. The explicit deletion is needed because the StatefulSet controller does not replace pods
 * when an upgrade is rolled back, and can get stuck on a pod that is not ready.
 */
export async function replacePod(kube: Kube, member: string, image: string): Promise<void> {
  const { spec } = await kube.get('statefulSets', WORKLOADS.mysql);
  const graceSeconds = spec.template.spec?.terminationGracePeriodSeconds ?? 0;
  const timeoutMs = graceSeconds * 1000 + STOP_MARGIN_MS;
  await until({ what: `Stopping ${member}`, timeoutMs, everyMs: 500 }, async () => {
    const { metadata, status } = await kube.get('statefulSets', WORKLOADS.mysql);
    if (status.observedGeneration !== metadata.generation) return null;
    const pod = (await listPods(kube, 'mysql')).find((one) => one.metadata.name === member);
    if (pod === undefined || imageOf(pod.spec) === image) return true;
    await kube.delete('pods', member, { uid: pod.metadata.uid });
    return null;
  });
}

/** Upgrades and reverts the MySQL image of one shard. */
export class KubernetesReleases implements Releases {
  readonly #kube: Kube;

  constructor(kube: Kube) {
    this.#kube = kube;
  }

  async pending(): Promise<Upgrade | undefined> {
    return upgradeIn(await this.#members());
  }

  async begin(version: string, to: Release): Promise<void> {
    const set = await this.#members();
    if (upgradeIn(set) !== undefined) return;
    const [obstacle] = whyNotBegin(set);
    if (obstacle !== undefined) throw new Problem(obstacle, { code: 'UPGRADE_BLOCKED' });
    const image = imageOf(set.spec.template.spec);
    const from = { version, name: annotationOf(set, HELD)?.running ?? image };
    // The image guard has reverted only the backup's pod, and does not run during an upgrade.
    const backup = await this.#kube.find('statefulSets', WORKLOADS.backup);
    if (backup && from.name !== image)
      await rollOut(this.#kube, 'backup', replacing(backup, image, from.name));
    await updateMembers(this.#kube, set, {
      partition: COUNTS.mysql,
      annotations: { [UPGRADE]: JSON.stringify({ from, to }), [HELD]: null },
      template: replacing(set, image, to.name),
    });
  }

  async upgrade(member: string): Promise<void> {
    const { set, from, to } = await this.#recorded();
    const image = imageOf(set.spec.template.spec);
    if (image !== to.name) {
      throw new Problem(
        `The image of the StatefulSet ${WORKLOADS.mysql} was changed to ${image} during ` +
          `the upgrade. Set images.mysql to ${to.name}, apply that setting, and run the command again.`,
        { code: 'UPGRADE_BLOCKED' },
      );
    }
    const path = [from, to].map(({ version }) => seriesOf(version)).join(' ');
    await this.#onVolume(member, `echo '${path}' >${PERMIT_FILE} && sync ${PERMIT_FILE} .`);
    const partition = Math.min(partitionOf(set), ordinalOf(member));
    await updateMembers(this.#kube, set, { partition });
    await replacePod(this.#kube, member, to.name);
  }

  async revert(member: string): Promise<void> {
    const { set, from } = await this.#recorded();
    const partition = Math.max(partitionOf(set), ordinalOf(member) + 1);
    await updateMembers(this.#kube, set, { partition });
    await replacePod(this.#kube, member, from.name);
  }

  setDataAside(member: string): Promise<void> {
    return this.#onVolume(member, `touch ${SET_ASIDE_FILE}`);
  }

  async finish(): Promise<void> {
    const { set, from, to } = await this.#recorded();
    const backup = await this.#kube.find('statefulSets', WORKLOADS.backup);
    if (backup) await rollOut(this.#kube, 'backup', replacing(backup, from.name, to.name));
    await this.#end(set, {});
  }

  followUp({ name }: Release): string {
    return `Before your next synth or helm upgrade, set images.mysql to ${name}.`;
  }

  async abandon(): Promise<void> {
    const { set, from, to } = await this.#recorded();
    await this.#end(set, replacing(set, to.name, from.name));
  }

  async #end(set: Members, template: object): Promise<void> {
    for (const member of podNames('mysql')) await this.#onVolume(member, `rm -f ${PERMIT_FILE}`);
    await updateMembers(this.#kube, set, {
      partition: 0,
      annotations: { [UPGRADE]: null },
      template,
    });
  }

  async #onVolume(pod: string, script: string): Promise<void> {
    await this.#kube.exec({ pod, container: WORKLOADS.mysql }, `cd ${VOLUME} && ${script}`);
  }

  #members(): Promise<Members> {
    return this.#kube.get('statefulSets', WORKLOADS.mysql);
  }

  async #recorded(): Promise<Annotations[typeof UPGRADE] & { readonly set: Members }> {
    const set = await this.#members();
    const record = annotationOf(set, UPGRADE);
    if (record === undefined) throw new Error('The upgrade has ended.');
    return { ...record, set };
  }
}
