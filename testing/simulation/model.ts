import type { Durability } from '../../common/mysql/durability.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { Site } from '../../common/mysql/sites.ts';
import type { ProxyRoute, SyncProxyReport } from '../../common/mysql/sync-proxy.ts';
import type { Random } from '../../drills/random.ts';
import type { AdminSession } from '../../operator/mysql/session.ts';
import type { Lease } from './environment/lease.ts';
import type { Way, Network } from './environment/network.ts';
import type { Process, Timeline } from './environment/timeline.ts';
import type { Disk } from './mysql/disk.ts';
import type { Gtids } from './mysql/gtids.ts';
import type { Done, ServerSession, Sent, Statement } from './mysql/protocol.ts';
import type { Row, Transaction } from './mysql/transaction.ts';

/*
 * The interfaces of the simulated components. The components depend on these interfaces, never
 * directly on each other.
 */

/** The complete state of one site. Most simulation runs have only one. */
export interface SimulatedSystem {
  /** The number of the first member, among those of all sites. */
  readonly firstMember: number;
  /** Set if there is another site. */
  link?: Link;
  readonly timeline: Timeline;
  readonly network: Network;
  /** The random source for latencies and durations. */
  readonly random: Random;
  readonly members: readonly ModelMember[];
  readonly addresses: readonly MemberAddress[];
  readonly checks: Checks;
  /** The event log, or undefined if this run does not record one. */
  readonly history:
    | { readonly note: (who: string, text: string, code?: string) => void }
    | undefined;
  /**
   * Called before each operator statement takes effect, except for read-only queries. It may inject
   * a fault that kills the member or the operator.
   */
  readonly watchStatement: (member: ModelMember, session: ServerSession, sql: string) => void;
  readonly lease: Lease;
  /** The platform's durable record that the cluster has been bootstrapped. */
  initialized: boolean;
}

/** A site's access to the other site's gateway. */
export interface Link {
  /** What this site has recorded about both. */
  site: Site;
  /** The other site's primary, if its gateway can reach one. */
  readonly primary: Mysqld | undefined;
  /** How many members of the other site replicate from this member. */
  streamsFrom(source: Mysqld): number;
  /** Handles the arrival of a replica's connection request at the gateway. */
  serve(replica: Mysqld, connection: Connection): void;
  /** Opens a session for an operator's polls. */
  open(host: number, process: Process): AdminSession;
}

