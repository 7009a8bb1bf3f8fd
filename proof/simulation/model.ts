import type { Durability } from '../../common/mysql/durability.ts';
import type { MemberAddress } from '../../common/mysql/members.ts';
import type { OperatorEvent } from '../../operator/journal.ts';
import type { Random } from '../random.ts';
import type { Lease } from './environment/lease.ts';
import type { Way, Network } from './environment/network.ts';
import type { Process, Timeline } from './environment/timeline.ts';
import type { Disk } from './mysql/disk.ts';
import type { Gtids } from './mysql/gtids.ts';
import type { Done, ServerSession, Sent, Statement } from './mysql/protocol.ts';
import type { Row, Transaction } from './mysql/transaction.ts';

/* The parts of the simulated world. They refer to each other, and only through these interfaces. */

/** The member that a line of the history is about, and its code if it is an operator event. */
export type About = Partial<Pick<OperatorEvent, 'code' | 'member' | 'members'>>;

/** Everything that a simulated schedule consists of. */
export interface World {
  readonly timeline: Timeline;
  readonly network: Network;
  /** For how long things take. */
  readonly random: Random;
  readonly members: readonly ModelMember[];
  readonly addresses: readonly MemberAddress[];
  readonly checks: Checks;
  /** Told what happens, where somebody wants to read it. */
  readonly history:
    | {
        readonly note: (who: string, text: string, about?: About) => void;
      }
    | undefined;
  /**
   * Told of each statement of an operator but its questions, before it has effect; what it does
   * may end the member or the operator.
   */
  readonly watchStatement: (member: ModelMember, session: ServerSession, sql: string) => void;
  readonly lease: Lease;
  /** The platform's mark. */
  initialized: boolean;
}

/** A machine with one member: its disk, and mysqld while it runs. */
export interface ModelMember {
  readonly index: number;
  readonly name: string;
  disk: Disk;
  mysqld: Mysqld | undefined;
  /** Binlogs that are hard-linked outside the data directory. */
  readonly saved: Set<Transaction>;
  /** The machine has no power: it does not even refuse. */
  isOff: boolean;
  /** Since when mysqld does not run. */
  downSince: number;
  /** Nobody starts it before this time; Infinity: before somebody asks for it. */
  downUntil: number;
  /** Writes wait. */
  diskHangs: boolean;
  /** When it last lost its disk; -Infinity: never. */
  lostDiskAt: number;
  /** A jump of the machine's clock: when, and by how much, ms. */
  clockJump: {
    readonly at: number;
    readonly by: number;
  };
  /** How long applying one transaction takes, ms. */
  applyMs: number;
  /** Of its mysqld. */
  version: string;
  /** Its supervisor takes part in rewinds, unlike one of release 0.3.0. */
  rewinds: boolean;
  /** relay_log_recovery is ON. */
  isForgetful: boolean;
  commitsStall: boolean;
  /** What its option file says, for the next start. */
  durability: Durability;
  /** Its connections to a primary end in the middle of a transaction. */
  getsIncomplete: boolean;
  /** Its data is gone, or being replaced. */
  cloning: boolean;
  readonly world: World;
  readonly bit: number;
  /** Whether mysqld runs, frozen or not. */
  readonly isUp: boolean;
  /**
   * Fenced by its stopped receiver alone: another source would delete what it has received. mysqld
   * starts no receiver by itself, also after a restart (skip_replica_start).
   */
  readonly standsStill: boolean;
  /** When it last answered each operator in the session that holds its lock, by host. */
  readonly respondedAt: Map<number, number>;
  /** Whether somebody on a host can reach it, or could a moment ago. */
  reachable(host: number, withinMs: number): boolean;
  /** How long the machine takes to refuse a connection, ms; nothing the first time. */
  refusalMs(host: number): number;
  /**
   * Starts mysqld as the supervisor does: links the binlogs, syncs the relay logs, and renews the
   * identity of replaced data.
   */
  start(): void;
  /** Starts it when its time comes, however it ended. */
  startSoon(): void;
  /**
   * mysqld is gone at once.
   * @param how a machine that is gone too tells nobody
   */
  end(how: 'process' | 'machine'): void;
  /**
   * CLONE begins: the data is gone, and mysqld shows that it has nothing but what it has received:
   * the relay logs stay (tried: 9.7.4).
   */
  loseData(): void;
  /** Puts other data there, with an identity of its own. */
  replaceData(data: Disk): void;
  /** The data of another. */
  takeCopy(data: Disk): void;
  /**
   * Removes the binlogs of what is committed, as mysqld does while it runs: those of three days
   * ago. What nobody else has is newer than that, since it is fetched or saved within seconds.
   */
  purge(): void;
  /** Removes the binlogs of all that is committed. */
  purgeAll(): void;
  /** Throws away what was received and not applied. */
  dropRelay(): void;
  /** Makes all that it has received durable. */
  syncRelayLog(): void;
  /** Does something once the disk takes writes. */
  whenDisk(call: () => void): void;
  /** The disk takes writes again. */
  diskResumes(): void;
  /** Its sets, short. */
  contents(): string;
}

