import {
  proxyRoutes,
  type ProxyRoute,
  type SyncProxyReport,
} from '../../../common/mysql/sync-proxy.ts';
import { newModel, type Process } from '../environment/timeline.ts';
import type { ModelMember, ModelProxy, ProxyConnection } from '../model.ts';
import { failSync, syncRelayLog, unsyncedIn } from './relay-log.ts';
import type { Transaction } from './transaction.ts';

/** The mean duration of a sync on a healthy disk, ms. */
export const SYNC_MS = 2;
/** The interval at which a blocked sync checks whether the disk still hangs, ms. */
const HUNG_MS = 50;

/** The gaps that a running proxy knows of. In the worst case, a restart loses its record of them. */
const knownGaps = new WeakMap<Process, object | undefined>();
const knowsGap = ({ disk, proxy }: ModelMember): boolean =>
  disk.gap !== undefined && knownGaps.get(proxy.process) === disk.gap;

export class SimulatedProxy implements ModelProxy {
  readonly routes: readonly ProxyRoute[];
  process = newModel('sync proxy');
  isDeployed = true;
  downUntil = 0;
  silentUntil = 0;
  failsUntil = 0;
  syncMs = SYNC_MS;
  readonly #member: ModelMember;
  readonly #connections = new Set<Forwarding>();

  constructor(member: ModelMember) {
    const { name, index, system } = member;
    this.#member = member;
    this.routes = proxyRoutes(name, system.addresses, { host: `sync-${index}.test`, port: 3310 });
  }

  get isListening(): boolean {
    return this.isDeployed && this.#member.system.timeline.now >= this.downUntil;
  }

  accept(onReset: () => void): ProxyConnection {
    const connection: Forwarding = new Forwarding(this.#member, onReset, () =>
      this.#connections.delete(connection),
    );
    this.#connections.add(connection);
    return connection;
  }

  report(): SyncProxyReport {
    const { system } = this.#member;
    let since = Infinity;
    for (const { syncingSince } of this.#connections) since = Math.min(since, syncingSince);
    return {
      syncError: knowsGap(this.#member) ? 'syncing the relay log failed: EIO' : null,
      isStopping: false,
      syncingMs: since === Infinity ? null : system.timeline.now - since,
      syncs: 0,
      syncMs: 0,
    };
  }

  end(how: 'process' | 'machine'): void {
    this.process.alive = false;
    this.process = newModel('sync proxy');
    this.silentUntil = 0;
    if (how === 'process') for (const connection of this.#connections) connection.reset();
    this.#connections.clear();
  }
}

/** One replication connection, as in common/servers/sync-proxy/connection.ts. */
class Forwarding implements ProxyConnection {
  readonly process: Process;
  /** When the sync in flight began, or Infinity. */
  syncingSince = Infinity;
  readonly #member: ModelMember;
  readonly #onReset: () => void;
  readonly #onClose: () => void;
  /** The replica's packets that wait for the next sync. */
  readonly #held: (() => void)[] = [];
  #isBusy = false;
  #isClosed = false;
  /** The number of the relay log file that the proxy has open. */
  #file: number | undefined;

  constructor(member: ModelMember, onReset: () => void, onClose: () => void) {
    this.process = member.proxy.process;
    this.#member = member;
    this.#onReset = onReset;
    this.#onClose = onClose;
  }

  hold(forward: () => void): void {
    if (this.#isClosed) return;
    this.#held.push(forward);
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#after(0, () => this.#beginSync());
  }

  close(): void {
    this.hold(this.#onClose);
  }

  reset(): void {
    this.#isClosed = true;
    this.#onClose();
    this.#onReset();
  }

  #after(ms: number, call: () => void): void {
    this.#member.system.timeline.after(ms, call, this.process);
  }

  #beginSync(): void {
    const { disk, proxy, system } = this.#member;
    const group = this.#held.splice(0);
    if (this.#file === disk.relayFile && disk.unsynced.length === 0) return this.#forward(group);
    const readsBack = this.#file === undefined;
    if (readsBack) knownGaps.set(this.process, disk.gap);
    this.#file = disk.relayFile;
    const covered = unsyncedIn(this.#member, this.#file);
    this.syncingSince = system.timeline.now;
    this.#after(proxy.syncMs * system.random.between(0.5, 1.5), () =>
      this.#endSync(group, covered),
    );
  }

  #endSync(group: readonly (() => void)[], covered: readonly Transaction[]): void {
    const { disk, diskHangs, name, proxy, system } = this.#member;
    if (diskHangs) return this.#after(HUNG_MS, () => this.#endSync(group, covered));
    this.syncingSince = Infinity;
    if (
      system.timeline.now < proxy.failsUntil &&
      covered.some((one) => disk.unsynced.includes(one))
    ) {
      system.history?.note(name, 'a sync of its relay log fails');
      failSync(this.#member);
      knownGaps.set(this.process, disk.gap);
      return this.reset();
    }
    syncRelayLog(this.#member, covered);
    this.#forward(group);
  }

  #forward(group: readonly (() => void)[]): void {
    if (knowsGap(this.#member)) return this.reset();
    for (const forward of group) forward();
    this.#isBusy = this.#held.length > 0;
    if (this.#isBusy) this.#beginSync();
  }
}