/** A machine with one member: its disk, and mysqld while it runs. */
export interface ModelMember {
  readonly index: number;
  readonly name: string;
  disk: Disk;
  mysqld: Mysqld | undefined;
  readonly proxy: ModelProxy;
  /** The number of transactions after which the relay log rotates. */
  relayLogSize: number;
  /** The transactions in binary logs that were saved by hard links outside the data directory. */
  readonly saved: Set<Transaction>;
  /** Whether the machine is powered off, so that connections time out instead of being refused. */
  isOff: boolean;
  /** When mysqld last exited. */
  downSince: number;
  /** The earliest time at which mysqld is restarted. Infinity means only on request. */
  downUntil: number;
  /** Whether disk writes are blocked. */
  diskHangs: boolean;
  /** When the member last lost its disk, or -Infinity if never. */
  lostDiskAt: number;
  /** The time and size of the machine's last clock jump, in milliseconds. */
  clockJump: {
    readonly at: number;
    readonly by: number;
  };
  /** How long applying one transaction takes, ms. */
  applyMs: number;
  /** The MySQL version. */
  version: string;
  /**
   * Whether the member's supervisor can rewind a failed primary (drop its unreplicated
   * transactions) instead of cloning it.
   */
  rewinds: boolean;
  /** Whether relay_log_recovery is ON, which discards the relay log at each start. */
  isForgetful: boolean;
  commitsStall: boolean;
  /** The durability mode in the option file, which takes effect at the next start. */
  durability: Durability;
  /** Whether this member's replication connections always break in the middle of a transaction. */
  getsIncomplete: boolean;
  /** Whether the member's data has been deleted or is being replaced by CLONE. */
  cloning: boolean;
  readonly system: SimulatedSystem;
  readonly bit: number;
  /** Whether mysqld runs, frozen or not. */
  readonly isUp: boolean;
  /**
   * Whether the operator fenced this member by stopping the receiver thread, without changing the
   * replication source. Changing the source would delete the relay log. Because of
   * skip_replica_start, the receiver stays stopped even after a restart.
   */
  readonly standsStill: boolean;
  /**
   * For each operator host, when this member last responded to that operator's lock-holding
   * session.
   */
  readonly respondedAt: Map<number, number>;
  /** Whether `host` can reach this member, or could within the last `withinMs`. */
  reachable(host: number, withinMs: number): boolean;
  /** The delay before a connection from `host` is refused. It is 0 for the first attempt. */
  refusalMs(host: number): number;
  /**
   * Starts mysqld as the supervisor does: hard-links the binary logs, syncs the relay logs, and
   * uses a new server_uuid if the data was replaced.
   */
  start(): void;
  /** Schedules the next start of mysqld, regardless of why it exited. */
  startSoon(): void;
  /**
   * Terminates mysqld immediately.
   * @param how `machine` simulates a power failure, in which peers see no connection reset
   */
  end(how: 'process' | 'machine'): void;
  /**
   * Deletes the data, as the start of a CLONE does. The relay logs remain, so mysqld still reports
   * its received GTID set (verified on MySQL 9.7.4).
   */
  loseData(): void;
  /** Replaces the data directory, and assigns a new server_uuid. */
  replaceData(data: Disk): void;
  /** Installs the data that was cloned from a donor. */
  takeCopy(data: Disk): void;
  /**
   * Purges committed transactions from the binary logs, as MySQL does after three days.
   * Transactions that only this member has are kept. A real cluster replicates or saves such
   * transactions within seconds, long before MySQL would purge them.
   * @param before keeps what was logged from this time on
   */
  purge(before?: number): void;
  /** Purges all committed transactions from the binary logs. */
  purgeAll(): void;
  /** Discards the relay log, with all transactions that were received but not applied. */
  dropRelay(): void;
  /** Runs `call` as soon as the disk accepts writes. */
  whenDisk(call: () => void): void;
  /** Ends a disk hang, and runs the blocked writes. */
  diskResumes(): void;
  /** Summarizes the member's executed GTIDs and relay log for messages. */
  contents(): string;
}

/** A member's sync proxy. The fields that end in `Until` are the end times of faults. */
export interface ModelProxy {
  readonly routes: readonly ProxyRoute[];
  /** Pausing this process stops the forwarding, but not the responses to polls. */
  readonly process: Process;
  /** False if the platform has no proxy for the member. */
  isDeployed: boolean;
  readonly isListening: boolean;
  downUntil: number;
  silentUntil: number;
  failsUntil: number;
  /** The mean duration of a sync. */
  syncMs: number;
  /** @param onReset called if the proxy closes the connection */
  accept(onReset: () => void): ProxyConnection;
  report(): SyncProxyReport;
  /** Terminates the proxy, with the packets that it holds. It listens again at `downUntil`. */
  end(how: 'process' | 'machine'): void;
}

/** A replica's connection through its sync proxy. */
export interface ProxyConnection {
  readonly process: Process;
  /** Calls `forward` after a sync of the relay log, or never if that fails. */
  hold(forward: () => void): void;
  /** Closes the replica's end. Packets that are held are still forwarded. */
  close(): void;
}

/** A commit that is in the binlog and waits for its acknowledgment. */
export interface HungCommit {
  readonly transaction: Transaction;
  /** The transaction's index in the binary log. */
  readonly index: number;
  /** The committing session, or undefined for a commit by the applier. */
  readonly session: ServerSession | undefined;
  /** A bitmask of the members that have acknowledged the commit. */
  acks: number;
  readonly finished: (how: 'committed') => void;
}