/** A commit that is in the binlog and waits for its acknowledgment. */
export interface HungCommit {
  readonly transaction: Transaction;
  /** Its place in the binlog. */
  readonly index: number;
  /** undefined for the applier's. */
  readonly session: ServerSession | undefined;
  /** Bits of the members that have acknowledged it. */
  acks: number;
  readonly finished: (how: 'committed') => void;
}

/**
 * A running mysqld: its variables, sessions, commits. What it leaves behind is on the member's
 * disk.
 */
export interface Mysqld {
  readonly member: ModelMember;
  readonly process: Process;
  readonly replication: Replication;
  readOnly: boolean;
  superReadOnly: boolean;
  offline: boolean;
  /** rpl_semi_sync_source_enabled */
  source: boolean;
  waitCount: number;
  trace: number;
  stopping: boolean;
  /** Commits succeed without a replica. Such a commit may be lost, so the checks leave it out. */
  hasStaleAck: boolean;
  /** Rows of performance_schema.variables_info for what an administrator has set, newest first. */
  readonly variablesInfo: Readonly<Record<string, string>>[];
  readonly sessions: Map<number, ServerSession>;
  lockHolder: ServerSession | undefined;
  /** In the order of the binlog. */
  readonly hung: HungCommit[];
  /** Keys of writes under way: their rows are locked. */
  readonly lockedKeys: Set<string>;
  /** Sessions whose commit waits for the disk. */
  readonly waitingForDisk: Set<ServerSession>;
  /** The CLONE that replaces its data, and the one that copies it: one of each at most. */
  receivesCopy: Copy | undefined;
  givesCopy: Copy | undefined;
  readonly world: World;
  /** Whether clients can write. */
  readonly isOpen: boolean;
  open(session: Omit<ServerSession, 'id'>): ServerSession;
  /** A statement has arrived. */
  receive(session: ServerSession, sent: Sent): void;
  /** Its client has gone, which mysqld does not notice while a statement waits. */
  hangUp(session: ServerSession): void;
  /** KILL: what waits for an acknowledgment waits on, and keeps its lock. */
  endSession(session: ServerSession): void;
  /** What a client gets that may not pass offline_mode. */
  closeOffline(): void;
  /**
   * Writes a transaction: disk, acknowledgments, data.
   * @param make called when the disk takes it, with the number that it gets
   */
  commit(session: ServerSession | undefined, make: () => Transaction, done: Done): void;
  /** The lowest number that is neither used nor under way. */
  nextNumber(): number;
  /** Commits what has its acknowledgments, in order. */
  release(): void;
  /**
   * Does something once a condition holds; looked at whenever a commit ends or a variable changes.
   */
  when(holds: () => boolean, done: () => void): void;
  /** Looks again at what waits. */
  settleWaiters(): void;
  /**
   * SIGTERM, RESTART: nothing new, everything that hangs is answered, then the end. Receiver and
   * applier are stopped before all else: what has not reached the binlog by then stays in the
   * relay log (tried: conformance).
   */
  stop(): void;
  /** The process is gone. */
  ended(how: 'process' | 'machine'): void;
}

/** Does what a statement does; calls `done` once, or never. */
export type Handler = (mysqld: Mysqld, session: ServerSession, statement: Statement) => void;

/** Receiver and applier of a member's main channel, and what it sends to its replicas. */
export interface Replication {
  receiver: 'on' | 'connecting' | 'off';
  receiverError: ReceiverError;
  /** rpl_semi_sync_replica_enabled */
  isSemiSync: boolean;
  /** sync_relay_log */
  syncPeriod: number;
  readonly durability: Durability;
  /** Since when the receiver has been waiting for the disk. */
  queueingSince: number | undefined;
  readonly applier: Applier;
  /** Its receiver was stopped while its applier did not run, and left something to apply. */
  stoppedWithBacklog: boolean;
  /** When its receiver was stopped: a fence begins so, and its next statement may come late. */
  stoppedAt: number;
  /** By replica: what it is sent. */
  readonly streams: Map<number, Stream>;
  startReceiver(): void;
  /** @param error what it shows from now on; to be stopped clears none */
  stopReceiver(error?: ReceiverError): void;
  /** The source's end of a stream is closed. */
  forget(stream: Stream): void;
  /** A replica asks for what it lacks. */
  serve(replica: Mysqld, { up, down, current }: Connection): void;
  connected(stream: Stream): void;
  /**
   * Since the last heartbeat or transaction, by the member's own clock, ms; undefined when it
   * never heard.
   */
  heardMs(): number | undefined;
  /** Sends what the binlog has got. */
  feedAll(): void;
  /** A replica has everything up to there. */
  acknowledge(stream: Stream, index: number): void;
  /**
   * A transaction has arrived: into the relay log, then the acknowledgment. One that it has
   * already by its GTID is skipped.
   */
  receive(stream: Stream, transaction: Transaction, index: number): void;
  /** mysqld is gone; the other ends learn it unless the machine is gone too. */
  ended(how: 'process' | 'machine'): void;
  /** The source has closed the connection. */
  lost(stream: Stream): void;
}

