import { RECEIVED_SYNC_PERIOD, type Durability } from '../../../common/mysql/durability.ts';
import { HOST, type Way } from '../environment/network.ts';
import { KERNEL, type Entry } from '../environment/timeline.ts';
import type {
  Applier,
  ModelMember,
  Mysqld,
  ProxyConnection,
  Replication,
  Connection,
  ReceiverError,
  Stream,
} from '../model.ts';
import { SimulatedApplier } from './applier.ts';
import type { Gtids } from './gtids.ts';
import { rotateRelayLog, syncRelayLog, volatileTail } from './relay-log.ts';
import { lastHeartbeat, MORE_GTIDS, PURGED, sendToReplica } from './stream.ts';
import type { Transaction } from './transaction.ts';

/** SOURCE_CONNECT_RETRY and replica_net_timeout of the members' settings, ms. */
const RETRY_MS = 1000;
const NET_TIMEOUT_MS = 10_000;

export class SimulatedReplication implements Replication {
  readonly #mysqld: Mysqld;
  receiver: 'on' | 'connecting' | 'off' = 'off';
  receiverError: ReceiverError = { number: 0, text: '' };
  isSemiSync = true;
  syncPeriod = 1;
  readonly durability: Durability;
  queueingSince: number | undefined;
  readonly applier: Applier;
  stoppedWithBacklog = false;
  stoppedAt = 0;
  readonly streams = new Map<number, Stream>();
  #stream: Stream | undefined;
  #retry: Entry | undefined;
  /** When the last heartbeat or transaction arrived from a source. */
  #dataAt: number | undefined;

  constructor(mysqld: Mysqld) {
    this.#mysqld = mysqld;
    this.durability = mysqld.member.durability;
    this.applier = new SimulatedApplier(mysqld);
  }