/**
 * The in-memory state of a running mysqld: variables, sessions and commits. Its durable state is in
 * {@link Disk}.
 */
export interface Mysqld {
  readonly member: ModelMember;
  readonly process: Process;
  readonly replication: Replication;
  readOnly: boolean;
  superReadOnly: boolean;
  offline: boolean;
  /** Whether commits wait for replica acknowledgments (rpl_semi_sync_source_enabled). */
  source: boolean;
  waitCount: number;
  trace: number;
  stopping: boolean;
  /**
   * Whether this server has received a replica's acknowledgment for a binary log position from
   * before a GTID reset. MySQL then treats new commits as already acknowledged, and does not wait
   * for a replica. Those commits can be lost, so the invariant checks ignore them.
   */
  hasStaleAck: boolean;
  /**
   * The performance_schema.variables_info rows for variables set by an administrator, newest first.
   */
  readonly variablesInfo: Readonly<Record<string, string>>[];
  readonly sessions: Map<number, ServerSession>;
  lockHolder: ServerSession | undefined;
  /** The session that holds the clone lock, and whether another operator has acted since. */
  cloner: { readonly session: ServerSession; isStale: boolean } | undefined;
  /** The commits that are waiting for an acknowledgment, in binary log order. */
  readonly hung: HungCommit[];
  /** The keys whose rows are locked by in-flight writes. */
  readonly lockedKeys: Set<string>;
  /** Sessions whose commit waits for the disk. */
  readonly waitingForDisk: Set<ServerSession>;
  /** The running CLONE into this server. `givesCopy` is the running CLONE from this server. */
  receivesCopy: Copy | undefined;
  givesCopy: Copy | undefined;
  readonly system: SimulatedSystem;
  /** Whether clients can write. */
  readonly isOpen: boolean;
  open(session: Omit<ServerSession, 'id'>): ServerSession;
  /** Runs an incoming statement, or queues it if the session is busy. */
  receive(session: ServerSession, sent: Sent): void;
  /** Handles a client's disconnect, which mysqld does not notice while a statement is blocked. */
  hangUp(session: ServerSession): void;
  /** Models KILL. A session that waits for an acknowledgment keeps waiting, and keeps its lock. */
  endSession(session: ServerSession): void;
  /** Disconnects the clients that lack the privilege to bypass offline_mode. */
  closeOffline(): void;
  /**
   * Commits a transaction: writes the binary log, waits for acknowledgments, then updates the data.
   * @param make creates the transaction and its GTID once the disk accepts the write
   */
  commit(session: ServerSession | undefined, make: () => Transaction, done: Done): void;
  /** The lowest GTID sequence number that is neither executed nor in flight. */
  nextNumber(): number;
  /** Completes the waiting commits that have enough acknowledgments, in order. */
  release(): void;
  /**
   * Calls `done` once `holds` returns true. `holds` is called again whenever a commit ends or a
   * variable changes.
   */
  when(holds: () => boolean, done: () => void): void;
  /** Reevaluates the conditions registered with {@link when}. */
  settleWaiters(): void;
  /**
   * Shuts mysqld down as on SIGTERM or RESTART: refuses new statements, completes the blocked
   * statements, and exits. The receiver and applier stop first, so transactions that were received
   * but not applied stay in the relay log. The conformance test verifies this behavior on real
   * MySQL.
   */
  stop(): void;
  /** Cleans up the connections and clones after the process has exited. */
  ended(how: 'process' | 'machine'): void;
}

/** Implements a SQL statement. Calls `done` at most once. */
export type Handler = (mysqld: Mysqld, session: ServerSession, statement: Statement) => void;

/**
 * A member's replication: the default channel's receiver and applier, and the streams to its
 * replicas.
 */
