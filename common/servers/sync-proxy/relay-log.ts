import { closeSync, fdatasync, fstatSync, fsync, openSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { SyncMonitor } from './monitor.ts';
import { identityOf, readBack } from './read-back.ts';

const syncData = promisify(fdatasync);
const syncDirectory = promisify(fsync);

const INDEX = 'relay.index';
/** mysqld deletes the index before it renames the new one. How long it may be missing, ms. */
const INDEX_MISSING_MS = 5000;
/** The number of files that are opened and synced at once. */
const BATCH = 32;

interface OpenLog {
  readonly name: string;
  readonly descriptor: number;
  readonly identity: string;
  /** The file's size when its last successful sync began. */
  syncedBytes: number;
}

const isMissing = (error: unknown): boolean => (error as NodeJS.ErrnoException).code === 'ENOENT';

/** Like `Promise.all`, but waits for all syncs, so that no descriptor is closed while in use. */
async function allSyncs(syncs: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(syncs);
  await Promise.all(syncs);
}

/**
 * Syncs a replica's relay log from outside mysqld, for one replication connection. While a
 * connection lasts, mysqld only appends to the newest file, adds files, and purges applied ones.
 * Between connections, it may truncate or replace any file, so each starts by syncing them all,
 * and reads back what no earlier connection has synced.
 */
export class RelayLog {
  readonly #directory: string;
  readonly #monitor: SyncMonitor;
  /** The content of the index at the last successful sync. */
  #index: string | undefined;
  /** Stays open, because Linux may report a write error only to descriptors that predate it. */
  #newest: OpenLog | undefined;

  /** @param directory the data directory of mysqld */
  constructor(directory: string, monitor: SyncMonitor) {
    this.#directory = directory;
    this.#monitor = monitor;
  }

  /**
   * Makes everything durable that mysqld wrote to the relay log before this call. Calls must not
   * overlap.
   * @throws Error if that cannot be confirmed. The connection must then be closed
   */
  async sync(): Promise<void> {
    const index = await this.#withIndex((path) => readFileSync(path, 'utf8'));
    const newest = this.#newest;
    if (newest === undefined || index !== this.#index) {
      await this.#monitor.measure(allSyncs([this.#syncListed(index), this.#syncIndex()]));
      this.#index = index;
    } else if (fstatSync(newest.descriptor).size !== newest.syncedBytes) {
      await this.#monitor.measure(this.#syncLog(newest));
    }
  }

  /** Releases the open file. No sync may be in flight. */
  close(): void {
    if (this.#newest !== undefined) closeSync(this.#newest.descriptor);
    this.#newest = undefined;
  }

  async #withIndex<T>(access: (path: string) => T): Promise<T> {
    const deadline = performance.now() + INDEX_MISSING_MS;
    for (;;) {
      try {
        return access(join(this.#directory, INDEX));
      } catch (error) {
        if (!isMissing(error) || performance.now() > deadline) throw error;
      }
      await sleep(1);
    }
  }

  /** Syncs the file that was the newest at the last sync, and all later ones. */
  async #syncListed(index: string): Promise<void> {
    const names = index.split('\n').flatMap((line) => (line === '' ? [] : [basename(line)]));
    if (names.length === 0) throw new Error(`${INDEX} lists no relay log`);
    const { durable } = this.#monitor;
    for (const name of new Set(durable.keys()).difference(new Set(names))) durable.delete(name);
    const added = names.slice(names.indexOf(this.#newest?.name ?? '') + 1);
    do await this.#syncAdded(added.splice(0, BATCH));
    while (added.length > 0);
  }

  async #syncAdded(names: readonly string[]): Promise<void> {
    const logs = this.#newest === undefined ? [] : [this.#newest];
    try {
      for (const name of names) logs.push(...this.#openUnlessPurged(name));
      await allSyncs(logs.map((log) => this.#syncLog(log)));
    } finally {
      this.#newest = logs.pop();
      for (const { descriptor } of logs) closeSync(descriptor);
    }
  }

  /** A purged file needs no sync, because the applier has durably committed its transactions. */
  #openUnlessPurged(name: string): readonly OpenLog[] {
    try {
      const descriptor = openSync(join(this.#directory, name), 'r');
      return [{ name, descriptor, identity: identityOf(descriptor), syncedBytes: -1 }];
    } catch (error) {
      if (isMissing(error)) return [];
      throw error;
    }
  }

  async #syncLog(log: OpenLog): Promise<void> {
    const { size } = fstatSync(log.descriptor);
    if (size === log.syncedBytes) return;
    try {
      await syncData(log.descriptor);
      if (this.#index === undefined) await this.#readBack(log, size);
    } catch (error) {
      this.#monitor.failures.record(join(this.#directory, log.name), error as Error);
      throw error;
    }
    log.syncedBytes = size;
    this.#monitor.durable.set(log.name, { identity: log.identity, bytes: size });
  }

  #readBack({ name, identity }: OpenLog, size: number): Promise<void> {
    const known = this.#monitor.durable.get(name);
    return readBack(
      join(this.#directory, name),
      known?.identity === identity ? known.bytes : 0,
      size,
    );
  }

  /** Syncs the index and the directory, without which a new file could vanish in a power loss. */
  async #syncIndex(): Promise<void> {
    using files = new DisposableStack();
    const index = files.adopt(await this.#withIndex((path) => openSync(path, 'r')), closeSync);
    const directory = files.adopt(openSync(this.#directory, 'r'), closeSync);
    await allSyncs([syncData(index), syncDirectory(directory)]);
  }
}
