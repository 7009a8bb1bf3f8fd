import { mebibytes } from '../../../common/config/quantity.ts';
import { labelSelector } from '../../../common/deployment/kubernetes.ts';
import { EXPANDABLE_CLAIMS, GROW_TO_ANNOTATION } from '../../../common/deployment/volumes.ts';
import {
  hasStatus,
  type Api,
  type ApiError,
  type List,
  type Meta,
  type Paths,
} from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../../common/kubernetes-client/client.ts';
import type { Claim } from '../../../common/kubernetes-client/resources.ts';
import type { Journal } from '../../journal.ts';

/* Applies `storage.growTo`, which the manifests carry as an annotation of the StatefulSet. */

const FORBIDDEN = 403;
const CONFLICT = 409;
const INVALID = 422;

/**
 * Whether to raise a PersistentVolumeClaim's storage request to `size`. False until the claim is
 * bound, because Kubernetes expands only bound claims. Until then, the claim keeps the size from
 * the StatefulSet's template. Also false if either size cannot be parsed.
 */
const needsExpansion = ({ metadata, spec, status }: Claim, size: string): boolean =>
  status.phase === 'Bound' &&
  metadata.deletionTimestamp === undefined &&
  mebibytes(spec.resources?.requests?.['storage'] ?? size) < mebibytes(size);

interface Dependencies {
  readonly api: Api;
  readonly paths: Paths;
}

/** Raises the storage requests of volume claims. The storage driver then expands the volumes. */
export class VolumeExpander {
  readonly #parts: Dependencies;
  readonly #journal: Journal;
  /** The last refusal message for each claim name, so that retries do not report it again. */
  readonly #refused = new Map<string, string>();

  constructor(dependencies: Dependencies, journal: Journal) {
    this.#parts = dependencies;
    this.#journal = journal;
  }

  /**
   * Expands each bound volume claim that is smaller than `storage.growTo` to that size. If the API
   * server refuses an expansion, the refusal is logged as an event.
   * @throws ApiError for any other API failure
   */
  async expand(): Promise<void> {
    const { api, paths } = this.#parts;
    for (const [workload, names] of Object.entries(EXPANDABLE_CLAIMS)) {
      const size = await this.#wantedSize(workload);
      if (size === undefined) continue;
      const selector = encodeURIComponent(labelSelector(workload));
      const path = `${paths.claims()}?labelSelector=${selector}`;
      const { items } = await api.call<List<Claim>>({ verb: 'get', path });
      const small = items.filter(
        (claim) => names.includes(claim.metadata.name) && needsExpansion(claim, size),
      );
      for (const claim of small) await this.#request(claim, size);
    }
  }

  async #wantedSize(workload: string): Promise<string | undefined> {
    const { api, paths } = this.#parts;
    const path = paths.statefulSets(workload);
    const set = await api.call<{ metadata: Meta }>({ verb: 'get', path }).catch(ignoreMissing);
    return set?.metadata.annotations?.[GROW_TO_ANNOTATION];
  }

  async #request({ metadata, spec }: Claim, size: string): Promise<void> {
    const { api, paths } = this.#parts;
    const { name, resourceVersion } = metadata;
    const change = `${name} from ${spec.resources?.requests?.['storage']} to ${size}`;
    // The resourceVersion keeps this patch from lowering a request that an administrator has just
    // raised.
    const body = {
      metadata: { resourceVersion },
      spec: { resources: { requests: { storage: size } } },
    };
    try {
      await api.call({ verb: 'patch', path: paths.claims(name), body });
      this.#refused.delete(name);
      this.#journal.note('VOLUME_EXPANSION_REQUESTED', `Expanding the claim ${change}`);
    } catch (error) {
      if (hasStatus(error, CONFLICT)) return;
      if (!hasStatus(error, FORBIDDEN) && !hasStatus(error, INVALID)) throw error;
      const reason = (error as ApiError).message.replace(/^.*? is (?:forbidden|invalid): /, '');
      const remedy = /storageclass/i.test(reason)
        ? `The StorageClass "${spec.storageClassName ?? ''}" needs allowVolumeExpansion: true, and a driver that supports it`
        : "Check the namespace's ResourceQuota and LimitRange";
      const text = `Cannot expand the claim ${change}: ${reason}. ${remedy}`;
      if (this.#refused.get(name) !== text) this.#journal.warn('VOLUME_EXPANSION_REFUSED', text);
      this.#refused.set(name, text);
    }
  }
}