export interface Replication {
  receiver: 'on' | 'connecting' | 'off';
  receiverError: ReceiverError;
  /** Whether this replica acknowledges transactions (rpl_semi_sync_replica_enabled). */
  isSemiSync: boolean;
  /** The number of events between syncs of the relay log to disk (sync_relay_log). */
  syncPeriod: number;
  readonly durability: Durability;
  /** When the receiver started to wait for the disk, if it is waiting. */
  queueingSince: number | undefined;
  readonly applier: Applier;
  /**
   * Whether the receiver was stopped while the applier was down and the relay log was not empty.
   */
  stoppedWithBacklog: boolean;
  /**
   * When the replication receiver was stopped. The simulation treats this time as the start of the
   * member's fencing, even if the operator's other fencing statements arrive later.
   */
  stoppedAt: number;
  /** The outgoing binary log streams, by replica index. */
  readonly streams: Map<number, Stream>;
  startReceiver(): void;
  /**
   * Stops the receiver thread.
   * @param error the error to report from now on. By default, the previous error is kept.
   */
  stopReceiver(error?: ReceiverError): void;
  /** Closes the source's end of a stream. */
  forget(stream: Stream): void;
  /** Accepts a replica's connection, and sends the transactions that the replica lacks. */
  serve(replica: Mysqld, connection: Connection): void;
  connected(stream: Stream): void;
  /**
   * The time since the last heartbeat or transaction from the source, by the member's own clock.
   * Undefined if none has arrived yet.
   */
  heardMs(): number | undefined;
  /** Sends new binary log transactions to all replicas. */
  feedAll(): void;
  /** Handles a replica's acknowledgment of the binary log up to `index`. */
  acknowledge(stream: Stream, index: number): void;
  /**
   * Writes an incoming transaction to the relay log, and then acknowledges it. A transaction whose
   * GTID is already present is not written again.
   */
  receive(stream: Stream, transaction: Transaction, index: number): void;
  /** Closes the replication connections after mysqld exits. Peers do not notice a power failure. */
  ended(how: 'process' | 'machine'): void;
  /** Reconnects after the source has closed the connection. */
  lost(stream: Stream): void;
}

/** A replication connection, with the state of both its ends. */
export interface Stream {
  readonly replica: Mysqld;
  readonly source: Mysqld;
  readonly down: Way;
  readonly up: Way;
  /** Undefined for a direct connection. */
  readonly proxy: ProxyConnection | undefined;
  /** The index of the next binary log transaction to send. */
  sent: number;
  /** Whether the source's end of the connection is open. */
  sending: boolean;
  readonly connectedAt: number;
  /**
   * Whether this connection is semisynchronous. It is fixed at connect time, so later changes of
   * rpl_semi_sync_replica_enabled have no effect.
   */
  readonly isSemiSync: boolean;
  /** The GTIDs that the replica had when it connected. The source skips them. */
  readonly had: Gtids;
}

/** A replica's attempt to connect to its source. */
export interface Connection {
  readonly up: Way;
  readonly down: Way;
  readonly proxy: ProxyConnection | undefined;
  /** Whether the replica is still waiting for this attempt. */
  readonly current: () => boolean;
}

/** The error that stopped a receiver, as MySQL reports it. */
export interface ReceiverError {
  readonly number: number;
  readonly text: string;
}

/**
 * Models the applier, which here applies one transaction at a time. A real applier would start the
 * next transaction if its commit had to wait for a semisynchronous acknowledgment. That case never
 * arises, because a member requires acknowledgments only after it has applied its whole relay log.
 */
export interface Applier {
  running: boolean;
  error: string;
  /** Whether a commit is in flight. The applier cannot stop until it completes. */
  isCommitting: boolean;
  /** How long the applier has been working on its current transaction. */
  readonly applyingMs: number | undefined;
  /** Whether the applier waits for a lock that only a later transaction releases. */
  readonly isDeadlocked: boolean;
  start(): void;
  /**
   * How long stopping the applier would block right now, in milliseconds. The applier delays a stop
   * while it is deadlocked, or waits for the rest of a partially received transaction.
   */
  readonly stopDelayMs: number;
  /** Keeps the applier from starting another transaction before it is stopped. */
  beginNothing(): void;
  stop(): void;
  /** Starts applying the next transaction in the relay log, if there is one. */
  apply(): void;
}

