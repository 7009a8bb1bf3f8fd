/*
 * Proves that a primary had no successor when it returned a result.
 * docs/internals/consistency.md has the argument.
 */

/**
 * No successor accepts clients within this time after a successful confirmation was sent, ms.
 * Every promotion waits it out, so it is about as long as a promotion takes anyway. Operators and
 * clients of different releases rely on the same value.
 */
export const EPOCH_LEASE_MS = 40;
/** The interval between confirmations while the lease is in use, ms. */
const RENEW_MS = 20;
/** The delay before a failed confirmation is repeated, which may need a new login, ms. */
const RETRY_MS = 250;
/** When no replica has confirmed the epoch for this long, a commit is tried as well, ms. */
const COMMIT_AFTER_MS = 500;

/** Resolves to whether the epoch was still the latest at some time during the call. */
export type Confirmation = () => Promise<boolean>;

export interface EpochLeaseOptions {
  readonly clock: {
    /** Monotonic milliseconds. */
    now(): number;
    /** Calls a function once, later, unless the returned function is called first. */
    after(ms: number, call: () => void): () => void;
  };
  /** One query for each member other than the primary. */
  readonly replicas: readonly Confirmation[];
  /** A commit on the primary. It works with a replica that acknowledges, but cannot be queried. */
  readonly commit: Confirmation;
}

interface Source {
  readonly confirm: Confirmation;
  /** When it may be used again. Infinite while a confirmation is in flight. */
  readyAt: number;
  /** How long its last confirmation took. */
  elapsedMs: number;
}

const sourceOf = (confirm: Confirmation): Source => ({ confirm, readyAt: -Infinity, elapsedMs: 0 });

/** The lease of one epoch. It is renewed only on demand. */
export class EpochLease {
  readonly #clock: EpochLeaseOptions['clock'];
  readonly #replicas: readonly Source[];
  readonly #commit: Source;
  #expiresAt = -Infinity;
  #renewAt = -Infinity;
  /** When the first query after the last successful one was sent to a replica. */
  #unconfirmedSince = Infinity;
  #isEnded = false;
  #change: Promise<void> | undefined;
  #wake: (() => void) | undefined;

  constructor({ clock, replicas, commit }: EpochLeaseOptions) {
    this.#clock = clock;
    this.#replicas = replicas.map(sourceOf);
    this.#commit = sourceOf(commit);
  }

  /** Whether no successor had accepted clients by `time`. */
  covers(time: number): boolean {
    return time < this.#expiresAt;
  }

  /** Renews the lease in the background if that is due, so that a result need not wait for it. */
  keep(now: number): void {
    if (now < this.#renewAt) return;
    const ready = this.#replicas.filter(({ readyAt }) => readyAt <= now);
    this.#renew(ready.toSorted((a, b) => a.elapsedMs - b.elapsedMs).slice(0, 1));
  }

  /**
   * Queries the replica whose turn is longest ago, so that regular calls keep all connections open.
   * Resolves when the query has ended, whatever its result.
   */
  async renewInTurn(): Promise<void> {
    const now = this.#clock.now();
    const ready = this.#replicas.filter(({ readyAt }) => readyAt <= now);
    const [source] = ready.toSorted((a, b) => a.readyAt - b.readyAt);
    if (source === undefined || this.#isEnded) return;
    this.#unconfirmedSince = Math.min(this.#unconfirmedSince, now);
    await this.#confirm(source);
  }

  /**
   * Waits until the lease covers `time`. A confirmation that is sent after `time` always does, however
   * slow it is.
   * @returns false if the epoch has ended, or the timeout has expired
   */
  async cover(time: number, timeoutMs: number): Promise<boolean> {
    const deadline = this.#clock.now() + timeoutMs;
    while (!this.covers(time)) {
      if (this.#isEnded || this.#clock.now() >= deadline) return false;
      this.#renew(this.#replicas);
      await this.#untilChange();
    }
    return true;
  }

  /** Stops renewing the lease, and fails the calls that wait for it. */
  end(): void {
    this.#isEnded = true;
    this.#wake?.();
  }

  #renew(replicas: readonly Source[]): void {
    if (this.#isEnded) return;
    const now = this.#clock.now();
    this.#renewAt = now + RENEW_MS;
    this.#unconfirmedSince = Math.min(this.#unconfirmedSince, now);
    const needsCommit = now - this.#unconfirmedSince >= COMMIT_AFTER_MS;
    for (const source of needsCommit ? [...replicas, this.#commit] : replicas)
      if (source.readyAt <= now) void this.#confirm(source);
  }

  async #confirm(source: Source): Promise<void> {
    const sentAt = this.#clock.now();
    source.readyAt = Infinity;
    const isConfirmed = await source.confirm().catch(() => false);
    const now = this.#clock.now();
    source.readyAt = isConfirmed ? now : now + RETRY_MS;
    source.elapsedMs = isConfirmed ? now - sentAt : Number.MAX_VALUE;
    if (!isConfirmed) return;
    // The response may have been delayed for any time, so count from the request.
    this.#expiresAt = Math.max(this.#expiresAt, sentAt + EPOCH_LEASE_MS);
    if (source !== this.#commit) this.#unconfirmedSince = Infinity;
    this.#wake?.();
  }

  /** Resolves after the next confirmation, or when a retry may be due. All waiters share it. */
  #untilChange(): Promise<void> {
    return (this.#change ??= new Promise((resolve) => {
      const cancel = this.#clock.after(RETRY_MS / 2, () => this.#wake?.());
      this.#wake = () => {
        cancel();
        this.#change = undefined;
        resolve();
      };
    }));
  }
}
