import { ANNOTATIONS } from '../../../common/deployment/kubernetes.ts';
import {
  hasStatus,
  type Api,
  type Body,
  type Meta,
} from '../../../common/kubernetes-client/api.ts';
import { ignoreMissing } from '../../../common/kubernetes-client/client.ts';
import type { Clock } from '../../ports.ts';
import { watchLease } from './lease-watch.ts';
import {
  acting,
  givenBack,
  heard,
  isRelieved,
  otherHolder,
  untilOverdue,
  heldByAnother,
  holds,
  LEASE_MS,
  mayEndSessions,
  nextStep,
  renewed,
  seen,
  unseen,
  type LeaseRecord,
  type LeaseState,
  type LeaseStep,
} from './lease.ts';

/** While the lease may change hands, the interval between checks of what to do, ms. */
const TICK_MS = 50;
/** Timeout for an API request, ms. It allows two renewal attempts before the lease is given up. */
const DEADLINE_MS = 800;
/**
 * The longer request timeout that applies after a failure. A timed-out request closes the
 * connection, so the next request also needs time for a TLS handshake.
 */
const RECONNECT_MS = 3000;
/** Request timeout for an administrator's pause or resume command, ms. */
const COMMAND_TIMEOUT_MS = 2000;
const NOT_FOUND = 404;
const CONFLICT = 409;

interface Lease {
  readonly metadata: Meta;
  readonly spec?: {
    readonly holderIdentity?: string;
    readonly leaseTransitions?: number;
    readonly acquireTime?: string;
  };
}

/** Options for {@link LeaseRenewer}. */
export interface LeaseRenewerOptions {
  readonly api: Api;
  /** The API path of the namespace's Leases. `name` selects one of them. */
  readonly path: string;
  readonly name: string;
  /** This operator's unique holder identity. */
  readonly me: string;
  readonly clock: Clock;
  /** Whether this is the active operator, which holds the leader election locks in MySQL. */
  readonly acts: () => boolean;
  /** Asks a holder whether it is the active operator. May reject. */
  readonly isActive: (holder: string) => Promise<boolean>;
  /** Called when this operator has taken the lease, or is no longer {@link LeaseRenewer.isRelieved}. */
  readonly needed: () => void;
}

/** Acquires the Kubernetes Lease when it is free, and renews it. `lease.ts` has the rules. */
export class LeaseRenewer {
  readonly #options: LeaseRenewerOptions;
  #state: LeaseState;
  #lease: Lease | undefined;
  #working: Promise<void> | undefined;
  #timeoutMs = DEADLINE_MS;
  #stopped = false;
  #wasRelieved = false;
  /** When the holder may be asked again; Infinity while it is being asked. */
  #asksAt = -Infinity;
  #watching: AbortController | undefined;
  #cancel: (() => void) | undefined;

  constructor(options: LeaseRenewerOptions) {
    this.#options = options;
    this.#state = unseen(options.me, options.clock.now());
  }

