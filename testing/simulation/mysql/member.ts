import type { Durability } from '../../../common/mysql/durability.ts';
import { newModel } from '../environment/timeline.ts';
import type { Mysqld, SimulatedSystem, ModelMember, ModelProxy } from '../model.ts';
import { emptyDisk, recover, type Disk } from './disk.ts';
import { Gtids } from './gtids.ts';
import { SimulatedMysqld } from './mysqld.ts';
import { loseVolatileTail, rotateRelayLog } from './relay-log.ts';
import { Rewind } from './rewind.ts';
import { SimulatedProxy } from './sync-proxy.ts';
import { type Transaction, countOf, shortUuid, uuidOf } from './transaction.ts';

/**
 * The range of the delay before a closed port refuses a repeated connection attempt. The delay
 * slows down reconnect loops, which would otherwise cause a third of all simulated events.
 */
const REFUSAL_MS = [30, 150] as const;

/**
 * Two ranges of delay: from mysqld's exit until the supervisor restarts it, and from that restart
 * until mysqld listens.
 */
const [AGAIN_MS, LISTENS_MS] = [
  [50, 600],
  [200, 900],
] as const;
/**
 * After a CLONE, mysqld starts one extra time, and is unreachable during that start. This is the
 * range of the start's duration. A real one took 0.8 to 2.1 s on a busy machine.
 */
const FIRST_START_MS = [700, 2500] as const;

export class SimulatedMember implements ModelMember {
  readonly index: number;
  readonly name: string;
  disk: Disk;
  mysqld: Mysqld | undefined;
  readonly proxy: ModelProxy;
  relayLogSize = Infinity;
  readonly saved = new Set<Transaction>();
  isOff = false;
  downSince = 0;
  downUntil = 0;
  diskHangs = false;
  readonly #whenDisk: (() => void)[] = [];
  lostDiskAt = -Infinity;
  clockJump: { readonly at: number; readonly by: number } = { at: -1, by: 0 };
  applyMs = 1;
  version = '9.7.4';
  rewinds = true;
  isForgetful = false;
  commitsStall = false;
  durability: Durability = 'synced';
  getsIncomplete = false;
  cloning = false;
  /** Whether mysqld exited during a CLONE. The partial data is discarded before the next start. */
  #isTorn = false;
  /**
   * Whether the data comes from a CLONE, and mysqld has not yet completed a start on that data. A
   * kill during that first start can leave the data unusable, so the data is then discarded.
   */
  #isFresh = false;
  #generation = 0;
  #starting = false;
  #rewind: Rewind | undefined;
  /** The hosts whose connections have been refused since mysqld exited. */
  readonly #refused = new Set<number>();
  readonly system: SimulatedSystem;

  constructor(system: SimulatedSystem, index: number) {
    this.system = system;
    this.index = index;
    this.name = `mysql-${index}`;
    this.disk = emptyDisk(uuidOf(system.firstMember + index, 0));
    this.proxy = new SimulatedProxy(this);
  }

  get bit(): number {
    return 1 << (this.system.firstMember + this.index);
  }

  get isUp(): boolean {
    return this.mysqld !== undefined;
  }

  get standsStill(): boolean {
    if (this.mysqld === undefined) return true;
    const { receiver, applier, stoppedWithBacklog } = this.mysqld.replication;
    const hasBacklog = stoppedWithBacklog || (!applier.running && this.disk.relay.length > 0);
    return receiver === 'off' && hasBacklog;
  }

  readonly respondedAt = new Map<number, number>();

  reachable(host: number, withinMs: number): boolean {
    const { network, timeline } = this.system;
    const since = [
      this.mysqld === undefined ? this.downSince : this.mysqld.process.pausedAt,
      network.cutSince(host, this.index),
      network.cutSince(this.index, host),
    ];
    return since.every((at) => at === undefined || timeline.now - at < withinMs);
  }