  get #system(): Mysqld['system'] {
    return this.#mysqld.system;
  }

  // The receiver

  startReceiver(): void {
    if (this.receiver !== 'off') return;
    this.receiver = 'connecting';
    this.receiverError = { number: 0, text: '' };
    this.#connect();
  }

  stopReceiver(error = this.receiverError): void {
    this.stoppedAt = this.#system.timeline.now;
    if (!this.applier.running) this.stoppedWithBacklog = this.#mysqld.member.disk.relay.length > 0;
    this.receiver = 'off';
    this.receiverError = error;
    this.#leave();
    if (this.#retry !== undefined) this.#retry.call = undefined;
    this.#system.checks.changed(this.#mysqld.member);
  }

  #leave(): void {
    const stream = this.#stream;
    this.#endStream();
    if (stream?.proxy !== undefined) stream.proxy.hold(() => this.#hangUp(stream));
    else if (stream !== undefined) this.#hangUp(stream);
    stream?.proxy?.close();
  }

  #hangUp(stream: Stream): void {
    const { up, source } = stream;
    this.#system.network.send(up, () => source.replication.forget(stream), source.process);
  }

  #endStream(): void {
    const { member, process } = this.#mysqld;
    const wasSending = this.#stream?.source.isOpen === true;
    if (member.getsIncomplete && wasSending && process.alive) member.disk.endsIncomplete = true;
    this.#stream = undefined;
  }

  forget(stream: Stream): void {
    stream.sending = false;
    if (this.streams.get(stream.replica.member.index) === stream)
      this.streams.delete(stream.replica.member.index);
  }

  #connect(): void {
    if (this.receiver === 'off') return;
    const { member, process } = this.#mysqld;
    const host = member.disk.source?.host ?? '';
    const { addresses, members, link } = member.system;
    const isToPeer = host === link?.site.peer?.host;
    const source = isToPeer ? HOST.peer : addresses.findIndex(({ host: name }) => name === host);
    const target = members[source];
    // A fenced member's source is a placeholder host that does not exist, so its receiver never
    // connects.
    if (source < 0) return;
    this.#retry = this.#system.timeline.after(NET_TIMEOUT_MS, () => this.#connect(), process);
    const up: Way = { from: member.index, to: source, last: 0 };
    const down: Way = { from: source, to: member.index, last: 0 };
    const attempt = this.#retry;
    const current = (): boolean =>
      this.receiver === 'connecting' && this.#retry === attempt && attempt.call !== undefined;
    if (target === undefined) {
      const connection = { up, down, proxy: undefined, current };
      return this.#system.network.send(up, () => link?.serve(this.#mysqld, connection), KERNEL);
    }
    const refuse = (): void => {
      if (current()) this.#refused(attempt);
    };
    const isProxied = member.disk.source?.proxy !== undefined;
    if (isProxied && !member.proxy.isListening) return refuse();
    const reset = (): void => {
      const served = target.mysqld?.replication.streams.get(member.index);
      if (served?.up === up) this.#hangUp(served);
      const notice = (): void => (this.#stream?.up === up ? this.lost(this.#stream) : refuse());
      this.#system.timeline.after(0, notice, process, 'packet');
    };
    const proxy = isProxied ? member.proxy.accept(reset) : undefined;
    const request = (): void => this.#request(target, { up, down, proxy, current }, refuse);
    this.#sendAcknowledgment(proxy, () => this.#system.network.send(up, request, KERNEL));
  }

  /** Handles the arrival of this replica's connection request at the source's machine. */
  #request({ mysqld, isOff }: ModelMember, connection: Connection, refuse: () => void): void {
    if (isOff) return;
    const replica = this.#mysqld;
    if (mysqld === undefined || mysqld.stopping)
      return sendToReplica({ ...connection, replica }, refuse);
    const serve = (): void => mysqld.replication.serve(replica, connection);
    this.#system.timeline.after(0.05, serve, mysqld.process, 'packet');
  }

  /** Sends a packet that the source may treat as an acknowledgment of the whole relay log. */
  #sendAcknowledgment(proxy: ProxyConnection | undefined, send: () => void): void {
    const { member } = this.#mysqld;
    const covered = volatileTail(member);
    if (this.#skipsSyncs) for (const transaction of covered) transaction.receivers |= member.bit;
    const forward = (): void => {
      this.#system.checks.acknowledgmentSent(member, covered);
      send();
    };
    if (proxy === undefined) forward();
    else proxy.hold(forward);
  }

  get #skipsSyncs(): boolean {
    return this.durability === 'received' && this.syncPeriod === RECEIVED_SYNC_PERIOD;
  }

  #refused(attempt: Entry): void {
    attempt.call = undefined;
    this.#retry = this.#system.timeline.after(
      RETRY_MS,
      () => this.#connect(),
      this.#mysqld.process,
    );
  }

  serve(replica: Mysqld, { up, down, proxy, current }: Connection): void {
    const { member, stopping } = this.#mysqld;
    const { executed, received } = replica.member.disk;
    const had = executed.union(received);
    const stream: Stream = {
      replica,
      source: this.#mysqld,
      up,
      down,
      proxy,
      sent: member.disk.purgedUntil,
      sending: true,
      connectedAt: this.#system.timeline.now,
      had,
      isSemiSync: replica.replication.isSemiSync,
    };
    const refusal = this.#refusal(had);
    // Ignore a connection attempt that the replica has already abandoned. On real MySQL, such an
    // attempt also fails, because the handshake needs further responses from the replica.
    if (stopping || !current()) return;
    sendToReplica(stream, () => {
      if (!current()) this.#hangUp(stream);
      else if (refusal !== undefined) replica.replication.stopReceiver(refusal);
      else replica.replication.connected(stream);
    });
    if (refusal !== undefined) return;
    const before = this.streams.get(replica.member.index);
    if (before !== undefined) this.#close(before);
    this.streams.set(replica.member.index, stream);
    this.#feed(stream);
  }

  /**
   * Returns the error for a replica with these GTIDs, or undefined if it can replicate from here.
   */
  #refusal(had: Gtids): ReceiverError | undefined {
    const { purged, uuid } = this.#mysqld.member.disk;
    if (!purged.isWithin(had)) return PURGED;
    return had.highest(uuid) >= this.#mysqld.nextNumber() ? MORE_GTIDS : undefined;
  }

  connected(stream: Stream): void {
    if (this.#retry !== undefined) this.#retry.call = undefined;
    this.receiver = 'on';
    this.#stream = stream;
    this.#dataAt = this.#system.timeline.now;
    // Each connection rotates the relay log, which syncs the closed file (verified on MySQL 9.7.4).
    rotateRelayLog(this.#mysqld.member);
    // Discard any incomplete transaction at the end of the relay log. Real MySQL rolls that
    // transaction back when a new connection, to any source, delivers its first binlog event.
    this.#mysqld.member.disk.endsIncomplete = false;
    this.#watchSilence(stream);
    this.#system.checks.changed(this.#mysqld.member);
  }

  /** Models replica_net_timeout: reconnects if the source has sent nothing for that long. */
  #watchSilence(stream: Stream): void {
    this.#system.timeline.after(
      NET_TIMEOUT_MS,
      () => {
        if (this.#stream !== stream || this.receiver !== 'on') return;
        // Socket timeouts use a monotonic clock, so clock jumps do not affect them.
        if (this.#silentMs() < NET_TIMEOUT_MS - 1) {
          this.#watchSilence(stream);
          return;
        }
        this.#leave();
        this.receiver = 'connecting';
        this.#connect();
      },
      this.#mysqld.process,
    );
  }

  heardMs(): number | undefined {
    if (this.#dataAt === undefined) return undefined;
    const silentMs = this.#silentMs();
    const { at, by } = this.#mysqld.member.clockJump;
    return silentMs + (at >= this.#system.timeline.now - silentMs ? by : 0);
  }

  /**
   * The time since data last arrived from the source, by a monotonic clock. 0 if none has arrived.
   */
  #silentMs(): number {
    const { now } = this.#system.timeline;
    const stream = this.#stream;
    if (this.#dataAt === undefined) return 0;
    if (stream !== undefined) this.#dataAt = Math.max(this.#dataAt, lastHeartbeat(stream, now));
    return now - this.#dataAt;
  }

  // Sending to replicas

  feedAll(): void {
    for (const stream of this.streams.values()) this.#feed(stream);
  }

  #feed(stream: Stream): void {
    const { disk } = this.#mysqld.member;
    for (; stream.sent < disk.log.length; stream.sent += 1) {
      const transaction = disk.log[stream.sent];
      const index = stream.sent;
      if (transaction === undefined) continue;
      // Do not send transactions that the replica already had when it connected. The replica thus
      // never acknowledges them directly, and their commits wait until it acknowledges a later
      // transaction. The conformance test verifies that real MySQL behaves the same way.
      if (!stream.had.has(transaction))
        sendToReplica(stream, () => stream.replica.replication.receive(stream, transaction, index));
    }
  }

  acknowledge(stream: Stream, index: number): void {
    for (const hung of this.#mysqld.hung)
      if (hung.index <= index) hung.acks |= stream.replica.member.bit;
    if (this.#mysqld.hung.length > 0) this.#mysqld.release();
  }

  receive(stream: Stream, transaction: Transaction, index: number): void {
    if (this.#stream !== stream) return;
    const { member } = this.#mysqld;
    this.#dataAt = this.#system.timeline.now;
    if (member.disk.crashesEarly && this.applier.running) return member.end('process');
    this.queueingSince ??= this.#dataAt;
    member.whenDisk(() => {
      this.queueingSince = undefined;
      if (this.#stream !== stream) return;
      const { disk } = member;
      if (!disk.executed.has(transaction) && !disk.received.has(transaction)) {
        disk.relay.push(transaction);
        disk.received = disk.received.with(transaction);
        disk.unsynced.push(transaction);
        if (this.#skipsSyncs) transaction.receivers |= member.bit;
        this.applier.apply();
      }
      if (this.syncPeriod === 1) syncRelayLog(member);
      if (transaction.number % member.relayLogSize === 0) rotateRelayLog(member);
      const { source, up } = stream;
      // The source requests an acknowledgment only for a commit that still waits for one. So
      // nothing makes the proxy of the slower replica sync.
      if (!stream.isSemiSync || !source.hung.some((hung) => hung.index <= index)) return;
      const arrive = (): void => {
        if (stream.sending) source.replication.acknowledge(stream, index);
      };
      this.#sendAcknowledgment(stream.proxy, () =>
        this.#system.network.send(up, arrive, source.process),
      );
    });
  }

  ended(how: 'process' | 'machine'): void {
    if (how === 'machine') return;
    for (const stream of this.streams.values()) this.#close(stream);
    this.#leave();
  }

  #close(stream: Stream): void {
    stream.sending = false;
    sendToReplica(stream, () => stream.replica.replication.lost(stream));
  }

  lost(stream: Stream): void {
    if (this.#stream !== stream) return;
    // Save the time of this connection's last heartbeat before the stream is dropped.
    this.#silentMs();
    this.#endStream();
    if (this.receiver === 'off') return;
    this.receiver = 'connecting';
    this.#connect();
    this.#system.checks.changed(this.#mysqld.member);
  }
}