  /** Whether this operator holds the lease. */
  get held(): boolean {
    return holds(this.#state, this.#options.clock.now());
  }

  /**
   * Whether the last read showed that another operator holds the lease, and that lease has not
   * expired since.
   */
  get heldByAnother(): boolean {
    return heldByAnother(this.#state, this.#options.clock.now());
  }

  /** Whether another operator holds the lease, and has just shown a sign of life. */
  get isRelieved(): boolean {
    return isRelieved(this.#state, this.#options.clock.now());
  }

  /**
   * Whether an administrator has paused the operators. The flag is an annotation on the lease,
   * since every operator reads the lease continually.
   */
  get paused(): boolean {
    return this.#lease?.metadata.annotations?.[ANNOTATIONS.paused] === 'yes';
  }

  /**
   * Stores the pause flag on the lease.
   * @throws ApiError if the request fails, or Error if there is no lease
   */
  async recordPause(paused: boolean): Promise<void> {
    while (this.#working !== undefined) await this.#working;
    const recorded = this.#annotate({ [ANNOTATIONS.paused]: paused ? 'yes' : 'no' });
    this.#working = recorded.catch(() => undefined).finally(() => (this.#working = undefined));
    await recorded;
  }

  async #annotate(added: Readonly<Record<string, string>>): Promise<void> {
    const { api, path, name } = this.#options;
    const lease = await this.#fetch(COMMAND_TIMEOUT_MS);
    if (lease === undefined)
      throw new Error("The operator's Lease does not exist yet: try again in a moment.");
    const annotations = { ...lease.metadata.annotations, ...added };
    const body = { ...lease, metadata: { ...lease.metadata, annotations } };
    try {
      this.#lease = await api.call<Lease>({
        verb: 'update',
        path: `${path}/${name}`,
        body,
        deadlineMs: COMMAND_TIMEOUT_MS,
      });
    } catch (error) {
      // Retry on a conflict, which means that the holder renewed the lease concurrently.
      if (!hasStatus(error, CONFLICT)) throw error;
      await this.#annotate(added);
    }
  }

  /** Starts the timer that reads, takes or renews the lease as needed. */
  start(): void {
    const { clock, acts, needed } = this.#options;
    if (this.#stopped) return;
    this.#cancel?.();
    this.#state = acting(this.#state, acts() ? 'acts' : 'stands by', clock.now());
    this.#working ??= this.#do(nextStep(this.#state, clock.now())).finally(
      () => (this.#working = undefined),
    );
    this.#followHolder();
    const wasRelieved = this.#wasRelieved;
    this.#wasRelieved = this.isRelieved;
    if (wasRelieved && !this.#wasRelieved) needed();
    this.#cancel = clock.after(this.#idleMs() || TICK_MS, () => this.start());
  }

  /** How long there is certainly nothing to do, ms. */
  #idleMs(): number {
    const now = this.#options.clock.now();
    const { renewedAt = now, idleSince } = this.#state;
    if (!this.held || idleSince !== undefined) return untilOverdue(this.#state, now);
    return Math.max(0, Math.ceil(renewedAt + LEASE_MS.renew - now));
  }

  /** Watches another holder's renewals, and asks that holder directly when one is overdue. */
  #followHolder(): void {
    const { clock, isActive } = this.#options;
    const holder = otherHolder(this.#state);
    if (holder === undefined) {
      this.#watching?.abort();
      this.#watching = undefined;
      return;
    }
    if (this.#watching === undefined) {
      this.#watching = new AbortController();
      const changed = (lease: Lease): void => this.#watched(lease);
      void watchLease({ ...this.#options, changed }, this.#watching.signal);
    }
    if (untilOverdue(this.#state, clock.now()) > 0 || clock.now() < this.#asksAt) return;
    this.#asksAt = Infinity;
    void isActive(holder)
      .catch(() => false)
      .then((isSo) => {
        this.#asksAt = clock.now() + LEASE_MS.poll;
        if (isSo) this.#state = heard(this.#state, holder, clock.now());
      });
  }

  #watched(lease: Lease): void {
    // A watch can lag behind a read.
    if (Number(lease.metadata.resourceVersion) <= Number(this.#state.record?.version)) return;
    this.#see(lease);
    this.start();
  }

  /**
   * Whether this operator may take over the leader election locks by killing another operator's
   * MySQL sessions. Rereads the lease to confirm that this operator still holds it. Never rejects.
   */
  async mayTakeLocks(): Promise<boolean> {
    const { clock, me } = this.#options;
    if (!mayEndSessions(this.#state, clock.now())) return false;
    const before = this.#state.record?.version;
    const read = await this.#fetch().then(
      (lease) => lease && recordOf(lease),
      () => undefined,
    );
    // Also accept the latest known version, because this operator may have renewed the lease during
    // the read.
    const isUnchanged = read?.version === before || read?.version === this.#state.record?.version;
    return read?.holder === me && isUnchanged && mayEndSessions(this.#state, clock.now());
  }

  /** Stops the timer, and releases the lease. Never rejects. */
  async release(): Promise<void> {
    this.#stopped = true;
    this.#cancel?.();
    this.#watching?.abort();
    await this.#working;
    if (this.held) await this.#do('give back');
  }

  async #do(step: LeaseStep): Promise<void> {
    const { clock, me } = this.#options;
    const sentAt = clock.now();
    try {
      switch (step) {
        case 'wait':
          return;
        case 'poll':
          return await this.poll();
        case 'take':
        case 'renew':
          this.#state = renewed(this.#state, await this.#write(me), sentAt);
          if (step === 'take') this.#options.needed();
          return;
        case 'give back':
          this.#state = givenBack(this.#state, await this.#write(''), clock.now());
          return;
      }
      return step satisfies never;
    } catch (error) {
      // Another operator wrote first, or the lease was deleted. Reread it to find out.
      if (hasStatus(error, CONFLICT) || hasStatus(error, NOT_FOUND)) {
        return this.poll().catch(() => undefined);
      }
      this.#timeoutMs = RECONNECT_MS;
      await clock.sleep(LEASE_MS.poll);
    }
  }

  /**
   * Reads the lease.
   * @throws ApiError if the request fails
   */
  async poll(): Promise<void> {
    this.#see(await this.#fetch());
  }

  #see(lease: Lease | undefined): void {
    this.#lease = lease;
    this.#state = seen(this.#state, lease && recordOf(lease), this.#options.clock.now());
  }

  async #fetch(deadlineMs = this.#timeoutMs): Promise<Lease | undefined> {
    const { path, name } = this.#options;
    const call = { verb: 'get', path: `${path}/${name}`, deadlineMs } as const;
    return await this.#request(call).catch(ignoreMissing);
  }

  async #request(call: Parameters<Api['call']>[0]): Promise<Lease> {
    const { api, clock } = this.#options;
    const sentAt = clock.now();
    const lease = await api.call<Lease>(call);
    // A failed request lengthens the request timeout. Restore the normal timeout after a fast
    // response. A fast read is enough only if another operator holds the lease. Otherwise this
    // operator must also write, and writes may still be slow because they wait for etcd's disk.
    if (clock.now() - sentAt < DEADLINE_MS / 2 && (call.verb !== 'get' || this.heldByAnother))
      this.#timeoutMs = DEADLINE_MS;
    return lease;
  }

  /** Replaces the lease. Fails with 409 if the lease has changed since it was last read. */
  async #write(holder: string): Promise<LeaseRecord> {
    const { path, name } = this.#options;
    const before = this.#lease;
    const now = new Date().toISOString().replace('Z', '000Z');
    const changesHands = before?.spec?.holderIdentity !== holder;
    const spec = {
      holderIdentity: holder,
      leaseDurationSeconds: LEASE_MS.duration / 1000,
      renewTime: now,
      acquireTime: changesHands ? now : before.spec.acquireTime,
      leaseTransitions:
        (before?.spec?.leaseTransitions ?? 0) + Number(changesHands && holder !== ''),
    };
    const metadata: Body = before === undefined ? { name } : { ...before.metadata };
    const body = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata, spec };
    const target =
      before === undefined
        ? ({ verb: 'create', path } as const)
        : ({ verb: 'update', path: `${path}/${name}` } as const);
    this.#lease = await this.#request({ ...target, body, deadlineMs: this.#timeoutMs });
    return recordOf(this.#lease);
  }
}

const recordOf = ({ metadata, spec }: Lease): LeaseRecord => ({
  holder: spec?.holderIdentity ?? '',
  version: metadata.resourceVersion,
});
