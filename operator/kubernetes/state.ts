import type { V1ConfigMap } from '@kubernetes/client-node';
import {
  ANNOTATIONS,
  APP,
  LABELS,
  labelSelector,
  STATE_CONFIG_MAP,
  WORKLOADS,
  STATE_KEYS,
} from '../../common/deployment/kubernetes.ts';
import { hasStatus, type Api, type List, type Paths } from '../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../common/kubernetes-client/client.ts';
import type { Claim } from '../../common/kubernetes-client/resources.ts';
import type { Site } from '../../common/mysql/sites.ts';

const NOT_FOUND = 404;
const YES = 'yes';

/** The content of the ConfigMap. */
export type Entries = Readonly<Record<string, string>>;

/**
 * The operator's persistent state in Kubernetes: the scaling state, and the marker that the cluster
 * has been initialized. The marker is stored both in a ConfigMap and on the volume claims. Either
 * copy of the marker is enough, so deleting one copy cannot cause a new cluster to be bootstrapped.
 */
export class State {
  readonly #api: Api;
  readonly #paths: Paths;
  #initialized: boolean | undefined;

  #site: Site | undefined;

  /** @param site the record of the sites, until the ConfigMap has been read */
  constructor(api: Api, paths: Paths, site = '') {
    this.#noteSite(site);
    this.#api = api;
    this.#paths = paths;
  }

  /**
   * Whether this operator has seen the "initialized" marker, which records in Kubernetes that the
   * MySQL cluster was bootstrapped. A result of false may be stale, because another operator can
   * set the marker at any time.
   */
  get isMarked(): boolean {
    return this.#initialized === true;
  }

  /** Whether the cluster has ever had data. Assumed true until the marker has been read. */
  get initialized(): boolean {
    return this.#initialized ?? true;
  }

  /**
   * Reads the initialized marker, unless it was already found.
   * @throws ApiError
   */
  async load(): Promise<boolean> {
    if (this.#initialized === true) return true;
    const [map, claims] = await Promise.all([this.#readMap(), this.#claims()]);
    this.#initialized = map?.data?.['initialised'] === YES || claims.some(hasMark);
    return this.#initialized;
  }

  /**
   * Sets the initialized marker in the ConfigMap and on the volume claims.
   * @throws ApiError when either cannot be written
   */
  async markInitialized(): Promise<void> {
    await this.write({ initialised: YES });
    await this.#markClaims();
    this.#initialized = true;
  }

  /**
   * Restores any missing copy of the "initialized" marker, which records that the cluster was
   * bootstrapped. For example, a new PersistentVolumeClaim lacks the marker.
   * @throws ApiError if a Kubernetes request fails
   */
  async keepMark(): Promise<void> {
    if (this.#initialized !== true) return;
    await this.#markClaims();
    const { data = {} } = (await this.#readMap()) ?? {};
    if (data['initialised'] !== YES) await this.write({ initialised: YES });
    if (this.#site !== undefined && !(STATE_KEYS.site in data)) await this.recordSite(this.#site);
  }

  /** All entries of the ConfigMap. @throws ApiError */
  async read(): Promise<Entries> {
    return (await this.#readMap())?.data ?? {};
  }

  /** The record of the two sites, as of the last read of the ConfigMap. */
  get site(): Site | undefined {
    return this.#site;
  }

  /** @throws ApiError */
  async recordSite(site: Site): Promise<void> {
    await this.write({ [STATE_KEYS.site]: JSON.stringify(site) });
    this.#site = site;
  }

  #noteSite(json = ''): void {
    if (json !== '') this.#site = JSON.parse(json) as Site;
  }

  async #readMap(): Promise<V1ConfigMap | undefined> {
    const path = this.#paths.configMaps(STATE_CONFIG_MAP);
    const before = this.#site;
    const map = await this.#api.call<V1ConfigMap>({ verb: 'get', path }).catch(ignoreMissing);
    // A response must not undo a change that was recorded meanwhile.
    if (this.#site === before) this.#noteSite(map?.data?.[STATE_KEYS.site]);
    return map;
  }

  /** Adds or replaces entries. @throws ApiError */
  async write(data: Entries): Promise<void> {
    try {
      await this.#api.call({
        verb: 'patch',
        path: this.#paths.configMaps(STATE_CONFIG_MAP),
        body: { data },
      });
    } catch (error) {
      if (!hasStatus(error, NOT_FOUND)) throw error;
      await this.#api.call({
        verb: 'create',
        path: this.#paths.configMaps(),
        body: {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name: STATE_CONFIG_MAP, labels: { [LABELS.name]: APP } },
          data,
        },
      });
    }
  }

  async #claims(): Promise<readonly Claim[]> {
    const selector = encodeURIComponent(labelSelector(WORKLOADS.mysql));
    return (
      await this.#api.call<List<Claim>>({
        verb: 'get',
        path: `${this.#paths.claims()}?labelSelector=${selector}`,
      })
    ).items;
  }

  async #markClaims(): Promise<void> {
    const unmarked = (await this.#claims()).filter((claim) => !hasMark(claim));
    await Promise.all(
      unmarked.map(({ metadata }) =>
        this.#api.call({
          verb: 'patch',
          path: this.#paths.claims(metadata.name),
          body: { metadata: { annotations: { [ANNOTATIONS.initialized]: YES } } },
        }),
      ),
    );
  }
}

const hasMark = ({ metadata }: Claim): boolean =>
  metadata.annotations?.[ANNOTATIONS.initialized] === YES;