/**
 * A running CLONE, shared by donor and recipient. After copying the files, a CLONE waits for all
 * commits in the donor's binary log to complete. A commit that lacks a replica's acknowledgment
 * therefore blocks the CLONE (verified on MySQL 9.7.4). Neither offline_mode nor a KILL of the
 * committing session unblocks the CLONE.
 */
export interface Copy {
  /** Ends the CLONE, so that donor and recipient are available for another one. */
  end(): void;
  /**
   * Handles the donor's exit. The recipient keeps reconnecting until the donor has restarted. The
   * donor then rejects the CLONE, of which it has no record.
   */
  donorEnded(how: 'process' | 'machine'): void;
}

/**
 * The invariant checks. The simulation calls these methods as things happen. The checks also track
 * which data clients have seen.
 */
export interface Checks {
  /** The transactions that were acknowledged to or read by a client, and so must never be lost. */
  readonly kept: Transaction[];
  /**
   * Whether an administrator has accepted data loss by forcing a failover without a quorum. Losing
   * a write that is acknowledged after that failover still violates an invariant.
   */
  lossAccepted: boolean;
  /** The latest epoch whose primary has become writable. */
  readonly newestOpened: number;
  /** The administrator's decision about rows that were written without binary logging. */
  unlogged: 'undecided' | 'kept' | 'discarded';
  /** Whether a member is open, and has enough replicas to acknowledge a client's commit. */
  canAcknowledge(member: ModelMember): boolean;
  /** Called when a member's variables, receiver or process state have changed. */
  changed(member: ModelMember): void;
  /**
   * Called when a client's commit succeeds. All earlier transactions in that binary log count as
   * acknowledged too.
   */
  acknowledged(member: ModelMember, { transaction, index }: HungCommit): void;
  /**
   * Called when a client reads from a replica, after which the replica's transactions must never be
   * lost. The records of promotions (epoch rows) are exempt. Clients cannot notice their loss,
   * because clients see only the epoch number, and the next promotion writes a higher one.
   * Empty transactions are exempt too, because they have no data to read.
   */
  shown({ disk }: ModelMember): void;
  /**
   * Called when an acknowledgment or a connection request leaves a replica's machine.
   * @param covered the transactions that were not durable yet when mysqld sent it
   */
  acknowledgmentSent(member: ModelMember, covered: readonly Transaction[]): void;
  /** Called when a member writes a new epoch row. */
  newEpoch(member: ModelMember, { epoch }: Row): void;
  /**
   * The highest epoch (promotion number) that any member has written to the epoch table. The member
   * promoted in that epoch may already have accepted clients.
   */
  readonly newestWritten: number;
  /** Called when a replica starts to serve reads. */
  letIn(member: ModelMember): void;
  /**
   * Called when an operator fences a member. `reachable` lists the members that the operator can
   * reach.
   */
  fenced(member: ModelMember, reachable: readonly ModelMember[]): void;
  /** Called when an operator kills another operator's session. */
  ended(member: ModelMember, holdsLease: boolean): void;
  /** Called when a state-changing statement runs in a session that lacks the member's lock. */
  withoutLock(member: ModelMember, sql: string): void;
  /**
   * Called before a CLONE. The donor must have no transaction that the primary lacks. Such a
   * transaction would be errant on both donor and recipient, and would be missing from the
   * recipient's binary log.
   */
  copied(member: ModelMember, donor: ModelMember): void;
  /** Called before a member's relay log is discarded. */
  dropped({ name, disk, bit }: ModelMember): void;
  /** Called before a member's data is deleted. */
  wiped(victim: ModelMember): void;
  /** Called after a member's data directory was replaced. */
  replaced(member: ModelMember): void;
}
