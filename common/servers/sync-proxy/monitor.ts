import type { SyncProxyReport } from '../../mysql/sync-proxy.ts';
import type { SyncFailures } from './failures.ts';

/** Records the duration and the failures of a proxy's syncs, across connections. */
export class SyncMonitor {
  readonly failures: SyncFailures;
  /** How much of each relay log this process knows to be on the disk, by the log's name. */
  readonly durable = new Map<string, { readonly identity: string; readonly bytes: number }>();
  /** When each sync in flight began, oldest first. */
  readonly #inFlight = new Map<Promise<void>, number>();
  #syncs = 0;
  #syncMs = 0;

  constructor(failures: SyncFailures) {
    this.failures = failures;
  }

  /** Waits for a sync that has just begun, and records its duration if it succeeds. */
  async measure(sync: Promise<void>): Promise<void> {
    const began = performance.now();
    this.#inFlight.set(sync, began);
    try {
      await sync;
    } finally {
      this.#inFlight.delete(sync);
    }
    this.#syncs += 1;
    this.#syncMs += performance.now() - began;
  }

  report(): Omit<SyncProxyReport, 'isStopping'> {
    const [began] = this.#inFlight.values();
    return {
      syncError: this.failures.current(),
      syncingMs: began === undefined ? null : performance.now() - began,
      syncs: this.#syncs,
      syncMs: this.#syncMs,
    };
  }
}
