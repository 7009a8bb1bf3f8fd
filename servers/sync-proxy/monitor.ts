import { existsSync } from 'node:fs';
import { basename } from 'node:path';
import type { SyncProxyReport } from '../../common/mysql/sync-proxy.ts';

/** Records the duration and the failures of a proxy's syncs, across connections. */
export class SyncMonitor {
  /** The error of each relay log whose sync has failed, by path. */
  readonly #failures = new Map<string, string>();
  /** When each sync in flight began, oldest first. */
  readonly #inFlight = new Map<Promise<void>, number>();
  #syncs = 0;
  #syncMs = 0;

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

  recordFailure(path: string, error: Error): void {
    this.#failures.set(path, `syncing ${basename(path)} failed: ${error.message}`);
  }

  /**
   * Why the relay log cannot be trusted, or null if it can. After a failed sync, the kernel drops
   * the write, and later syncs succeed without it. So a failure lasts until the file is purged.
   */
  get syncError(): string | null {
    for (const [path, message] of this.#failures) {
      if (existsSync(path)) return message;
      this.#failures.delete(path);
    }
    return null;
  }

  report(): Omit<SyncProxyReport, 'isStopping'> {
    const [began] = this.#inFlight.values();
    return {
      syncError: this.syncError,
      syncingMs: began === undefined ? null : performance.now() - began,
      syncs: this.#syncs,
      syncMs: this.#syncMs,
    };
  }
}