  refusalMs(host: number): number {
    if (this.#refused.has(host)) return this.system.random.between(...REFUSAL_MS);
    this.#refused.add(host);
    return 0;
  }

  start(): void {
    if (this.#isTorn) this.replaceData(emptyDisk());
    this.#isFresh = false;
    for (const transaction of this.disk.log.slice(this.disk.purgedUntil))
      this.saved.add(transaction);
    rotateRelayLog(this);
    recover(this.disk);
    if (this.isForgetful) this.dropRelay();
    this.isOff = false;
    this.#refused.clear();
    this.mysqld = new SimulatedMysqld(this, newModel(this.name));
    this.system.history?.note(this.name, `starts in offline_mode: has ${this.contents()}`);
    this.system.checks.changed(this);
  }

  startSoon(): void {
    if (this.#starting || this.isUp || this.downUntil === Infinity) return;
    this.#starting = true;
    const { random, timeline } = this.system;
    const wait =
      Math.max(random.between(...AGAIN_MS), this.downUntil - timeline.now) +
      (this.#isFresh ? random.between(...FIRST_START_MS) : 0);
    const listensMs = random.between(...LISTENS_MS);
    const listen = (): void => {
      this.#starting = false;
      if (this.downUntil > timeline.now) this.startSoon();
      else if (!this.isUp) this.start();
    };
    if (!Rewind.isNeeded(this)) return void timeline.after(wait + listensMs, listen);
    timeline.after(wait, () => {
      if (this.downUntil > timeline.now || !Rewind.isNeeded(this)) return listen();
      this.#rewind = new Rewind(this, () => timeline.after(listensMs, listen));
      this.#rewind.start();
    });
  }

  end(how: 'process' | 'machine'): void {
    const mysqld = this.mysqld;
    this.#rewind?.end();
    if (how === 'machine') {
      loseVolatileTail(this);
      this.proxy.end(how);
    }
    if (mysqld === undefined) return this.#startBreaksOff();
    this.system.history?.note(
      this.name,
      how === 'process' ? 'mysqld has exited' : 'the machine is down',
    );
    this.mysqld = undefined;
    this.#isTorn ||= mysqld.receivesCopy !== undefined;
    // Crash recovery removes a partially received transaction from the relay log, but a clean
    // shutdown keeps it (verified on MySQL 9.7.4).
    if (!mysqld.stopping) this.disk.endsIncomplete = false;
    this.disk.awaitsRecovery = !mysqld.stopping;
    this.downSince = this.system.timeline.now;
    mysqld.process.alive = false;
    mysqld.process.pausedAt ??= this.system.timeline.now;
    mysqld.ended(how);
    if (how === 'machine') {
      this.isOff = true;
      this.system.network.forget(this.index);
    }
    this.diskResumes();
    this.startSoon();
    this.system.checks.changed(this);
  }

  #startBreaksOff(): void {
    if (!this.#isFresh) return;
    this.#isFresh = false;
    this.system.history?.note(
      this.name,
      'its first start after the CLONE is interrupted, and the cloned data is discarded',
    );
    this.loseData();
    this.#isTorn = true;
  }

  loseData(): void {
    this.cloning = true;
    const { log, relay, base, content, keys } = this.disk;
    for (const transaction of [...log, ...base]) transaction.holders &= ~this.bit;
    for (const transaction of [...log, ...relay]) transaction.receivers &= ~this.bit;
    for (const transaction of relay) transaction.holders |= this.bit;
    this.disk.base = [];
    log.length = this.disk.purgedUntil = 0;
    content.clear();
    keys.clear();
    this.disk.executed = this.disk.purged = new Gtids();
    this.disk.row = undefined;
    this.disk.hasTable = false;
  }

  replaceData(data: Disk): void {
    this.loseData();
    for (const transaction of this.disk.relay) transaction.holders &= ~this.bit;
    this.cloning = this.#isTorn = this.#isFresh = false;
    this.#generation += 1;
    this.disk = { ...data, uuid: uuidOf(this.system.firstMember + this.index, this.#generation) };
    for (const transaction of this.disk.content) transaction.holders |= this.bit;
    this.system.checks.replaced(this);
  }

  takeCopy(data: Disk): void {
    this.replaceData(data);
    this.#isFresh = true;
  }

  purge(before = Infinity): void {
    const { disk, mysqld } = this;
    if (mysqld === undefined) return;
    const site = this.system.members.reduce((bits, { bit }) => bits | bit, 0);
    const own = disk.log.findIndex(
      (transaction, index) =>
        index >= disk.purgedUntil &&
        (countOf(transaction.holders & site) < 2 || transaction.loggedAt >= before),
    );
    const until = Math.min(
      mysqld.hung[0]?.index ?? disk.log.length,
      own < 0 ? disk.log.length : own,
    );
    for (const transaction of disk.log.slice(disk.purgedUntil, until))
      disk.purged = disk.purged.with(transaction);
    disk.purgedUntil = Math.max(disk.purgedUntil, until);
  }

  purgeAll(): void {
    const { disk } = this;
    for (const transaction of disk.log) disk.purged = disk.purged.with(transaction);
    disk.purgedUntil = disk.log.length;
  }

  dropRelay(): void {
    const { relay, content } = this.disk;
    for (const transaction of relay.splice(0)) {
      if (!content.has(transaction)) transaction.holders &= ~this.bit;
      transaction.receivers &= ~this.bit;
    }
    this.disk.received = new Gtids();
    this.disk.unsynced = [];
    this.disk.gap = undefined;
    this.disk.endsIncomplete = false;
  }

  whenDisk(call: () => void): void {
    if (this.diskHangs) this.#whenDisk.push(call);
    else call();
  }

  diskResumes(): void {
    this.diskHangs = false;
    const { mysqld } = this;
    for (const call of this.#whenDisk.splice(0))
      if (mysqld === this.mysqld && mysqld !== undefined) call();
  }

  contents(): string {
    const short = (text: string): string =>
      text
        .split(',')
        .map((part) =>
          part === '' ? 'nothing' : `${shortUuid(part.slice(0, 36))}${part.slice(36)}`,
        )
        .join(', ');
    const { executed, relay } = this.disk;
    return short(executed.text) + (relay.length === 0 ? '' : ` and ${relay.length} received`);
  }
}
