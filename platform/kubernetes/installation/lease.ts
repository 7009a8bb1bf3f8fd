import { hostname } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAINTENANCE_LEASE } from '../../../common/deployment/kubernetes.ts';
import { Api, hasStatus } from '../../../common/kubernetes-client/api.ts';
import { Kube } from '../../../common/kubernetes-client/client.ts';

/*
 * Leader election for the maintenance reconciler and the controller, each with its own Lease. A
 * rollout or a partitioned node can leave two such pods running, but only the Lease holder may act.
 * Each pod times the Lease on its own clock, so the pods' clocks need not agree.
 */

const RENEW_MS = 4000;
/** The pause after a failed attempt to get or renew the Lease. */
const RETRY_MS = 2000;
/** The holder stops acting this long after its last successful renewal. */
const GIVE_UP_MS = 20_000;
/** Another pod takes over when the Lease has been unchanged for this long. */
const DURATION_MS = 30_000;
const REQUEST = { timeoutMs: 5000 };

/**
 * A Kubernetes API client that works only while this pod holds the Lease (one term). Afterward the
 * client rejects every request, even from a maintenance step that is still running.
 */
class Term extends Api {
  readonly ended = new AbortController();
  deadline = 0;

  override credentials(signal: AbortSignal): ReturnType<Api['credentials']> {
    if (this.isOver()) throw new Error('this pod no longer holds the Lease');
    return super.credentials(signal);
  }

  isOver(): boolean {
    if (performance.now() > this.deadline) this.ended.abort();
    return this.ended.signal.aborted;
  }
}

export class Leadership {
  readonly #kube: Kube;
  readonly #log: (text: string) => void;
  readonly #name: string;
  #seen = { resourceVersion: '', at: 0 };
  /** The result of this pod's last write. While it is current, a renewal needs no read. */
  #written: string | undefined;

  constructor(kube: Kube, log: (text: string) => void, lease = MAINTENANCE_LEASE) {
    this.#name = lease;
    this.#kube = kube;
    this.#log = log;
  }

  /**
   * Competes for the Lease until the signal aborts, and then releases it.
   * @param lead called whenever this pod becomes the holder, with a client and a signal for that term
   */
  async run(lead: (kube: Kube, signal: AbortSignal) => void, signal: AbortSignal): Promise<void> {
    let term: Term | undefined;
    while (!signal.aborted) {
      const deadline = performance.now() + GIVE_UP_MS;
      const isHeld = await this.#assign(hostname()).catch(({ message }: Error) =>
        this.#log(message),
      );
      if (isHeld === false) term?.ended.abort();
      if (term?.isOver() === true) term = undefined;
      if (isHeld === true) {
        const isNew = term === undefined;
        term ??= new Term(this.#kube.api.config);
        term.deadline = deadline;
        if (isNew) lead(new Kube(this.#kube.namespace, term), term.ended.signal);
      }
      await sleep(isHeld === true ? RENEW_MS : RETRY_MS, undefined, { signal }).catch(
        () => undefined,
      );
    }
    term?.ended.abort();
    await this.#assign('').catch(() => undefined);
  }

  /**
   * Sets the Lease's holder.
   * @returns false while another pod holds the Lease
   */
  async #assign(holderIdentity: string): Promise<boolean> {
    const name = this.#name;
    const written = this.#written;
    this.#written = undefined;
    try {
      if (written !== undefined) return await this.#write(holderIdentity, written);
    } catch (error) {
      if (!hasStatus(error, 409) && !hasStatus(error, 404)) throw error;
    }
    const { metadata, spec } =
      (await this.#kube.find('leases', name, REQUEST)) ??
      (await this.#kube.create('leases', { metadata: { name } }, REQUEST));
    const { resourceVersion } = metadata;
    if (resourceVersion !== this.#seen.resourceVersion)
      this.#seen = { resourceVersion, at: performance.now() };
    const isFree = ['', hostname()].includes(spec.holderIdentity ?? '');
    if (!isFree && performance.now() - this.#seen.at < DURATION_MS) return false;
    return await this.#write(holderIdentity, resourceVersion);
  }

  /** @throws ApiError with status 409 if the Lease is no longer at `resourceVersion` */
  async #write(holderIdentity: string, resourceVersion: string): Promise<true> {
    const renewTime = new Date().toISOString().replace('Z', '000Z');
    const patch = { metadata: { resourceVersion }, spec: { holderIdentity, renewTime } };
    const { metadata } = await this.#kube.patch('leases', this.#name, patch, REQUEST);
    this.#written = metadata.resourceVersion;
    return true;
  }
}