/** One connection of a replica's receiver, seen from both ends. */
export interface Stream {
  readonly replica: Mysqld;
  readonly source: Mysqld;
  readonly down: Way;
  readonly up: Way;
  /** How far the source has sent its binlog. */
  sent: number;
  /** The source's end is open. */
  sending: boolean;
  readonly connectedAt: number;
  /** Negotiated when the replica connects. A later change of its variable has no effect. */
  readonly isSemiSync: boolean;
  /** What the replica had when it connected: never sent to it. */
  readonly had: Gtids;
}

/** How a replica reaches its source. */
export interface Connection {
  readonly up: Way;
  readonly down: Way;
  /** Whether the replica still waits for it. */
  readonly current: () => boolean;
}

/** Why a receiver does not run, as MySQL says it. */
export interface ReceiverError {
  readonly number: number;
  readonly text: string;
}

/**
 * Applies what a member has received, in order. A real applier begins with the next one while a
 * commit waits for its acknowledgment; but whoever is made a source has nothing left to apply.
 */
export interface Applier {
  running: boolean;
  error: string;
  /** Its commit is under way, and it cannot be stopped before its end. */
  isCommitting: boolean;
  /** For how long it has been at its current transaction, ms. */
  readonly applyingMs: number | undefined;
  start(): void;
  /** How long an incomplete transaction would delay a stop that begins now, ms. */
  readonly stopDelayMs: number;
  /** Until it is stopped. */
  beginNothing(): void;
  stop(): void;
  /** Goes on where there is something to apply. */
  apply(): void;
}

/**
 * One CLONE, seen from both ends. Once all files are copied it waits for the commits that are in
 * the donor's binlog then: as long as one of them lacks its acknowledgment it does not end
 * (tried: 9.7.4). Neither offline_mode nor a KILL of the commit's session helps, only the end of
 * the commit.
 */
export interface Copy {
  /** Both are free for another copy. */
  end(): void;
  /**
   * The donor's mysqld ends: the recipient tries to go on, until the donor is back and knows
   * nothing of it.
   */
  donorEnded(how: 'process' | 'machine'): void;
}

/** Watches what happens in the model, and knows what clients were told. */
export interface Checks {
  /** Everything that somebody was told of or has read. */
  readonly kept: Transaction[];
  /**
   * A person has accepted that fewer members than usual stand behind the next primary. What
   * clients are told from then on must be safe all the same.
   */
  lossAccepted: boolean;
  /** What an administrator has decided about rows that are in no binlog. */
  unlogged: 'undecided' | 'kept' | 'discarded';
  /** A variable, a receiver or a process has changed. */
  changed(member: ModelMember): void;
  /**
   * A client is told that its commit succeeded; all before it in this binlog is as good as told.
   */
  acknowledged(member: ModelMember, { transaction, index }: HungCommit): void;
  /**
   * A client has read a replica. Of an epoch row nothing is seen but its number, and the next is
   * higher.
   */
  shown({ disk }: ModelMember): void;
  /** An epoch row is written. */
  newEpoch(member: ModelMember, { epoch }: Row): void;
  /** The last epoch whose row was written. Clients may have been let in since. */
  readonly newestWritten: number;
  /** A replica lets clients in, to read. */
  letIn(member: ModelMember): void;
  /** A member is fenced by an operator that can reach these others. */
  fenced(member: ModelMember, reachable: readonly ModelMember[]): void;
  /** An operator ends the session of another. */
  ended(member: ModelMember, holdsLease: boolean): void;
  /** A statement that changes something ran in a session without the member's lock. */
  withoutLock(member: ModelMember, sql: string): void;
  /**
   * A member is to get a copy of another's data: what the primary never had would be errant on
   * both, and in no binlog of the copy.
   */
  copied(member: ModelMember, donor: ModelMember): void;
  /** What a member has received and not applied is about to go. */
  dropped({ name, disk, bit }: ModelMember): void;
  /** The data of a member is about to go. */
  wiped(victim: ModelMember): void;
  /** Its data is another. */
  replaced(member: ModelMember): void;
}
